# The libraries elsewhere. Each test is a build of its own, so all are skipped but in the long form.
if(TASKWIRE_SANITIZE)
    return()
endif()
foreach(platform IN ITEMS windows boost asio conan vcpkg)
    taskwire_add_test(package-${platform} extra GROUP release BROKER
        COMMAND ${with_url} ${CMAKE_CURRENT_SOURCE_DIR}/platform_test.sh ${platform}
            ${CMAKE_CURRENT_BINARY_DIR}/${platform}
        PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 3600)
endforeach()
