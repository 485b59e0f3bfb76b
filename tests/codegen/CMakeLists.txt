# Tests of the code generator, of the XML it reads and of what it writes.
if(NOT TASKWIRE_BUILD_CODEGEN)
    return()
endif()

set(TASKWIRE_AMQP_SPECS_DIR /usr/share/amqp/specs CACHE PATH
    "The official AMQP files that ours are compared with (Debian's package amqp-specs)")
set(TASKWIRE_PROTO_DIR ${PROJECT_SOURCE_DIR}/proto)
configure_file(paths.hpp.in paths.hpp @ONLY)

add_executable(taskwire_codegen_test
    debian_test.cpp
    differences.cpp
    differences_test.cpp
    emit_test.cpp
    facts_test.cpp
    generated_test.cpp
    merge_test.cpp
    names_test.cpp
    reader_test.cpp
    resolve_test.cpp
    rules_test.cpp
    support.cpp
)
target_include_directories(taskwire_codegen_test PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(taskwire_codegen_test PRIVATE
    taskwire_codegen_lib taskwire::proto taskwire_test_main)

# One ctest entry per suite, so that a failure names the concern.
foreach(suite IN ITEMS debian differences emit facts generated merge names reader resolve rules)
    taskwire_add_test(codegen-${suite} fast COMMAND taskwire_codegen_test --test-suite=${suite})
endforeach()

# The program itself: it accepts the committed files, and rejects others.
set(spec_files ${TASKWIRE_PROTO_DIR}/spec/amqp0-9-1.xml ${TASKWIRE_PROTO_DIR}/spec/rabbitmq.xml)
taskwire_add_test(codegen-check fast
    COMMAND taskwire-codegen --check ${TASKWIRE_PROTO_DIR}/taskwire ${spec_files})
taskwire_add_test(codegen-check-differs fast
    COMMAND taskwire-codegen --check ${TASKWIRE_PROTO_DIR}/taskwire
        ${TASKWIRE_PROTO_DIR}/spec/amqp0-9-1.xml)
set_tests_properties(codegen-check-differs PROPERTIES PASS_REGULAR_EXPRESSION
    "constants.gen.hpp:[0-9]+: differs\n  has:  +no_route = 312,\n  expected: +no_consumers = 313,")
