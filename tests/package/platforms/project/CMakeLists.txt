# A user's project on the installed package, with the examples that EXAMPLES lists.
cmake_minimum_required(VERSION 4.4)
project(user LANGUAGES CXX)
enable_testing()
add_compile_options(-Wall -Wextra -Werror -Wno-psabi $<$<BOOL:${MINGW}>:-Wa,-mbig-obj>)

add_subdirectory(../../consumer consumer)
add_test(NAME unit_test COMMAND unit_test)
add_test(NAME consumer COMMAND consumer)
set_tests_properties(consumer PROPERTIES PASS_REGULAR_EXPRESSION "cannot connect to 127.0.0.1:1")

if(EXAMPLES)
    find_package(taskwire REQUIRED)
    link_libraries(taskwire::client)
    add_executable(small_examples ../../../lib/broker/small_examples.cpp)
    # It includes <examples/...>, but must get the installed headers.
    target_compile_options(small_examples PRIVATE -idirafter ${PROJECT_SOURCE_DIR}/../../../../lib)
    foreach(name IN LISTS EXAMPLES)
        add_executable(${name} ../../../../lib/examples/${name}.cpp)
    endforeach()
endif()
