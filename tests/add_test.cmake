# How a test is registered. README.md describes the tiers and groups.
include(${CMAKE_CURRENT_LIST_DIR}/schedule.cmake)

# Debian 12's own RabbitMQ, and the versions that support/brokers.cmake installs.
set(system_version 3.10)
set(intermediate_versions 3.13 4.0 4.2)
set(newest_version 4.3)
set(all_versions ${system_version} ${intermediate_versions} ${newest_version})

set(TASKWIRE_TEST_BROKER "" CACHE STRING "Run each test that needs RabbitMQ on this version only")
set(TASKWIRE_RABBITMQ_ROOTS ${CMAKE_BINARY_DIR}/rabbitmq CACHE PATH
    "Where the tests install other RabbitMQ versions; several builds can share it")

# A test's label is its tier, or in the extra tier its group. MAIN_SUITE adds the label `main`, and
# THREADED the label `tsan`. The target tests-LABEL builds the programs that those tests run.
list(TRANSFORM all_versions PREPEND rabbitmq- OUTPUT_VARIABLE version_groups)
list(APPEND version_groups rabbitmq-${newest_version}-slow)
foreach(label IN ITEMS fast default main tsan core chaos fuzz matrix release ${version_groups})
    add_custom_target(tests-${label})
endforeach()

# Words for the tests' commands.
set(python /usr/bin/python3) # Debian's: it finds python3-pika
set(taskwire $<TARGET_FILE:taskwire-cli>)
set(clang ${CMAKE_CURRENT_LIST_DIR}/support/clang++.sh)
set(broker_sh ${CMAKE_CURRENT_LIST_DIR}/support/broker.sh)
set(on_broker_sh ${CMAKE_CURRENT_LIST_DIR}/support/on_broker.sh)
set(on_version_sh ${CMAKE_CURRENT_LIST_DIR}/support/on_version.sh)
set(with_url ${on_broker_sh} url)
set(broker_dir ${CMAKE_BINARY_DIR}/broker)
set(certificates_dir ${CMAKE_BINARY_DIR}/certificates)

