# taskwire_test_main: doctest's main, linked by every test program.
find_package(doctest REQUIRED)
add_library(taskwire_test_main STATIC test_main.cpp)
target_link_libraries(taskwire_test_main PUBLIC doctest::doctest taskwire_build)
target_include_directories(taskwire_test_main PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}/..)
# Otherwise doctest declares std::ostream itself and printing a std::error_code does not compile.
target_compile_definitions(taskwire_test_main PUBLIC DOCTEST_CONFIG_USE_STD_HEADERS)
# From clang 22 on, doctest would name test cases by their lines, which collide in a unity build.
target_compile_definitions(taskwire_test_main PUBLIC
    $<$<CXX_COMPILER_ID:Clang,AppleClang>:DOCTEST_COUNTER=__COUNTER__>)
# With clang, Debian's doctest includes <ciso646>, which has a #warning in GCC 16's library.
target_compile_options(taskwire_test_main PUBLIC $<$<CXX_COMPILER_ID:Clang>:-Wno-cpp>)

find_program(TASKWIRE_BASH bash REQUIRED) # Windows does not run a script by its name
taskwire_add_test(certificates fast
    COMMAND ${TASKWIRE_BASH} ${CMAKE_CURRENT_SOURCE_DIR}/certificates.sh ${certificates_dir}
    PROPERTIES FIXTURES_SETUP certificates)
if(NOT TASKWIRE_LIBRARY_TESTS_ONLY)
    include(brokers.cmake)
endif()

# taskwire_test_support: frames as a server sends them, text of frames and events, scripts.
add_library(taskwire_test_support STATIC frames.cpp judge.cpp print.cpp script.cpp watch.cpp world.cpp)
target_link_libraries(taskwire_test_support PUBLIC taskwire::proto taskwire_test_main)
# Programs with a main of their own use this file alone: its object must not refer to doctest.
set_source_files_properties(frames.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
