# The libraries with other compilers, platforms and package managers. Each test is a build of its own.
if(TASKWIRE_SANITIZE)
    return()
endif()
taskwire_add_test(matrix extra GROUP matrix
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/matrix.py
    PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 14400 RUN_SERIAL ON)
taskwire_add_test(old-toolchain extra COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/old_toolchain_test.py)
foreach(manager IN ITEMS conan vcpkg)
    taskwire_add_test(package-${manager} extra GROUP release
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package_manager_test.sh ${manager}
            ${CMAKE_CURRENT_BINARY_DIR}/${manager}
        PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 3600)
endforeach()
