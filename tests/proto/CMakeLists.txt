# Tests of taskwire::proto. Each has a program of its own, except in a unity build.
find_package(Threads REQUIRED)
function(taskwire_proto_test name unit) # [EXHAUSTIVE] SOURCE...
    if(NOT TASKWIRE_UNITY_BUILD)
        set(unit ${name})
    endif()
    taskwire_add_unit_test(proto-${name} test_proto_${unit} ${ARGN})
    target_link_libraries(test_proto_${unit} PRIVATE taskwire_test_support Threads::Threads)
    target_compile_definitions(test_proto_${unit} PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
endfunction()

taskwire_proto_test(table codec table_test.cpp table_conversion_test.cpp table_depth_test.cpp)
taskwire_proto_test(wire codec wire_test.cpp properties_test.cpp frame_test.cpp error_test.cpp
    printable_test.cpp)
taskwire_proto_test(parts codec buffers_test.cpp channel_table_test.cpp deadlines_test.cpp ring_test.cpp
    ledger_test.cpp sasl_test.cpp unconfirmed_test.cpp whole_delivery_test.cpp block_pool_test.cpp)
taskwire_proto_test(recovery recovery EXHAUSTIVE recovery_test.cpp left_out_test.cpp refusal_test.cpp
    topology_test.cpp topology_refusal_test.cpp stream_position_test.cpp subscription_test.cpp
    saturating_test.cpp silent_node_test.cpp topology_expiry_test.cpp)
# Its locals would shadow a constant of recovery.hpp.
set_source_files_properties(topology_refusal_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
taskwire_proto_test(legality machine legality_test.cpp)
taskwire_proto_test(handshake machine handshake_test.cpp tune_test.cpp heartbeat_test.cpp)
taskwire_proto_test(channel machine channel_test.cpp request_test.cpp close_test.cpp
    pending_settlements_test.cpp)
taskwire_proto_test(publish machine publish_test.cpp confirm_test.cpp return_test.cpp)
taskwire_proto_test(consume machine consume_test.cpp cancel_test.cpp content_test.cpp bulk_test.cpp
    fault_test.cpp limit_test.cpp merged_acks_test.cpp delayed_acks_test.cpp
    default_ack_delay_test.cpp)
taskwire_proto_test(window memory flush_wait_test.cpp publish_window_test.cpp publish_loss_test.cpp
    rejection_test.cpp ../support/allocations.cpp)
taskwire_proto_test(walk machine walk_test.cpp)
taskwire_proto_test(allocation memory allocation_test.cpp ../support/allocations.cpp)

# Sanitizers and other systems bring symbols of their own.
if(NOT TASKWIRE_SANITIZE AND CMAKE_SYSTEM_NAME STREQUAL "Linux")
    taskwire_add_test(proto-boundary fast COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/boundary_test.sh
        $<TARGET_FILE:taskwire_proto> ${CMAKE_NM})
endif()
