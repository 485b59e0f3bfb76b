# The component `dev` of `cmake --install`: headers, archives, the manual, and packages for CMake and
# pkg-config. All their paths are relative, so the installed tree can be moved.
include(CMakePackageConfigHelpers)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/taskwire)
install(EXPORT taskwireTargets NAMESPACE taskwire:: DESTINATION ${package_dir}
    COMPONENT dev)
set(TASKWIRE_HAS_CLIENT OFF)
if(TARGET taskwire_client)
    set(TASKWIRE_HAS_CLIENT ON)
endif()
configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/taskwireConfig.cmake.in
    ${CMAKE_CURRENT_BINARY_DIR}/taskwireConfig.cmake INSTALL_DESTINATION ${package_dir}
    PATH_VARS CMAKE_INSTALL_INCLUDEDIR)
# A project that asks for an earlier version gets this one; the changelog has the upgrade steps.
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/taskwireConfigVersion.cmake
    COMPATIBILITY AnyNewerVersion)
install(FILES
    ${CMAKE_CURRENT_LIST_DIR}/TaskwireAsio.cmake
    ${CMAKE_CURRENT_BINARY_DIR}/taskwireConfig.cmake
    ${CMAKE_CURRENT_BINARY_DIR}/taskwireConfigVersion.cmake
    DESTINATION ${package_dir} COMPONENT dev)

if(TASKWIRE_HAS_CLIENT)
    file(RELATIVE_PATH lib_to_include ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
    list(JOIN TASKWIRE_PUBLIC_DEFINITIONS " -D" definitions)
    if(WIN32)
        set(system_libraries " -lws2_32 -lmswsock -lbcrypt -lcrypt32")
    endif()
    foreach(package IN ITEMS taskwire taskwire-testing)
        configure_file(${CMAKE_CURRENT_LIST_DIR}/${package}.pc.in ${package}.pc @ONLY)
        install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${package}.pc
            DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)
    endforeach()
endif()

# The manual, with the examples that it links to.
install(FILES ${PROJECT_SOURCE_DIR}/lib/README.md ${PROJECT_SOURCE_DIR}/lib/CHANGELOG.md
    DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/doc/libtaskwire-dev COMPONENT dev)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/lib/docs ${PROJECT_SOURCE_DIR}/lib/examples
    DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/doc/libtaskwire-dev COMPONENT dev
    FILES_MATCHING PATTERN "*.md" PATTERN "*.[ch]pp" PATTERN "*.[ch]"
    REGEX "/older_project/CMakeLists.txt$")

if(PROJECT_IS_TOP_LEVEL)
    add_custom_target(uninstall
        COMMAND ${CMAKE_COMMAND} -P ${CMAKE_CURRENT_LIST_DIR}/TaskwireUninstall.cmake)
endif()