# taskwire_add_test(NAME fast|default|extra [OPTION...] COMMAND WORD... [OPTION...])
#
#   BROKER                     uses the shared RabbitMQ in ${broker_dir}; implies CERTIFICATES
#   OWN_BROKER                 starts brokers of its own
#   EVERY_VERSION              also runs on the intermediate RabbitMQ versions
#   EVERY_VERSION_IF_LONG      the same, but only in the long form
#   NEWEST_VERSION_FIRST       for the extra tier, with OWN_BROKER: runs on the newest version, also
#                              in a GROUP, and on the system's only in the long form
#   GROUP NAME                 for the extra tier, if it belongs neither to core nor to its broker
#   EVERY_RUN                  for the extra tier: never counts as slow on the newest version
#   MAIN_SUITE                 for the default tier: the groups asan and release repeat it
#   THREADED                   uses the library's own threads: the group tsan repeats it
#   CERTIFICATES               uses the certificates in ${certificates_dir}
#   PROGRAMS TARGET...         what it runs besides the targets that its command names
#   ENVIRONMENT NAME=VALUE...
#   PROPERTIES NAME VALUE...   further properties for ctest
#
# A test with a broker is repeated on the newest version, as NAME@VERSION, unless it has a GROUP.
function(taskwire_add_test name tier)
    set(flags BROKER OWN_BROKER EVERY_VERSION EVERY_VERSION_IF_LONG NEWEST_VERSION_FIRST MAIN_SUITE
        EVERY_RUN THREADED CERTIFICATES)
    cmake_parse_arguments(PARSE_ARGV 2 test "${flags}" GROUP
        "COMMAND;PROGRAMS;ENVIRONMENT;PROPERTIES")
    if(NOT tier MATCHES "^(fast|default|extra)$")
        message(FATAL_ERROR "The tier of ${name} must be fast, default or extra, not '${tier}'")
    elseif(test_UNPARSED_ARGUMENTS)
        message(FATAL_ERROR "${name} has unknown options: ${test_UNPARSED_ARGUMENTS}")
    elseif(test_NEWEST_VERSION_FIRST AND NOT (tier STREQUAL "extra" AND test_OWN_BROKER))
        message(FATAL_ERROR "NEWEST_VERSION_FIRST of ${name} needs the extra tier and OWN_BROKER")
    elseif(tier STREQUAL "extra" AND NOT TASKWIRE_EXTRA_TESTS)
        return()
    endif()

    set(has_broker OFF)
    if(test_BROKER OR test_OWN_BROKER)
        set(has_broker ON)
    endif()
    if(NOT tier STREQUAL "extra")
        set(labels ${tier})
    elseif(test_GROUP)
        set(labels ${test_GROUP})
    elseif(has_broker)
        set(labels rabbitmq-${system_version})
    else()
        set(labels core)
    endif()
    if(test_MAIN_SUITE)
        list(APPEND labels main)
    endif()
    if(test_THREADED)
        list(APPEND labels tsan)
    endif()

    if(has_broker AND TASKWIRE_TEST_BROKER)
        taskwire_add_test_on(${name} ${TASKWIRE_TEST_BROKER} always ${labels})
        return()
    elseif(test_NEWEST_VERSION_FIRST)
        taskwire_add_test_on(${name} ${newest_version} always ${test_GROUP})
        taskwire_add_test_on(${name} ${system_version} long ${test_GROUP})
        return()
    endif()
    taskwire_register_test(${name} "" ${labels})
    if(has_broker AND TASKWIRE_EXTRA_TESTS AND NOT test_GROUP)
        taskwire_add_test_on(${name} ${newest_version} always)
        foreach(version IN LISTS intermediate_versions)
            if(test_EVERY_VERSION)
                taskwire_add_test_on(${name} ${version} always)
            elseif(test_EVERY_VERSION_IF_LONG)
                taskwire_add_test_on(${name} ${version} long)
            endif()
        endforeach()
    endif()
endfunction()

# Registers the caller's test for one RabbitMQ version, by default in the group of that version.
function(taskwire_add_test_on name version when) # [LABEL...]
    set(labels ${ARGN})
    if(NOT labels)
        set(labels rabbitmq-${version})
        taskwire_recorded_time(seconds ${name} @${version})
        if(version STREQUAL newest_version AND tier STREQUAL "extra" AND NOT test_EVERY_RUN
                AND seconds GREATER every_run_seconds_max)
            string(APPEND labels -slow)
        endif()
    endif()
    set(suffix "")
    if(NOT version STREQUAL system_version)
        set(suffix @${version})
        list(APPEND test_ENVIRONMENT TASKWIRE_BROKER_ROOT=${TASKWIRE_RABBITMQ_ROOTS}/${version})
    endif()
    set(command ${on_version_sh} ${version} ${when})
    list(GET test_COMMAND 0 first_word)
    if(TARGET ${first_word}) # ctest finds a target by its name only as the first word
        list(POP_FRONT test_COMMAND)
        list(APPEND command $<TARGET_FILE:${first_word}>)
    endif()
    list(PREPEND test_COMMAND ${command})
    list(APPEND test_PROPERTIES SKIP_RETURN_CODE 77)
    taskwire_register_test(${name} "${suffix}" ${labels})
endfunction()

# Tells support/registry.py what ctest cannot: a line "TARGET;FOLDER;SOURCE;..." for each program.
function(taskwire_write_programs test) # TARGET...
    set(lines "")
    foreach(program IN LISTS ARGN)
        string(APPEND lines "${program};$<TARGET_PROPERTY:${program},SOURCE_DIR>;"
            "$<TARGET_PROPERTY:${program},SOURCES>\n")
    endforeach()
    file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/test_programs/${test} CONTENT "${lines}")
