taskwire_label_tests()
set(CMAKE_UNITY_BUILD ${TASKWIRE_UNITY_TESTS})
if(NOT TARGET taskwire_tools_cli)
    return() # the tools are not built
endif()

# The tests of one folder of tools/, linked only with it and the libraries it uses.
function(taskwire_add_room_test folder)
    add_executable(tools_${folder}_test ${ARGN})
    target_link_libraries(tools_${folder}_test PRIVATE taskwire_test_main taskwire_tools_${folder})
    add_test(NAME tools.${folder} COMMAND tools_${folder}_test)
endfunction()

taskwire_add_room_test(units
    duration_test.cpp number_test.cpp size_test.cpp time_point_test.cpp)
taskwire_add_room_test(process
    child_ending_test.cpp child_output_test.cpp child_test.cpp environment_test.cpp
    interpreter_test.cpp line_merger_test.cpp output_tail_test.cpp spawn_test.cpp)
taskwire_add_room_test(console
    duration_histogram_test.cpp log_histogram_test.cpp progress_test.cpp rate_meter_test.cpp
    redrawn_line_test.cpp summary_test.cpp terminal_test.cpp)
taskwire_add_room_test(cli
    arguments_test.cpp program_test.cpp secrets_test.cpp shared_options_test.cpp)
taskwire_add_room_test(broker
    advice_test.cpp broker_version_test.cpp message_id_test.cpp queue_plan_test.cpp
    task_line_test.cpp)
taskwire_add_room_test(desk
    breaker_test.cpp channel_choice_test.cpp copy_attempts_test.cpp crash_evidence_test.cpp
    delay_test.cpp desk_test.cpp expected_tasks_test.cpp idle_watch_test.cpp lease_course_test.cpp
    lease_state_test.cpp recognition_test.cpp rota_test.cpp shift_test.cpp)
