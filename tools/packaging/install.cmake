# The component `tools` of `cmake --install`, and the target `static`.
install(TARGETS taskwire-producer taskwire-worker taskwire-bench
    RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)
install(DIRECTORY share/man/ DESTINATION ${CMAKE_INSTALL_MANDIR} COMPONENT tools)
install(DIRECTORY share/bash-completion share/fish share/zsh
    DESTINATION ${CMAKE_INSTALL_DATADIR} COMPONENT tools)
install(DIRECTORY docs/ DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT tools)
install(FILES packaging/copyright DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT tools)
install(FILES packaging/taskwire-worker@.service DESTINATION lib/systemd/system COMPONENT tools)
install(PROGRAMS packaging/taskwire-generator DESTINATION lib/systemd/system-generators
    COMPONENT tools)

# The same programs, linked once more into static/. They name the archives as files: the targets
# would bring OpenSSL's shared libraries along.
add_custom_target(static)
get_filename_component(openssl_folder ${OPENSSL_SSL_LIBRARY} DIRECTORY)
foreach(tool IN ITEMS producer worker bench)
    set(program taskwire-${tool}-static)
    add_executable(${program} EXCLUDE_FROM_ALL
        $<TARGET_OBJECTS:taskwire-${tool}> packaging/static_names.cpp packaging/static_openssl.cpp)
    target_include_directories(${program} SYSTEM PRIVATE ${OPENSSL_INCLUDE_DIR})
    set_target_properties(${program} PROPERTIES
        OUTPUT_NAME taskwire-${tool} RUNTIME_OUTPUT_DIRECTORY static)
    target_link_options(${program} PRIVATE -static-pie -s -pthread -Wl,--gc-sections,--wrap=dlopen)
    target_link_libraries(${program} PRIVATE -Wl,--start-group ${archives}
        $<TARGET_FILE:taskwire_client> $<TARGET_FILE:taskwire_proto> -Wl,--end-group
        ${openssl_folder}/libssl.a ${openssl_folder}/libcrypto.a)
    add_dependencies(${program} taskwire-${tool})
    add_dependencies(static ${program})
endforeach()
