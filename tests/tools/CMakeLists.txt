if(NOT TARGET taskwire_tools_cli)
    return() # the tools are not built
endif()

include(unit_tests.cmake)

# The help texts in the repository are those that the program prints.
foreach(subcommand IN ITEMS producer worker status top wait peek move cancel purge delete pause resume
        failed topology check bench schedule)
    taskwire_add_test(tools.help-${subcommand} fast
        COMMAND sh -c "\"$0\" ${subcommand} --help | diff \"$1\" -" ${taskwire}
            ${PROJECT_SOURCE_DIR}/tools/packaging/help/${subcommand}.txt)
endforeach()

set(here ${CMAKE_CURRENT_SOURCE_DIR})

taskwire_add_test(tools.subcommands fast COMMAND ${python} ${here}/subcommands_test.py ${taskwire})

taskwire_add_test(tools.dry-run default COMMAND ${python} ${here}/dry_run_test.py ${taskwire})
taskwire_add_test(oracles-croniter extra
    COMMAND ${python} ${PROJECT_SOURCE_DIR}/tests/oracles/croniter_test.py ${taskwire})

# The programs against scripted servers.
taskwire_add_test(tools.hostile extra
    COMMAND ${python} ${here}/hostile_test.py ${producer} ${worker} Hostile
    ENVIRONMENT ${taskwire_asan_lean})
if(NOT TASKWIRE_SANITIZE AND CMAKE_BUILD_TYPE MATCHES "^Rel")
    taskwire_add_test(tools.hostile-flood extra GROUP release
        COMMAND ${python} ${here}/hostile_test.py ${producer} ${worker} Flood)
endif()
foreach(part IN ITEMS script upgrade)
    taskwire_add_test(tools.worker-${part} default
        COMMAND ${python} ${here}/worker_${part}_test.py ${worker})
endforeach()

# The programs on the shared broker.
taskwire_add_test(tools.producer-broker default BROKER EVERY_VERSION MAIN_SUITE
    COMMAND ${python} ${here}/producer_broker_test.py ${producer} ${broker_sh})
taskwire_add_test(tools.producer-script default BROKER EVERY_VERSION
    COMMAND ${python} ${here}/producer_script_test.py ${producer} ${worker} ${broker_sh}
        ${broker_dir})
function(add_worker_tests tier) # [OPTION...] SUITES NAME...
    cmake_parse_arguments(PARSE_ARGV 1 tests "" "" SUITES)
    foreach(suite IN LISTS tests_SUITES)
        taskwire_add_test(tools.worker-${suite} ${tier} BROKER ${tests_UNPARSED_ARGUMENTS}
            COMMAND ${python} ${here}/worker_${suite}_test.py ${producer} ${worker} ${broker_sh}
                ${broker_dir}
            ENVIRONMENT TASKWIRE_SANITIZE=${TASKWIRE_SANITIZE})
    endforeach()
endfunction()
add_worker_tests(default SUITES commands output service)
add_worker_tests(default EVERY_VERSION SUITES ending failed faults limits move retry)
add_worker_tests(default EVERY_VERSION MAIN_SUITE SUITES results stay_open)
add_worker_tests(default EVERY_VERSION_IF_LONG MAIN_SUITE SUITES broker supply)
add_worker_tests(extra SUITES health listing log slow_disk stop_matrix)
add_worker_tests(extra EVERY_VERSION
    SUITES company cron delay lost_results result_faults rights scheduling shared_limits
        selection side_jobs status steering topology)
add_worker_tests(extra EVERY_VERSION SUITES cancel)
add_worker_tests(extra EVERY_VERSION_IF_LONG SUITES hosting pairs secrets)
taskwire_add_test(tools.tls default BROKER
    COMMAND ${here}/tls_test.py ${producer} ${worker} ${broker_sh} ${broker_dir} ${certificates_dir}
    PROPERTIES RESOURCE_LOCK taskwire_client)
taskwire_add_test(tools.bench-broker extra BROKER
    COMMAND ${python} ${here}/bench_broker_test.py ${bench} ${broker_sh})

# These need the management plugin.
foreach(suite audit policies)
    taskwire_add_test(tools.worker-${suite} extra OWN_BROKER EVERY_VERSION
        COMMAND ${python} ${here}/worker_${suite}_test.py ${producer} ${worker} ${broker_sh})
endforeach()
taskwire_add_test(tools.worker-http extra OWN_BROKER CERTIFICATES
    COMMAND ${python} ${here}/worker_http_test.py ${producer} ${worker} ${broker_sh}
        ${certificates_dir})

# These stop, suspend and kill their brokers.
taskwire_add_test(tools.producer-faults extra OWN_BROKER EVERY_VERSION
    COMMAND ${python} ${here}/producer_faults_test.py ${producer} ${broker_sh})
taskwire_add_test(tools.worker-outage extra OWN_BROKER EVERY_VERSION
    COMMAND ${python} ${here}/worker_outage_test.py ${producer} ${worker} ${broker_sh}
        $<TARGET_FILE:taskwire_fault_proxy>)
foreach(part IN ITEMS cluster lost_node lease reboot silence)
    taskwire_add_test(tools.worker-${part} extra OWN_BROKER EVERY_VERSION_IF_LONG
        COMMAND ${python} ${here}/worker_${part}_test.py ${producer} ${worker} ${broker_sh}
        PROPERTIES TIMEOUT 1500)
endforeach()

# The README's demo, on the program that it builds.
taskwire_add_test(tools.quickstart extra
    COMMAND ${PROJECT_SOURCE_DIR}/tools/quickstart.sh --tools $<TARGET_FILE_DIR:taskwire-quickstart>
    PROPERTIES ENVIRONMENT_MODIFICATION AMQP_URL=unset:)
