# Benchmarks. ctest checks counts against their bounds, and that the rest runs; run.sh, macro.py and
# peers.py measure.
find_package(benchmark REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBRABBITMQ REQUIRED IMPORTED_TARGET librabbitmq)

add_executable(bench_codec codec_bench.cpp)
target_link_libraries(bench_codec PRIVATE
    taskwire::proto taskwire_build benchmark::benchmark PkgConfig::LIBRABBITMQ)
if(NOT TASKWIRE_SANITIZE) # callgrind counts the instructions
    taskwire_add_test(bench-codec extra GROUP release
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/codec.py $<TARGET_FILE:bench_codec> --quick)
endif()

if(NOT TARGET taskwire_client)
    return()
endif()

add_executable(taskwire_bench_sink sink.cpp sink_main.cpp)
add_executable(taskwire_bench_floor floor.cpp)
add_executable(taskwire_bench_client client.cpp client_channel.cpp ../support/allocations.cpp)
foreach(program IN ITEMS sink floor client)
    target_link_libraries(taskwire_bench_${program} PRIVATE taskwire_build taskwire_test_support)
    set_target_properties(taskwire_bench_${program} PROPERTIES
        OUTPUT_NAME taskwire-bench-${program})
endforeach()
target_link_libraries(taskwire_bench_client PRIVATE taskwire::client)

# Checks costs that must not grow with the number of channels, consumers, messages and declarations.
add_executable(scaling_test scaling.cpp scaling_test.cpp ../support/allocations.cpp)
target_link_libraries(scaling_test PRIVATE taskwire_client taskwire_test_support)
target_compile_definitions(scaling_test PRIVATE
    TASKWIRE_BENCH_SINK="$<TARGET_FILE:taskwire_bench_sink>")
add_dependencies(scaling_test taskwire_bench_sink)

# The peer in C.
enable_language(C)
add_executable(taskwire_bench_rabbitmqc rabbitmqc.c)
set_target_properties(taskwire_bench_rabbitmqc PROPERTIES OUTPUT_NAME taskwire-bench-rabbitmqc)
target_link_libraries(taskwire_bench_rabbitmqc PRIVATE PkgConfig::LIBRABBITMQ -pthread)

foreach(api IN ITEMS blocking loop)
    add_executable(taskwire_bench_${api} ${api}.cpp)
    set_target_properties(taskwire_bench_${api} PROPERTIES OUTPUT_NAME taskwire-bench-${api})
    target_link_libraries(taskwire_bench_${api} PRIVATE taskwire::client taskwire_build)
endforeach()

# The counts are valid only in an optimised build without sanitizers.
if(NOT TASKWIRE_SANITIZE AND CMAKE_BUILD_TYPE MATCHES "^Rel")
    taskwire_add_test(bench-scaling extra GROUP release COMMAND scaling_test
        PROPERTIES RUN_SERIAL TRUE)
    add_library(frozen_clock MODULE frozen_clock.c)
    # Beside other load the sink answers late, and the client reads once in vain before it waits.
    taskwire_add_test(bench-guard extra GROUP release
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/guard_test.py ${CMAKE_CURRENT_BINARY_DIR}
        PROGRAMS frozen_clock taskwire_bench_blocking taskwire_bench_client taskwire_bench_loop
            taskwire_bench_sink
        PROPERTIES RUN_SERIAL TRUE SKIP_RETURN_CODE 77)
    # It fails unless the sink has seen every message.
    taskwire_add_test(bench-blocking extra GROUP release
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/blocking.py ${CMAKE_CURRENT_BINARY_DIR}
            --threads 1,16 --in-flight 1,16 --rounds 1 --count 800
        PROGRAMS taskwire_bench_blocking taskwire_bench_rabbitmqc taskwire_bench_sink)
    taskwire_add_test(bench-figures extra GROUP release
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/figures.py ${PROJECT_BINARY_DIR}
            --targets sink --rounds 2 --scale 0.05
        PROGRAMS taskwire_bench_blocking taskwire_bench_client taskwire_bench_loop
            taskwire_bench_rabbitmqc taskwire_bench_sink)
    # A few hundred messages show that it works, with the installed peers.
    taskwire_add_test(bench-peers extra GROUP release
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/peers_test.py
        PROGRAMS taskwire_bench_client taskwire_bench_floor taskwire_bench_rabbitmqc
            taskwire_bench_sink)
endif()
