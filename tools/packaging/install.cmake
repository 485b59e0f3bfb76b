# The component `tools` of `cmake --install`, and the target `static`.
install(TARGETS taskwire-cli RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)
install(DIRECTORY packaging/share/man/ DESTINATION ${CMAKE_INSTALL_MANDIR} COMPONENT tools)
install(DIRECTORY packaging/share/bash-completion packaging/share/fish packaging/share/zsh
    DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT tools)
install(DIRECTORY docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT tools)
install(FILES packaging/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT tools)
install(FILES packaging/taskwire-worker@.service packaging/taskwire-schedule.service
    DESTINATION lib/systemd/system COMPONENT tools)
install(PROGRAMS packaging/taskwire-generator DESTINATION lib/systemd/system-generators
    COMPONENT tools)

# The same program, linked once more into static/. It names the archives as files: the targets
# would bring OpenSSL's shared libraries along.
get_filename_component(openssl_folder ${OPENSSL_SSL_LIBRARY} DIRECTORY)
add_executable(taskwire-static EXCLUDE_FROM_ALL
    $<TARGET_OBJECTS:taskwire-cli> packaging/static_names.cpp packaging/static_openssl.cpp)
target_include_directories(taskwire-static SYSTEM PRIVATE ${OPENSSL_INCLUDE_DIR})
set_target_properties(taskwire-static PROPERTIES
    OUTPUT_NAME taskwire RUNTIME_OUTPUT_DIRECTORY static)
target_link_options(taskwire-static PRIVATE -static-pie -s -pthread -Wl,--gc-sections,--wrap=dlopen)
target_link_libraries(taskwire-static PRIVATE -Wl,--start-group ${archives}
    $<TARGET_FILE:taskwire_client> $<TARGET_FILE:taskwire_proto> -Wl,--end-group
    ${openssl_folder}/libssl.a ${openssl_folder}/libcrypto.a ${TASKWIRE_HTTP_PARSER_LIBRARY})
add_dependencies(taskwire-static taskwire-cli)
add_custom_target(static DEPENDS taskwire-static)
