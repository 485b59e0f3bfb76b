# What people install. First a user's project, with the installed package and with this tree by
# FetchContent. It must build without Python and pugixml.
if(NOT TARGET taskwire_client OR TASKWIRE_TEST_BROKER)
    return()
endif()
if(TASKWIRE_BUILD_TOOLS)
    set(with_worker -D TASKWIRE=${taskwire})
endif()
foreach(way IN ITEMS installed fetched)
    taskwire_add_test(package-consumer.${way} extra GROUP release BROKER
        COMMAND ${with_url} ${CMAKE_COMMAND} ${with_worker}
            -D WAY=${way}
            -D SOURCE=${PROJECT_SOURCE_DIR}
            -D BUILD=${PROJECT_BINARY_DIR}
            -D WORK=${CMAKE_CURRENT_BINARY_DIR}/${way}
            -D COMPILER=${CMAKE_CXX_COMPILER}
            -D GENERATOR=${CMAKE_GENERATOR}
            -D SANITIZE=${TASKWIRE_SANITIZE}
            -P ${CMAKE_CURRENT_SOURCE_DIR}/consume.cmake
        PROGRAMS taskwire_client taskwire_testing
        PROPERTIES TIMEOUT 900)
endforeach()

taskwire_add_test(package-site extra GROUP release
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/site_test.py)

if(TASKWIRE_SANITIZE OR NOT TASKWIRE_BUILD_TOOLS)
    return() # these builds have no static program
endif()
add_custom_target(static_for_tests ALL DEPENDS static)
set(roots ${CMAKE_BINARY_DIR}/debian)
foreach(suite IN ITEMS bookworm trixie)
    taskwire_add_test(package-root-${suite} extra GROUP release
        COMMAND ${PROJECT_SOURCE_DIR}/tests/support/rabbitmq_root.sh ${suite} ${roots}/${suite} --bare
        PROPERTIES FIXTURES_SETUP bare-roots SKIP_RETURN_CODE 77 TIMEOUT 900)
endforeach()
foreach(part IN ITEMS debian install static)
    taskwire_add_test(package-${part} extra GROUP release BROKER
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
        PROGRAMS static taskwire_testing
        PROPERTIES TIMEOUT 900)
    set_property(TEST package-${part} APPEND PROPERTY FIXTURES_REQUIRED bare-roots)
endforeach()
# They all write the build folder's list of installed files.
set_tests_properties(package-debian package-install package-static package-consumer.installed
    package-site PROPERTIES RESOURCE_LOCK install_manifest)
