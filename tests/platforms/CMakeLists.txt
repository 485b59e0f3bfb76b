# The libraries elsewhere. Each test is a build of its own, so all are skipped but in the long form.
taskwire_label_tests()
if(TASKWIRE_SANITIZE)
    return()
endif()
foreach(platform IN ITEMS windows boost asio conan vcpkg)
    add_test(NAME package-${platform} COMMAND ${PROJECT_SOURCE_DIR}/tests/blocking/on_broker.sh url
        ${CMAKE_CURRENT_SOURCE_DIR}/platform_test.sh ${platform}
        ${CMAKE_CURRENT_BINARY_DIR}/${platform})
    set_tests_properties(package-${platform} PROPERTIES
        FIXTURES_REQUIRED broker ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker
        SKIP_RETURN_CODE 77 TIMEOUT 3600)
endforeach()
