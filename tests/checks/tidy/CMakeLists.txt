# Style as a test, as far as a program can check it.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
taskwire_add_test(tidy-style extra COMMAND ${python} ${here}/style_test.py ${PROJECT_SOURCE_DIR})
taskwire_add_test(tidy-layers extra COMMAND ${python} ${here}/layers_test.py)
taskwire_add_test(tidy-scripts extra COMMAND ${here}/scripts_test.sh ${PROJECT_SOURCE_DIR})
if(TASKWIRE_BUILD_TOOLS)
    taskwire_add_test(tidy-folders extra COMMAND ${python} ${here}/folders_test.py)
endif()
taskwire_add_test(tidy-lint-selection extra COMMAND ${python} ${here}/lint_test.py)
# It takes minutes of CPU time, so it starts first, and uses what the other tests leave.
taskwire_add_test(tidy-lint extra COMMAND nice -n 19 ${python} ${here}/lint.py
    PROPERTIES TIMEOUT 3600 COST 2000 PROCESSORS 1)
