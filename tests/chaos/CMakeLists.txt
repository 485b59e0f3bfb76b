taskwire_label_tests()
if(NOT TARGET taskwire_client OR NOT TASKWIRE_BUILD_TOOLS)
    return()
endif()

add_executable(taskwire_fault_proxy fault_proxy.cpp fault_proxy_main.cpp)
set_target_properties(taskwire_fault_proxy PROPERTIES OUTPUT_NAME taskwire-fault-proxy)
add_executable(taskwire_chaos_load load.cpp)
set_target_properties(taskwire_chaos_load PROPERTIES OUTPUT_NAME taskwire-chaos-load)
add_executable(taskwire_away_answers away_answers.cpp)
set_target_properties(taskwire_away_answers PROPERTIES OUTPUT_NAME taskwire-away-answers)
target_link_libraries(taskwire_away_answers PRIVATE taskwire::proto taskwire_build)
target_link_libraries(taskwire_fault_proxy PRIVATE taskwire::client taskwire_build)
target_link_libraries(taskwire_chaos_load PRIVATE taskwire::client taskwire_build)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME chaos.proxy COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/fault_proxy_test.py $<TARGET_FILE:taskwire_fault_proxy>)
set_tests_properties(chaos.proxy PROPERTIES TIMEOUT 60)

# Each has a broker of its own. TASKWIRE_TEST_LONG=1 runs the long forms.
set(broker_sh ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
set(chaos ${CMAKE_CURRENT_SOURCE_DIR}/chaos.py)
set(library library:$<TARGET_FILE:taskwire_chaos_load>)
set(tools tools:$<TARGET_FILE:taskwire-producer>,$<TARGET_FILE:taskwire-worker>)
add_test(NAME chaos.library COMMAND Python3::Interpreter ${chaos} ${library}
    $<TARGET_FILE:taskwire_fault_proxy> ${broker_sh} --queue-type quorum)
add_test(NAME chaos.tools COMMAND Python3::Interpreter ${chaos} ${tools}
    $<TARGET_FILE:taskwire_fault_proxy> ${broker_sh} --queue-type classic)
add_test(NAME chaos.features COMMAND Python3::Interpreter ${chaos}
    features:$<TARGET_FILE:taskwire-producer>,$<TARGET_FILE:taskwire-worker>
    $<TARGET_FILE:taskwire_fault_proxy> ${broker_sh} --queue-type classic)
add_test(NAME chaos.cluster COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/cluster.py ${library} ${broker_sh})
add_test(NAME chaos.suspended COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/suspended_test.py $<TARGET_FILE:taskwire_chaos_load> ${broker_sh})
add_test(NAME chaos.reconnections COMMAND Python3::Interpreter
    ${CMAKE_CURRENT_SOURCE_DIR}/reconnections_test.py $<TARGET_FILE:taskwire_chaos_load>
    $<TARGET_FILE:taskwire_fault_proxy> ${broker_sh})
set_tests_properties(chaos.reconnections PROPERTIES ENVIRONMENT ${taskwire_asan_lean})
set_tests_properties(chaos.library chaos.tools chaos.cluster chaos.suspended chaos.reconnections
    chaos.features PROPERTIES TIMEOUT 7200)
if(NOT TASKWIRE_SANITIZE) # it counts bytes per message, and sanitizers add to them
    add_test(NAME chaos.flood COMMAND Python3::Interpreter
        ${CMAKE_CURRENT_SOURCE_DIR}/flood_test.py $<TARGET_FILE:taskwire_chaos_load> ${broker_sh})
    set_tests_properties(chaos.flood PROPERTIES TIMEOUT 7200)
endif()

add_test(NAME chaos.rolling COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/rolling.py
    $<TARGET_FILE:taskwire-producer>,$<TARGET_FILE:taskwire-worker> ${broker_sh})
add_test(NAME chaos.away COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/away_test.py
    $<TARGET_FILE:taskwire_away_answers> ${broker_sh})
set_tests_properties(chaos.rolling chaos.away PROPERTIES TIMEOUT 7200)
add_test(NAME chaos.retries COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/retries.py
    $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker> ${broker_sh})
set_tests_properties(chaos.retries PROPERTIES TIMEOUT 7200)
add_test(NAME chaos.delays COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/delays.py
    $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker> ${broker_sh})
set_tests_properties(chaos.delays PROPERTIES TIMEOUT 7200 RUN_SERIAL TRUE) # it measures times
add_test(NAME chaos.stops COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/stops.py
    $<TARGET_FILE:taskwire-worker> ${broker_sh} ${CMAKE_BINARY_DIR}/broker)
set_tests_properties(chaos.stops PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 600)
