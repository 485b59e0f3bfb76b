# The libraries with other compilers, platforms and package managers. Each test is a build of its own.
if(TASKWIRE_SANITIZE)
    return()
endif()
taskwire_add_test(matrix extra GROUP matrix
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/matrix.py
    PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 14400 RUN_SERIAL ON)
# The row gcc-11 is optimised, and that compiler gives other warnings in a debug build.
taskwire_add_test(gcc-11-debug extra GROUP matrix
    COMMAND ${CMAKE_CTEST_COMMAND} --build-and-test ${PROJECT_SOURCE_DIR} gcc-11-debug
        --build-generator Ninja --build-noclean --build-options -DCMAKE_CXX_COMPILER=g++-11
        -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG=-O0 -DTASKWIRE_WERROR=ON
        -DTASKWIRE_UNITY_BUILD=ON -DTASKWIRE_BUILD_TOOLS=OFF -DTASKWIRE_BUILD_EXAMPLES=OFF
    PROPERTIES RUN_SERIAL ON)
taskwire_add_test(old-compiler extra
    COMMAND ${CMAKE_COMMAND} -S ${PROJECT_SOURCE_DIR} -B ${CMAKE_CURRENT_BINARY_DIR}/old-compiler
        -G Ninja -D CMAKE_CXX_COMPILER=g++ -D CMAKE_CXX_FLAGS=-fno-coroutines
    PROPERTIES PASS_REGULAR_EXPRESSION "GNU [^\n]* coroutines[^\n]* newer compiler")
foreach(manager IN ITEMS conan vcpkg)
    taskwire_add_test(package-${manager} extra GROUP release
        COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/package_manager_test.sh ${manager}
            ${CMAKE_CURRENT_BINARY_DIR}/${manager}
        PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 3600)
endforeach()
