# Each target has one file. With TASKWIRE_BUILD_FUZZ (clang) they become fuzzers; in every test
# build they replay the saved inputs and past crashes, without libFuzzer.
find_package(Threads REQUIRED)
set(support ${PROJECT_SOURCE_DIR}/tests/support)
add_library(taskwire_fuzz_support STATIC conversation.cpp entry.cpp server.cpp touch.cpp
    ${support}/allocations.cpp ${support}/frames.cpp ${support}/judge.cpp)
target_link_libraries(taskwire_fuzz_support
    PUBLIC taskwire::proto Threads::Threads PRIVATE taskwire_build)
target_include_directories(taskwire_fuzz_support PUBLIC ${PROJECT_SOURCE_DIR}/tests)

# A test build has them as a library, unless it builds no tools.
set(record_readers encoding/json_text.cpp encoding/text.cpp encoding/text_decoder.cpp
    input/csv_header.cpp input/csv_layout.cpp input/csv_reader.cpp input/csv_sample.cpp
    input/csv_scanner.cpp input/format_hints.cpp input/input_reader.cpp input/json_path.cpp
    input/json_record_reader.cpp input/records.cpp)
list(TRANSFORM record_readers PREPEND ${PROJECT_SOURCE_DIR}/tools/common/)
set(crontab_parser commands/schedule/cron_expression.cpp commands/schedule/crontab.cpp
    commands/schedule/history.cpp commands/schedule/recurrence.cpp commands/schedule/zone.cpp
    common/cli/option_value.cpp common/encoding/text.cpp common/units/duration.cpp
    common/units/number.cpp common/units/time_point.cpp common/units/time_zone.cpp)
list(TRANSFORM crontab_parser PREPEND ${PROJECT_SOURCE_DIR}/tools/)
set(task_format ${PROJECT_SOURCE_DIR}/lib/taskwire/detail/task_format)
list(APPEND crontab_parser ${task_format}/message_id.cpp ${task_format}/queue_plan.cpp)

foreach(name IN ITEMS table method frame_stream connection session uri http answer records crontab)
    set(sources ${name}.cpp)
    if(name STREQUAL "uri")
        list(APPEND sources ${PROJECT_SOURCE_DIR}/lib/taskwire/uri.cpp)
    elseif(name STREQUAL "answer")
        list(APPEND sources ${PROJECT_SOURCE_DIR}/tools/common/process/answer_scanner.cpp)
    elseif(name STREQUAL "records" AND NOT TARGET taskwire::tools_input)
        list(APPEND sources ${record_readers})
    endif()
    if(TASKWIRE_BUILD_FUZZ)
        add_executable(fuzz_${name} ${sources})
        target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
        set(target fuzz_${name})
    else()
        add_executable(replay_${name} ${sources} replay.cpp)
        taskwire_add_test(fuzz-replay-${name} default COMMAND replay_${name}
            ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name}.pack
            ${CMAKE_CURRENT_SOURCE_DIR}/regressions/${name})
        set(target replay_${name})
    endif()
    target_link_libraries(${target} PRIVATE taskwire_fuzz_support taskwire_build)
    if(name STREQUAL "records" AND TARGET taskwire::tools_input)
        target_link_libraries(${target} PRIVATE taskwire::tools_input)
    endif()
    if(name STREQUAL "crontab" AND TARGET taskwire::tools_schedule)
        target_link_libraries(${target} PRIVATE taskwire::tools_schedule)
    elseif(name STREQUAL "crontab")
        find_package(OpenSSL REQUIRED)
        target_sources(${target} PRIVATE ${crontab_parser})
        target_link_libraries(${target} PRIVATE OpenSSL::Crypto)
        set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
    endif()
    target_include_directories(${target} PRIVATE
        ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR}/tools)
endforeach()
if(TASKWIRE_BUILD_FUZZ)
    target_compile_options(taskwire_proto PRIVATE -fsanitize=fuzzer-no-link)
endif()

# Real fuzzing: 15 s a target, ten minutes with `tests/run.sh --long`, in a build of its own. One
# build is enough, so not again under each sanitizer. Skipped where there is no clang 22.
if(TASKWIRE_BUILD_TESTS AND NOT TASKWIRE_SANITIZE)
    taskwire_add_test(fuzz extra GROUP fuzz COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh all
        PROPERTIES TIMEOUT 2700 SKIP_RETURN_CODE 69)
endif()
