# Style as a test, as far as a program can check it.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
taskwire_add_test(tidy-style extra COMMAND ${python} ${here}/style_test.py ${PROJECT_SOURCE_DIR})
taskwire_add_test(tidy-names extra COMMAND ${python} ${here}/names_test.py)
taskwire_add_test(tidy-layers extra COMMAND ${python} ${here}/layers_test.py)
taskwire_add_test(tidy-scripts extra COMMAND ${here}/scripts_test.sh ${PROJECT_SOURCE_DIR})
if(TASKWIRE_BUILD_TOOLS)
    taskwire_add_test(tidy-folders extra COMMAND ${python} ${here}/folders_test.py)
endif()
# Checks only recently changed files; README.md says how to check all.
taskwire_add_test(tidy-recent extra
    COMMAND ${python} ${here}/recent_test.py ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/all
    PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 900)
