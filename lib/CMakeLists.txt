# taskwire::client, the protocol on sockets: proto + Asio + OpenSSL.
find_package(Threads REQUIRED)
find_package(OpenSSL 3 REQUIRED)

set(client_sources
    taskwire/asio.cpp
    taskwire/channel.cpp
    taskwire/client.cpp
    taskwire/connect_options.cpp
    taskwire/connection.cpp
    taskwire/consumer.cpp
    taskwire/dial.cpp
    taskwire/failure.cpp
    taskwire/message.cpp
    taskwire/message_properties.cpp
    taskwire/observer.cpp
    taskwire/printing.cpp
    taskwire/publisher.cpp
    taskwire/trace_context.cpp
    taskwire/uri.cpp
    taskwire/detail/async/body_pool.cpp
    taskwire/detail/async/completion_queue.cpp
    taskwire/detail/async/process.cpp
    taskwire/detail/async/records.cpp
    taskwire/detail/async/unread_failures.cpp
    taskwire/detail/broker/broker_facts.cpp
    taskwire/detail/broker/declared_queue.cpp
    taskwire/detail/consuming/consumer_buffer.cpp
    taskwire/detail/consuming/consumer_closing.cpp
    taskwire/detail/consuming/consumer_core.cpp
    taskwire/detail/consuming/consumer_ending.cpp
    taskwire/detail/consuming/consumer_interruptions.cpp
    taskwire/detail/consuming/consumer_life.cpp
    taskwire/detail/consuming/consumer_opening.cpp
    taskwire/detail/consuming/consumer_saving.cpp
    taskwire/detail/consuming/consumer_warnings.cpp
    taskwire/detail/handlers/batch_plan.cpp
    taskwire/detail/handlers/call_queue.cpp
    taskwire/detail/handlers/executor_work.cpp
    taskwire/detail/handlers/handler_driver.cpp
    taskwire/detail/handlers/handler_machine.cpp
    taskwire/detail/handlers/handler_machine_failures.cpp
    taskwire/detail/handlers/handler_pool.cpp
    taskwire/detail/handlers/handler_pool_ending.cpp
    taskwire/detail/handlers/replier.cpp
    taskwire/detail/handlers/requeue_schedule.cpp
    taskwire/detail/handlers/retry_plan.cpp
    taskwire/detail/publishing/confirm_watch.cpp
    taskwire/detail/publishing/flush_timer.cpp
    taskwire/detail/publishing/observing.cpp
    taskwire/detail/publishing/publisher_channel.cpp
    taskwire/detail/publishing/publisher_closing.cpp
    taskwire/detail/publishing/publisher_core.cpp
    taskwire/detail/recovery/client_actions.cpp
    taskwire/detail/recovery/client_closing.cpp
    taskwire/detail/recovery/client_core.cpp
    taskwire/detail/recovery/client_reporting.cpp
    taskwire/detail/recovery/client_requests.cpp
    taskwire/detail/recovery/fetch_saver.cpp
    taskwire/detail/recovery/login_certificate.cpp
    taskwire/detail/recovery/restoration.cpp
    taskwire/detail/recovery/restoration_healing.cpp
    taskwire/detail/recovery/restoration_members.cpp
    taskwire/detail/recovery/restoration_topology.cpp
    taskwire/detail/rpc/rpc_core.cpp
    taskwire/detail/saving/copy_writer.cpp
    taskwire/detail/saving/delivery_saver.cpp
    taskwire/detail/saving/delivery_saver_closing.cpp
    taskwire/detail/saving/delivery_saver_delays.cpp
    taskwire/detail/saving/limit_watch.cpp
    taskwire/detail/session/channel_core.cpp
    taskwire/detail/session/connection_core.cpp
    taskwire/detail/session/outgoing.cpp
    taskwire/detail/session/session.cpp
    taskwire/detail/session/session_connecting.cpp
    taskwire/detail/session/session_credentials.cpp
    taskwire/detail/session/session_routing.cpp
    taskwire/detail/transport/connector.cpp
    taskwire/detail/transport/stream.cpp
    taskwire/detail/transport/tls_context.cpp
    taskwire/detail/transport/tls_failure.cpp
    taskwire/detail/transport/tls_stream.cpp
    taskwire/detail/transport/trust_store.cpp
)
set(task_format_sources
    taskwire/detail/task_format/delay.cpp
    taskwire/detail/task_format/message_builder.cpp
    taskwire/detail/task_format/message_copy.cpp
    taskwire/detail/task_format/message_id.cpp
    taskwire/detail/task_format/postponement.cpp
    taskwire/detail/task_format/property_builder.cpp
    taskwire/detail/task_format/queue_plan.cpp
    taskwire/detail/task_format/reply.cpp
    taskwire/detail/task_format/task_copy.cpp
    taskwire/detail/task_format/task_delay.cpp
)
set(blocking_sources
    taskwire/blocking.cpp
    taskwire/blocking_client.cpp
    taskwire/blocking_reply.cpp
    taskwire/blocking_run.cpp
    taskwire/detail/blocking/blocking_context.cpp
    taskwire/detail/blocking/callback_thread.cpp
    taskwire/detail/blocking/shared_loop.cpp
    taskwire/detail/blocking/signal_watch.cpp
)
set(loop_sources
    taskwire/loop_client.cpp
    taskwire/detail/loop/client_thread.cpp
    taskwire/detail/loop/dispatch_queue.cpp
    taskwire/detail/loop/loop_consumers.cpp
    taskwire/detail/loop/loop_consumers_failing.cpp
    taskwire/detail/loop/loop_core.cpp
    taskwire/detail/loop/loop_core_consuming.cpp
    taskwire/detail/loop/loop_publisher.cpp
    taskwire/detail/loop/option_callbacks.cpp
)
set(reply_sources taskwire/detail/calls/reply_queues.cpp)
set(printing_sources taskwire/printed_fields.cpp)
set(work_queue_sources
    taskwire/task.cpp
    taskwire/work_queue.cpp
    taskwire/detail/calls/task_request.cpp
    taskwire/detail/calls/work_queue_core.cpp
    taskwire/detail/calls/work_queue_ending.cpp
    taskwire/detail/calls/work_queue_topology.cpp
)
add_library(taskwire_client STATIC ${client_sources} ${task_format_sources} ${reply_sources}
    ${printing_sources})
