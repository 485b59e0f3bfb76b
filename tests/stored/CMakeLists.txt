# What any release has stored must open today; see README.md.
if(TARGET taskwire_testing)
    add_executable(stored_test format4_test.cpp)
    target_link_libraries(stored_test PRIVATE taskwire::testing taskwire_test_main)
    taskwire_add_test(stored.library default COMMAND stored_test)
endif()

if(TARGET taskwire-cli)
    foreach(format RANGE 1 10)
        taskwire_add_test(stored.format${format} extra EVERY_RUN BROKER PROGRAMS taskwire-cli
            COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/format${format}_test.py)
    endforeach()
endif()