endfunction()

# Hands the caller's test to ctest. The suffix is empty for the system's RabbitMQ, else @VERSION.
function(taskwire_register_test name suffix) # LABEL...
    add_test(NAME ${name}${suffix} COMMAND ${test_COMMAND} COMMAND_EXPAND_LISTS)

    string(REGEX MATCHALL "TARGET_FILE(_DIR)?:[^>]+" programs "${test_COMMAND}")
    list(TRANSFORM programs REPLACE "^[A-Z_]+:" "")
    list(GET test_COMMAND 0 first_word)
    if(TARGET ${first_word})
        list(APPEND programs ${first_word})
    endif()
    list(APPEND programs ${test_PROGRAMS})
    taskwire_write_programs(${name}${suffix} ${programs})
    foreach(label IN LISTS ARGN)
        if(NOT TARGET tests-${label})
            message(FATAL_ERROR "${name} names the unknown group '${label}'")
        endif()
        foreach(program IN LISTS programs)
            add_dependencies(tests-${label} ${program})
        endforeach()
    endforeach()

    set(tests ${PROJECT_SOURCE_DIR}/tests)
    list(APPEND test_ENVIRONMENT PYTHONPATH=${tests}/support:${tests}/tools/support
        TASKWIRE_BUILD_DIR=${CMAKE_BINARY_DIR} TASKWIRE_SANITIZE=${TASKWIRE_SANITIZE})
    set(fixtures)
    if(suffix)
        list(APPEND fixtures rabbitmq${suffix})
    endif()
    if(test_BROKER)
        list(APPEND fixtures broker${suffix})
        list(APPEND test_ENVIRONMENT TASKWIRE_BROKER_DIR=${broker_dir}${suffix})
    endif()
    if(test_BROKER OR test_CERTIFICATES)
        list(APPEND fixtures certificates)
        list(APPEND test_ENVIRONMENT TASKWIRE_CERTIFICATES_DIR=${certificates_dir})
    endif()
    if(TASKWIRE_SANITIZE MATCHES thread)
        list(APPEND test_ENVIRONMENT TSAN_OPTIONS=suppressions=${tests}/support/tsan.supp)
    endif()
    taskwire_schedule(schedule ${name} "${suffix}")
    # A doctest suite that is empty, because it was renamed, is a failure too.
    set_tests_properties(${name}${suffix} PROPERTIES LABELS "${ARGN}" TIMEOUT 600 ${schedule}
        FIXTURES_REQUIRED "${fixtures}" ENVIRONMENT "${test_ENVIRONMENT}"
        FAIL_REGULAR_EXPRESSION "test cases: +0 " ${test_PROPERTIES})
endfunction()

# taskwire_add_unit_test(NAME PROGRAM [EXHAUSTIVE] SOURCE...)
#
# A test in the fast tier that runs the doctest cases of these sources. Tests may share a PROGRAM.
# With EXHAUSTIVE, the cases of the suite "exhaustive", which take seconds, run in the extra tier.
function(taskwire_add_unit_test name program)
    cmake_parse_arguments(PARSE_ARGV 2 unit EXHAUSTIVE "" "")
    if(NOT TARGET ${program})
        add_executable(${program})
    endif()
    target_sources(${program} PRIVATE ${unit_UNPARSED_ARGUMENTS})
    list(TRANSFORM unit_UNPARSED_ARGUMENTS REPLACE "^([.][.]/)?(.+)$" "*/\\2" OUTPUT_VARIABLE patterns)
    list(JOIN patterns , filter)
    set(command ${program} --source-file=${filter})
    if(unit_EXHAUSTIVE)
        taskwire_add_test(${name} fast COMMAND ${command} --test-suite-exclude=exhaustive)
        taskwire_add_test(${name}-exhaustive extra COMMAND ${command} --test-suite=exhaustive)
    else()
        taskwire_add_test(${name} fast COMMAND ${command})
    endif()
endfunction()
