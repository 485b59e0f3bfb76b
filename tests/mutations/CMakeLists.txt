# All mutations take long, so a command applies them (see README.md). ctest checks that every text
# is still found, and in the long form applies a few, others every day.
taskwire_label_tests()
find_package(Python3 3.11 REQUIRED COMPONENTS Interpreter)
set(mutate ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/mutate.py ${PROJECT_SOURCE_DIR}
    ${CMAKE_BINARY_DIR}/mutations)
add_test(NAME mutations-list COMMAND ${mutate} --check)
add_test(NAME mutations-sample
    COMMAND sh -c "[ \"$TASKWIRE_TEST_LONG\" = 1 ] || exit 77; exec \"$@\"" sh ${mutate} --sample 3)
set_tests_properties(mutations-sample PROPERTIES PROCESSORS 2 TIMEOUT 1800 SKIP_RETURN_CODE 77)
