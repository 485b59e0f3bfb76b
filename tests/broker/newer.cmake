# The tests that depend on the broker's version, on newer versions too. 4.0 and 4.3 come from
# Debian's later suites; 3.13 and 4.2 come from conda-forge, and take turns. If a version cannot be
# installed, broker-VERSION-root says why, and its tests are skipped.
set(tests ${PROJECT_SOURCE_DIR}/tests)
set(on_version ${CMAKE_CURRENT_SOURCE_DIR}/on_version.sh)
set(tools ${producer} ${worker})

# Between the oldest and the newest version, the slowest tests run only in the long form.
set(slowest away client delays retries rolling survival worker-broker worker-cluster worker-lease
    worker-pairs worker-silence worker-supply)

# Adds a test for the version of the loop below.
function(on_newer name)
    if(name IN_LIST slowest AND NOT version STREQUAL "4.3")
        set(when long)
    endif()
    taskwire_add_test(broker-${version}-${name} extra CERTIFICATES
        COMMAND ${on_version} ${version} ${when} ${ARGN}
        ENVIRONMENT TASKWIRE_BROKER_ROOT=${root} TASKWIRE_BROKER_DIR=${folder}
            TASKWIRE_BROKER_TLS=${certificates_dir}
        PROPERTIES SKIP_RETURN_CODE 77)
    set(fixture broker-${version})
    if(name STREQUAL "start")
        set(fixture root-${version})
    endif()
    if(NOT name STREQUAL "stop")
        set_property(TEST broker-${version}-${name} APPEND PROPERTY FIXTURES_REQUIRED ${fixture})
    endif()
endfunction()

set(versions 3.13 4.0 4.2 4.3)
set(debian_suites none trixie none forky)
foreach(version suite IN ZIP_LISTS versions debian_suites)
    set(root ${CMAKE_BINARY_DIR}/rabbitmq/${version})
    set(folder ${CMAKE_BINARY_DIR}/broker-${version})
    if(suite STREQUAL "none")
        set(when rotated)
        set(install ${tests}/support/rabbitmq_conda.sh ${version})
    else()
        set(when always)
        set(install ${tests}/support/rabbitmq_root.sh ${suite})
    endif()
    taskwire_add_test(broker-${version}-root extra
        COMMAND ${on_version} ${version} ${when} ${install} ${root}
        PROPERTIES FIXTURES_SETUP root-${version} SKIP_RETURN_CODE 77 TIMEOUT 900)
    on_newer(start ${broker_sh} start ${folder} PROPERTIES FIXTURES_SETUP broker-${version})
    on_newer(stop ${broker_sh} stop ${folder} PROPERTIES FIXTURES_CLEANUP broker-${version})

    foreach(part IN ITEMS client consume handler login publish rpc topology)
        on_newer(${part} $<TARGET_FILE:broker_test> --test-suite=${part})
    endforeach()
    on_newer(producer-script ${python} ${tests}/tools/producer_script_test.py ${tools} ${broker_sh}
        ${folder})
    if(TARGET small_examples)
        on_newer(small-examples ${small_examples_test})
    endif()
    on_newer(producer ${python} ${tests}/tools/producer_broker_test.py ${producer} ${broker_sh})
    foreach(part IN ITEMS broker delay ending failed limits pairs policies retry rights scheduling
            supply topology)
        on_newer(worker-${part} ${python} ${tests}/tools/worker_${part}_test.py ${tools}
            ${broker_sh} ${folder})
    endforeach()
    on_newer(worker-refusals ${python} ${tests}/tools/worker_faults_test.py ${tools} ${broker_sh}
        ${folder} ReadOnly NoWorkQueue)
    on_newer(stops ${python} ${tests}/chaos/stops.py ${worker} ${broker_sh} ${folder})
    on_newer(blocking ${with_url} $<TARGET_FILE:blocking_test> --test-suite=broker)
    if(TARGET taskwire_example_blocking_worker)
        on_newer(blocking-examples ${with_url} ${tests}/blocking/examples_test.py
            $<TARGET_FILE_DIR:taskwire_example_blocking_worker>
            PROPERTIES RESOURCE_LOCK task_queue)
    endif()
    # These have brokers of their own, of that version, too.
    on_newer(producer-refusals ${python} ${tests}/tools/producer_faults_test.py ${producer}
        ${broker_sh} -k too_large -k permissions)
    on_newer(retries ${python} ${tests}/chaos/retries.py ${tools} ${broker_sh})
    on_newer(rolling ${python} ${tests}/chaos/rolling.py ${producer},${worker} ${broker_sh})
    on_newer(away ${python} ${tests}/chaos/away_test.py $<TARGET_FILE:taskwire_away_answers>
        ${broker_sh})
    on_newer(delays ${python} ${tests}/chaos/delays.py ${tools} ${broker_sh}
        PROPERTIES RUN_SERIAL TRUE)
    foreach(part IN ITEMS cluster lease silence)
        on_newer(worker-${part} ${python} ${tests}/tools/worker_${part}_test.py ${tools} ${broker_sh})
    endforeach()
    on_newer(worker-outage ${python} ${tests}/tools/worker_outage_test.py ${tools} ${broker_sh}
        $<TARGET_FILE:taskwire_fault_proxy> BrokerCrash)
    on_newer(survival ${tests}/broker/survival_test.py ${tools} ${broker_sh})
endforeach()