if(NOT TASKWIRE_PROGRAM_ONLY)
    target_sources(taskwire_client PRIVATE ${blocking_sources} ${work_queue_sources} ${loop_sources})
    # A unity build keeps the parts in separate objects, so a program links only those that it uses.
    set_target_properties(taskwire_client PROPERTIES UNITY_BUILD_MODE GROUP)
endif()
foreach(part IN ITEMS client task_format reply printing blocking work_queue loop)
    set_source_files_properties(${${part}_sources} PROPERTIES UNITY_GROUP ${part})
endforeach()
if(WIN32)
    # The section names of an object file are limited to 10 MB, which one unit would exceed.
    set(consuming_sources ${client_sources})
    list(FILTER consuming_sources INCLUDE REGEX "/(consuming|handlers|rpc|saving)/")
    set_source_files_properties(${consuming_sources} PROPERTIES UNITY_GROUP consuming)
    target_sources(taskwire_client PRIVATE taskwire/detail/transport/windows_roots.cpp)
    target_link_libraries(taskwire_client PUBLIC crypt32)
endif()
add_library(taskwire::client ALIAS taskwire_client)
set_target_properties(taskwire_client PROPERTIES EXPORT_NAME client POSITION_INDEPENDENT_CODE ON)
target_compile_features(taskwire_client PUBLIC cxx_std_23)
target_include_directories(taskwire_client PUBLIC
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
include(TaskwireUseAsio)
target_link_libraries(taskwire_client
    PUBLIC taskwire::proto Threads::Threads OpenSSL::SSL OpenSSL::Crypto
    PRIVATE $<BUILD_INTERFACE:taskwire_build>)

# taskwire::testing, an in-process broker for the unit tests of programs that use the client.
add_library(taskwire_testing STATIC
    taskwire/testing_broker.cpp
    taskwire/testing_delivery.cpp
    taskwire/testing_sweep.cpp
    taskwire/detail/test_broker/binding.cpp
    taskwire/detail/test_broker/channel.cpp
    taskwire/detail/test_broker/channel_consuming.cpp
    taskwire/detail/test_broker/connection.cpp
    taskwire/detail/test_broker/consumer_set.cpp
    taskwire/detail/test_broker/failing_exit.cpp
    taskwire/detail/test_broker/fault_plan.cpp
    taskwire/detail/test_broker/link.cpp
    taskwire/detail/test_broker/memory_stream.cpp
    taskwire/detail/test_broker/message.cpp
    taskwire/detail/test_broker/queue.cpp
    taskwire/detail/test_broker/queue_settings.cpp
    taskwire/detail/test_broker/router.cpp
    taskwire/detail/test_broker/server.cpp
    taskwire/detail/test_broker/virtual_host.cpp
)
add_library(taskwire::testing ALIAS taskwire_testing)
set_target_properties(taskwire_testing PROPERTIES EXPORT_NAME testing POSITION_INDEPENDENT_CODE ON)
target_link_libraries(taskwire_testing
    PUBLIC taskwire::client PRIVATE $<BUILD_INTERFACE:taskwire_build>)
taskwire_use_private_asio(taskwire_testing)
if(NOT TASKWIRE_INSTALL) # then it is built only for a target that links it
    set_target_properties(taskwire_testing PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

if(TASKWIRE_INSTALL)
    foreach(library IN ITEMS taskwire_client taskwire_testing)
        install(TARGETS ${library} EXPORT taskwireTargets
            ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
        taskwire_hide_installed_asio(${library})
    endforeach()
    install(DIRECTORY taskwire DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}
        COMPONENT dev FILES_MATCHING PATTERN "*.hpp")
endif()

if(TASKWIRE_BUILD_EXAMPLES)
    add_subdirectory(examples)
endif()
