# What earlier releases promised; see README.md.
taskwire_label_tests()
set(CMAKE_UNITY_BUILD ${TASKWIRE_UNITY_TESTS})
if(NOT TARGET taskwire_client OR NOT TARGET taskwire_tools_cli)
    return()
endif()
set(broker_sh ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
# $0: broker.sh, $1: the folder of the shared broker; then the command.
set(with_url sh -c "AMQP_URL=$(\"$0\" url \"$1\") && export AMQP_URL && shift && exec \"$@\""
    ${broker_sh} ${CMAKE_BINARY_DIR}/broker)

add_executable(released_library v0/forms.cpp v1/client.cpp v1/machine.cpp v1/methods.cpp v1/topology.cpp
    v1/values.cpp v2/client.cpp v2/values.cpp)
target_link_libraries(released_library PRIVATE taskwire_test_main taskwire_client)
# GCC 12 inlines only one half of the pair with which Asio allocates coroutine frames.
target_compile_options(released_library PRIVATE
    $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
add_test(NAME released.library COMMAND ${with_url} $<TARGET_FILE:released_library>)
set_tests_properties(released.library PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 300)
add_test(NAME released.headers
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/headers_test.py ${CMAKE_CXX_COMPILER}
        "-I$<JOIN:$<TARGET_PROPERTY:released_library,INCLUDE_DIRECTORIES>,;-I>"
        "-D$<JOIN:$<TARGET_PROPERTY:released_library,COMPILE_DEFINITIONS>,;-D>"
    COMMAND_EXPAND_LISTS)

set(tools $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker>)
foreach(version IN ITEMS v1 v2)
    add_test(NAME released-${version}.tasks COMMAND ${with_url}
        /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${version}/tasks.py ${tools})
    set_tests_properties(released-${version}.tasks PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 300)
    add_test(NAME released-${version}.options
        COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${version}/options.py ${tools}
            $<TARGET_FILE:taskwire-bench> ${CMAKE_BINARY_DIR}/certificates/ca.pem)
    set_tests_properties(released-${version}.options PROPERTIES FIXTURES_REQUIRED certificates
        TIMEOUT 300)
endforeach()
add_test(NAME released-v2.output COMMAND ${with_url}
    /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/v2/output.py ${tools})
set_tests_properties(released-v2.output PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 300)
