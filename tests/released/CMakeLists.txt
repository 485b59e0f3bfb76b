# What earlier releases promised; see README.md.
if(NOT TARGET taskwire_client OR NOT TARGET taskwire_tools_cli)
    return()
endif()

add_executable(released_library v0/forms.cpp v1/client.cpp v1/machine.cpp v1/methods.cpp v1/topology.cpp
    v1/values.cpp v2/client.cpp v2/values.cpp v3/client.cpp v3/values.cpp v4/client.cpp v4/values.cpp
    v5/client.cpp v5/values.cpp v6/client.cpp v6/testing.cpp v6/values.cpp
    v7/client.cpp v7/machine.cpp v7/testing.cpp v7/values.cpp)
target_link_libraries(released_library PRIVATE taskwire_test_main taskwire_client taskwire::testing)
taskwire_add_test(released.library extra EVERY_RUN BROKER
    COMMAND ${with_url} $<TARGET_FILE:released_library>)
taskwire_add_test(released.headers extra GROUP release
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/headers_test.py ${CMAKE_CXX_COMPILER}
        "-I$<JOIN:$<TARGET_PROPERTY:released_library,INCLUDE_DIRECTORIES>,$<SEMICOLON>-I>"
        "-D$<JOIN:$<TARGET_PROPERTY:released_library,COMPILE_DEFINITIONS>,$<SEMICOLON>-D>")

foreach(version IN ITEMS v1 v2 v3 v4 v5 v6 v7)
    set(scripts ${CMAKE_CURRENT_SOURCE_DIR}/${version})
    taskwire_add_test(released-${version}.tasks extra EVERY_RUN BROKER
        COMMAND ${with_url} ${python} ${scripts}/tasks.py ${producer} ${worker})
    taskwire_add_test(released-${version}.options extra CERTIFICATES
        COMMAND ${python} ${scripts}/options.py ${producer} ${worker} ${bench}
            ${certificates_dir}/ca.pem)
endforeach()
taskwire_add_test(released-v2.output extra EVERY_RUN BROKER
    COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/v2/output.py ${producer} ${worker})
foreach(part IN ITEMS handlers output peers)
    taskwire_add_test(released-v3.${part} extra EVERY_RUN BROKER
        COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/v3/${part}.py ${producer} ${worker})
endforeach()
foreach(part IN ITEMS output peers schedules)
    foreach(version IN ITEMS v4 v5)
        taskwire_add_test(released-${version}.${part} extra EVERY_RUN BROKER
            COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${version}/${part}.py ${producer} ${worker})
    endforeach()
endforeach()
taskwire_add_test(released-v5.management extra EVERY_RUN BROKER OWN_BROKER
    COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/v5/management.py ${producer} ${worker})
foreach(version IN ITEMS v6 v7)
    taskwire_add_test(released-${version}.peers extra EVERY_RUN BROKER
        COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${version}/peers.py ${producer} ${worker})
endforeach()
