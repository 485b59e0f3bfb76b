# All mutations take long, so a command applies them (see README.md). ctest checks that every text
# is still found, and in the long form applies a few, others every day.
set(mutate ${python} ${CMAKE_CURRENT_SOURCE_DIR}/mutate.py ${PROJECT_SOURCE_DIR}
    ${CMAKE_BINARY_DIR}/mutations)
taskwire_add_test(mutations-list extra COMMAND ${mutate} --check)
taskwire_add_test(mutations-sample extra
    COMMAND sh -c "[ \"$TASKWIRE_TEST_LONG\" = 1 ] || exit 77 && exec \"$@\"" sh ${mutate}
        --sample 3 proto/
    PROPERTIES TIMEOUT 1800 SKIP_RETURN_CODE 77)
