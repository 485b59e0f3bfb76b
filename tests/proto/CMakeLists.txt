# Tests of taskwire::proto. A program holds the tests of a few sources, to keep compiling short.
function(taskwire_proto_test name)
    cmake_parse_arguments(PARSE_ARGV 1 test EXHAUSTIVE "" "")
    add_executable(test_proto_${name} ${test_UNPARSED_ARGUMENTS})
    target_link_libraries(test_proto_${name} PRIVATE taskwire_test_support)
    taskwire_add_unit_test(proto-${name} test_proto_${name} ${test_EXHAUSTIVE})
endfunction()

find_package(Threads REQUIRED)
taskwire_proto_test(table table_test.cpp table_conversion_test.cpp table_depth_test.cpp)
target_link_libraries(test_proto_table PRIVATE Threads::Threads)
taskwire_proto_test(wire wire_test.cpp properties_test.cpp frame_test.cpp error_test.cpp
    printable_test.cpp)
taskwire_proto_test(parts buffers_test.cpp channel_table_test.cpp deadlines_test.cpp ring_test.cpp
    ledger_test.cpp sasl_test.cpp unconfirmed_test.cpp whole_delivery_test.cpp)
taskwire_proto_test(recovery EXHAUSTIVE recovery_test.cpp left_out_test.cpp refusal_test.cpp
    topology_test.cpp topology_refusal_test.cpp stream_position_test.cpp subscription_test.cpp)
# Its locals would shadow a constant of recovery.hpp.
set_source_files_properties(topology_refusal_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
taskwire_proto_test(legality legality_test.cpp)
taskwire_proto_test(handshake handshake_test.cpp tune_test.cpp heartbeat_test.cpp)
target_compile_definitions(test_proto_handshake PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
taskwire_proto_test(channel channel_test.cpp request_test.cpp close_test.cpp
    pending_settlements_test.cpp)
taskwire_proto_test(publish publish_test.cpp confirm_test.cpp return_test.cpp)
taskwire_proto_test(consume consume_test.cpp cancel_test.cpp content_test.cpp bulk_test.cpp
    fault_test.cpp limit_test.cpp)
taskwire_proto_test(window publish_window_test.cpp publish_loss_test.cpp
    ../support/allocations.cpp)
taskwire_proto_test(walk walk_test.cpp)
taskwire_proto_test(allocation allocation_test.cpp ../support/allocations.cpp)

# Sanitizers and other systems bring symbols of their own.
if(NOT TASKWIRE_SANITIZE AND CMAKE_SYSTEM_NAME STREQUAL "Linux")
    taskwire_add_test(proto-boundary fast COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/boundary_test.sh
        $<TARGET_FILE:taskwire_proto> ${CMAKE_NM})
endif()
