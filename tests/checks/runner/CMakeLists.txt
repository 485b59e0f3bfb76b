# The command for one test. It runs other tests of this build.
if(TARGET taskwire-cli AND NOT TASKWIRE_TEST_BROKER)
    taskwire_add_test(runner extra
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/selection_test.py PROGRAMS uri_test taskwire-cli)
endif()