if(NOT TASKWIRE_SANITIZE) # sanitizers bring symbols of their own
    add_test(NAME tools.desk-boundary COMMAND ../proto/boundary_test.sh
        $<TARGET_FILE:taskwire_tools_desk> ${CMAKE_NM}
        WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
endif()
taskwire_add_room_test(producer
    common_json_test.cpp delimiter_test.cpp json_task_test.cpp original_values_test.cpp
    kept_input_test.cpp postponement_test.cpp producer_options_test.cpp producer_parts_test.cpp records_test.cpp)
target_compile_definitions(tools_producer_test PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
taskwire_add_room_test(worker
    bodies_test.cpp command_check_test.cpp command_output_test.cpp early_tasks_test.cpp
    event_text_test.cpp file_name_test.cpp finished_tasks_test.cpp header_scaling_test.cpp
    health_test.cpp ladder_test.cpp metadata_test.cpp statistics_test.cpp stop_watchdog_test.cpp
    substitution_test.cpp task_copy_test.cpp task_environment_test.cpp task_test.cpp
    verdict_test.cpp waiting_tasks_test.cpp worker_options_test.cpp)
taskwire_add_room_test(topology topology_command_test.cpp)
taskwire_add_room_test(failed
    failed_listing_test.cpp failed_options_test.cpp failed_selection_test.cpp failed_task_test.cpp)
taskwire_add_room_test(bench bench_options_test.cpp bench_parts_test.cpp)

# taskwire-producer on real brokers.
add_test(NAME tools.producer-broker
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/producer_broker_test.py
        $<TARGET_FILE:taskwire-producer> ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
set_tests_properties(tools.producer-broker PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 600
    ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker)

add_test(NAME tools.producer-script
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/producer_script_test.py
        $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker>
        ${PROJECT_SOURCE_DIR}/tests/support/broker.sh ${CMAKE_BINARY_DIR}/broker)
set_tests_properties(tools.producer-script PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 600)

# Stops, hangs and kills a broker of its own.
add_test(NAME tools.producer-faults
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/producer_faults_test.py
        $<TARGET_FILE:taskwire-producer> ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
set_tests_properties(tools.producer-faults PROPERTIES TIMEOUT 600)

# taskwire-worker on real brokers.
set(worker_programs $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker>
    ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
foreach(part IN ITEMS broker commands delay ending failed faults health limits log output policies
        retry rights service stop_matrix supply topology)
    add_test(NAME tools.worker-${part}
        COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_${part}_test.py
            ${worker_programs} ${CMAKE_BINARY_DIR}/broker)
    set_tests_properties(tools.worker-${part} PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 600)
endforeach()
set_tests_properties(tools.worker-failed tools.worker-faults tools.worker-output PROPERTIES
    ENVIRONMENT "TASKWIRE_SANITIZE=${TASKWIRE_SANITIZE}")
add_test(NAME tools.worker-outage
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_outage_test.py ${worker_programs}
        $<TARGET_FILE:taskwire_fault_proxy>)
set_tests_properties(tools.worker-outage PROPERTIES TIMEOUT 600)

add_test(NAME tools.worker-cluster
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_cluster_test.py ${worker_programs})
set_tests_properties(tools.worker-cluster PROPERTIES TIMEOUT 600)

add_test(NAME tools.worker-lease
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_lease_test.py ${worker_programs})
set_tests_properties(tools.worker-lease PROPERTIES TIMEOUT 1500)

add_test(NAME tools.worker-silence
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_silence_test.py ${worker_programs})
set_tests_properties(tools.worker-silence PROPERTIES TIMEOUT 600)

add_test(NAME tools.worker-upgrade
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_upgrade_test.py
        $<TARGET_FILE:taskwire-worker>)
set_tests_properties(tools.worker-upgrade PROPERTIES TIMEOUT 600)

add_test(NAME tools.worker-script
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/worker_script_test.py
        $<TARGET_FILE:taskwire-worker>)
set_tests_properties(tools.worker-script PROPERTIES TIMEOUT 600)

add_test(NAME tools.tls
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tls_test.py ${worker_programs} ${CMAKE_BINARY_DIR}/broker
        ${CMAKE_BINARY_DIR}/certificates)
set_tests_properties(tools.tls PROPERTIES FIXTURES_REQUIRED "broker;certificates"
    RESOURCE_LOCK taskwire_client TIMEOUT 600)

# taskwire-bench on a real broker.
add_test(NAME tools.bench-broker
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/bench_broker_test.py
        $<TARGET_FILE:taskwire-bench> ${PROJECT_SOURCE_DIR}/tests/support/broker.sh)
set_tests_properties(tools.bench-broker PROPERTIES FIXTURES_REQUIRED broker TIMEOUT 600
    ENVIRONMENT TASKWIRE_BROKER_DIR=${CMAKE_BINARY_DIR}/broker)

# The command lines of all tools.
add_executable(tools_options_test option_values_test.cpp)
target_link_libraries(tools_options_test PRIVATE taskwire_test_main taskwire_tools_producer
    taskwire_tools_worker taskwire_tools_failed taskwire_tools_topology taskwire_tools_bench)
add_test(NAME tools.options COMMAND tools_options_test)

# The help texts in the repository are those that the tools print.
foreach(tool IN ITEMS producer worker bench)
    add_test(NAME tools.help-${tool}
        COMMAND sh -c "COLUMNS= \"$0\" --help | diff \"$1\" -" $<TARGET_FILE:taskwire-${tool}>
            ${PROJECT_SOURCE_DIR}/tools/${tool}/help.txt)
endforeach()
foreach(subcommand IN ITEMS failed topology)
    add_test(NAME tools.help-${subcommand}
        COMMAND sh -c "COLUMNS= \"$0\" ${subcommand} --help | diff \"$1\" -"
            $<TARGET_FILE:taskwire-worker> ${PROJECT_SOURCE_DIR}/tools/${subcommand}/help.txt)
endforeach()

add_test(NAME tools.hostile
    COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/hostile_test.py
        $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker>)
set_tests_properties(tools.hostile PROPERTIES TIMEOUT 240 ENVIRONMENT ${taskwire_asan_lean})
