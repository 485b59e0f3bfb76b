# taskwire::proto, the protocol without I/O. Depends on the standard library only.
add_library(taskwire_proto STATIC
    taskwire/enum_name.cpp
    taskwire/error.cpp
    taskwire/frame.cpp
    taskwire/printable.cpp
    taskwire/shared_bytes.cpp
    taskwire/spec.gen.cpp
    taskwire/table.cpp
    taskwire/proto/block_pool.cpp
    taskwire/proto/buffers.cpp
    taskwire/proto/byte_buffer.cpp
    taskwire/proto/channel.cpp
    taskwire/proto/channel_table.cpp
    taskwire/proto/connection.cpp
    taskwire/proto/connection_acks.cpp
    taskwire/proto/connection_closing.cpp
    taskwire/proto/connection_commands.cpp
    taskwire/proto/connection_dispatch.cpp
    taskwire/proto/connection_handshake.cpp
    taskwire/proto/connection_receiving.cpp
    taskwire/proto/correlation.cpp
    taskwire/proto/deadlines.cpp
    taskwire/proto/encoded_method.cpp
    taskwire/proto/ledger.cpp
    taskwire/proto/publish_window.cpp
    taskwire/proto/recovery.cpp
    taskwire/proto/refusal.cpp taskwire/proto/rejection.cpp
    taskwire/proto/sasl.cpp
    taskwire/proto/silent_node.cpp
    taskwire/proto/subscription.cpp
    taskwire/proto/topology.cpp
    taskwire/proto/topology_expiry.cpp
    taskwire/proto/topology_replay.cpp
    taskwire/proto/unconfirmed.cpp
    taskwire/proto/whole_delivery.cpp
)
add_library(taskwire::proto ALIAS taskwire_proto)
set_target_properties(taskwire_proto PROPERTIES EXPORT_NAME proto POSITION_INDEPENDENT_CODE ON)
target_include_directories(taskwire_proto PUBLIC
    $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>
    $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_compile_features(taskwire_proto PUBLIC cxx_std_23)
target_compile_definitions(taskwire_proto PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
target_link_libraries(taskwire_proto PRIVATE $<BUILD_INTERFACE:taskwire_build>)

if(TASKWIRE_INSTALL)
    install(TARGETS taskwire_proto EXPORT taskwireTargets
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
    install(DIRECTORY taskwire DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}
        COMPONENT dev FILES_MATCHING PATTERN "*.hpp")
endif()
