# How a test is registered. README.md describes the tiers.
include(${CMAKE_CURRENT_LIST_DIR}/schedule.cmake)

# Each target builds the programs that the tests of its tier run.
foreach(tier IN ITEMS fast default extra)
    add_custom_target(tests-${tier})
endforeach()
add_dependencies(tests-default tests-fast)

# Words for the tests' commands.
set(python /usr/bin/python3) # Debian's: it finds python3-pika
set(taskwire $<TARGET_FILE:taskwire-cli>)
foreach(subcommand IN ITEMS producer worker bench)
    set(${subcommand} $<TARGET_FILE_DIR:taskwire-cli>/taskwire-${subcommand})
endforeach()
set(broker_sh ${CMAKE_CURRENT_LIST_DIR}/support/broker.sh)
set(on_broker_sh ${CMAKE_CURRENT_LIST_DIR}/support/on_broker.sh)
set(with_url ${on_broker_sh} url)
set(broker_dir ${CMAKE_BINARY_DIR}/broker)
set(certificates_dir ${CMAKE_BINARY_DIR}/certificates)

# taskwire_add_test(NAME fast|default|extra [OPTION...] COMMAND WORD... [OPTION...])
#
#   BROKER                     uses the shared RabbitMQ in ${broker_dir}; implies CERTIFICATES
#   CERTIFICATES               uses the certificates in ${certificates_dir}
#   PROGRAMS TARGET...         what it runs besides the targets that its command names
#   ENVIRONMENT NAME=VALUE...
#   PROPERTIES NAME VALUE...   further properties for ctest
function(taskwire_add_test name tier)
    cmake_parse_arguments(PARSE_ARGV 2 test "BROKER;CERTIFICATES" ""
        "COMMAND;PROGRAMS;ENVIRONMENT;PROPERTIES")
    if(NOT TARGET tests-${tier})
        message(FATAL_ERROR "The tier of ${name} must be fast, default or extra, not '${tier}'")
    elseif(tier STREQUAL "extra" AND NOT TASKWIRE_EXTRA_TESTS)
        return()
    endif()
    add_test(NAME ${name} COMMAND ${test_COMMAND} COMMAND_EXPAND_LISTS)

    string(REGEX MATCHALL "TARGET_FILE(_DIR)?:[^>]+" programs "${test_COMMAND}")
    list(TRANSFORM programs REPLACE "^[A-Z_]+:" "")
    list(GET test_COMMAND 0 first_word)
    if(TARGET ${first_word})
        list(APPEND programs ${first_word})
    endif()
    foreach(program IN LISTS programs test_PROGRAMS)
        add_dependencies(tests-${tier} ${program})
    endforeach()

    set(fixtures)
    if(test_BROKER)
        list(APPEND fixtures broker)
        list(APPEND test_ENVIRONMENT TASKWIRE_BROKER_DIR=${broker_dir})
    endif()
    if(test_BROKER OR test_CERTIFICATES)
        list(APPEND fixtures certificates)
        list(APPEND test_ENVIRONMENT TASKWIRE_CERTIFICATES_DIR=${certificates_dir})
    endif()
    taskwire_schedule(${name})
    # A doctest suite that is empty, because it was renamed, is a failure too.
    set_tests_properties(${name} PROPERTIES LABELS ${tier} TIMEOUT 600
        FIXTURES_REQUIRED "${fixtures}" ENVIRONMENT "${test_ENVIRONMENT}"
        FAIL_REGULAR_EXPRESSION "test cases: +0 " ${test_PROPERTIES})
endfunction()

# A program of unit tests, in the fast tier. If it has cases that take seconds, they are in the
# doctest suite "exhaustive" and run in the extra tier, on optimised code.
function(taskwire_add_unit_test name program has_exhaustive_suite)
    if(has_exhaustive_suite)
        taskwire_add_test(${name} fast COMMAND ${program} --test-suite-exclude=exhaustive)
        taskwire_add_test(${name}-exhaustive extra COMMAND ${program} --test-suite=exhaustive)
    else()
        taskwire_add_test(${name} fast COMMAND ${program})
    endif()
endfunction()
