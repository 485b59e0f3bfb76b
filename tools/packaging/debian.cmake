# `cpack` makes the Debian packages taskwire and libtaskwire-dev. After the target `docs`,
# `cpack -D CPACK_COMPONENTS_ALL=doc` makes taskwire-doc.
set(TASKWIRE_PACKAGER "taskwire maintainers <maintainers@taskwire.example>" CACHE STRING
    "Who answers for the packages, with an address")
set(CPACK_GENERATOR DEB)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_PACKAGE_CONTACT ${TASKWIRE_PACKAGER})
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL dev)
if(TASKWIRE_BUILD_TOOLS)
    list(APPEND CPACK_COMPONENTS_ALL tools)
endif()
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/debian_policy.cmake)
set(CPACK_TASKWIRE_ASIO ${TASKWIRE_ASIO_INCLUDE_DIR})

set(CPACK_DEBIAN_TOOLS_PACKAGE_NAME taskwire)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SECTION net)
set(CPACK_DEBIAN_TOOLS_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_TOOLS_PACKAGE_RECOMMENDS "ca-certificates, tzdata")
set(CPACK_DEBIAN_TOOLS_PACKAGE_CONTROL_EXTRA postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_TOOLS_PACKAGE_CONTROL_EXTRA PREPEND ${CMAKE_CURRENT_LIST_DIR}/debian/)
set(CPACK_DEBIAN_TOOLS_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_TOOLS_DESCRIPTION
    "taskwire producer publishes tasks to a queue and waits for their confirms.
taskwire worker runs a command for each task, and retries it if it fails.")

set(CPACK_DEBIAN_DEV_PACKAGE_NAME libtaskwire-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS libssl-dev)
set(CPACK_DEBIAN_DEV_DESCRIPTION
    "The headers and static libraries of the client for C++23 and Asio, with
an in-process broker for unit tests, and packages for CMake and pkg-config.
They need GCC 16, or clang 22 with its standard library.")

set(CPACK_DEBIAN_DOC_PACKAGE_NAME taskwire-doc)
set(CPACK_DEBIAN_DOC_PACKAGE_SECTION doc)
set(CPACK_DEBIAN_DOC_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_DOC_DESCRIPTION
    "The manual and the API reference as a searchable site that works offline.
Open /usr/share/doc/taskwire/html/index.html in a browser.")
include(CPack)
