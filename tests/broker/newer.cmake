# The tests that depend on the broker's version, on RabbitMQ 4.0 and 4.3, too: those are in newer
# suites of Debian. If a root for them cannot be made, broker-VERSION-root says why, and all these
# tests are skipped.
set(tests ${PROJECT_SOURCE_DIR}/tests)
set(certificates ${CMAKE_BINARY_DIR}/certificates)
set(tools $<TARGET_FILE:taskwire-producer> $<TARGET_FILE:taskwire-worker>)

# The slowest run on the version in the middle only in the long form.
set(long_only
    "^4.0-(away|client|delays|retries|rolling|survival|worker-(broker|cluster|lease|silence|supply))$")

# Runs a command for the version of the loop below.
macro(on_newer name)
    set(condition "[ -e \"$0/made\" ]")
    if("${version}-${name}" MATCHES "${long_only}")
        string(APPEND condition " && [ \"$TASKWIRE_TEST_LONG\" = 1 ]")
    endif()
    add_test(NAME broker-${version}-${name}
        COMMAND sh -c "${condition} || exit 77; exec \"$@\"" ${root} ${ARGN})
    set_tests_properties(broker-${version}-${name} PROPERTIES
        FIXTURES_REQUIRED "broker-${version};certificates" SKIP_RETURN_CODE 77 TIMEOUT 600
        FAIL_REGULAR_EXPRESSION "test cases: +0 "
        ENVIRONMENT "TASKWIRE_BROKER_ROOT=${root};TASKWIRE_BROKER_DIR=${folder};\
TASKWIRE_BROKER_TLS=${certificates};TASKWIRE_CERTIFICATES_DIR=${certificates}")
endmacro()

set(versions 4.0 4.3)
set(suites trixie forky)
foreach(version debian IN ZIP_LISTS versions suites)
    set(root ${CMAKE_BINARY_DIR}/rabbitmq/${debian})
    set(folder ${CMAKE_BINARY_DIR}/broker-${version})
    add_test(NAME broker-${version}-root COMMAND ${tests}/support/rabbitmq_root.sh ${debian} ${root})
    set_tests_properties(broker-${version}-root PROPERTIES
        FIXTURES_SETUP root-${version} SKIP_RETURN_CODE 77 TIMEOUT 900)
    on_newer(start ${broker_sh} start ${folder})
    set_tests_properties(broker-${version}-start PROPERTIES
        FIXTURES_SETUP broker-${version} FIXTURES_REQUIRED "root-${version};certificates")
    on_newer(stop ${broker_sh} stop ${folder})
    set_tests_properties(broker-${version}-stop PROPERTIES
        FIXTURES_CLEANUP broker-${version} FIXTURES_REQUIRED "")

    foreach(suite IN ITEMS client consume handler login publish rpc topology)
        on_newer(${suite} $<TARGET_FILE:broker_test> --test-suite=${suite})
    endforeach()
    on_newer(producer-script /usr/bin/python3 ${tests}/tools/producer_script_test.py ${tools}
        ${broker_sh} ${folder})
    if(TARGET small_examples)
        on_newer(small-examples ${small_examples_test})
    endif()
    on_newer(producer /usr/bin/python3 ${tests}/tools/producer_broker_test.py
        $<TARGET_FILE:taskwire-producer> ${broker_sh})
    foreach(part IN ITEMS broker delay ending failed limits policies retry rights supply topology)
        on_newer(worker-${part} /usr/bin/python3 ${tests}/tools/worker_${part}_test.py ${tools}
            ${broker_sh} ${folder})
    endforeach()
    on_newer(worker-refusals /usr/bin/python3 ${tests}/tools/worker_faults_test.py ${tools}
        ${broker_sh} ${folder} ReadOnly NoWorkQueue)
    on_newer(stops /usr/bin/python3 ${tests}/chaos/stops.py $<TARGET_FILE:taskwire-worker>
        ${broker_sh} ${folder})
    set(with_url ${tests}/blocking/on_broker.sh url)
    on_newer(blocking ${with_url} $<TARGET_FILE:blocking_test> --test-suite=broker)
    if(TARGET taskwire_example_blocking_worker)
        on_newer(blocking-examples ${with_url} ${tests}/blocking/examples_test.py
            $<TARGET_FILE_DIR:taskwire_example_blocking_worker>)
        set_tests_properties(broker-${version}-blocking-examples PROPERTIES RESOURCE_LOCK task_queue)
    endif()
    # These have brokers of their own, of that version, too.
    on_newer(producer-refusals /usr/bin/python3 ${tests}/tools/producer_faults_test.py
        $<TARGET_FILE:taskwire-producer> ${broker_sh} -k too_large -k permissions)
    on_newer(retries /usr/bin/python3 ${tests}/chaos/retries.py ${tools} ${broker_sh})
    on_newer(rolling /usr/bin/python3 ${tests}/chaos/rolling.py
        $<TARGET_FILE:taskwire-producer>,$<TARGET_FILE:taskwire-worker> ${broker_sh})
    on_newer(away /usr/bin/python3 ${tests}/chaos/away_test.py $<TARGET_FILE:taskwire_away_answers>
        ${broker_sh})
    on_newer(delays /usr/bin/python3 ${tests}/chaos/delays.py ${tools} ${broker_sh})
    set_tests_properties(broker-${version}-delays PROPERTIES RUN_SERIAL TRUE)
    on_newer(worker-lease /usr/bin/python3 ${tests}/tools/worker_lease_test.py ${tools} ${broker_sh})
    on_newer(worker-cluster /usr/bin/python3 ${tests}/tools/worker_cluster_test.py ${tools}
        ${broker_sh})
    on_newer(worker-silence /usr/bin/python3 ${tests}/tools/worker_silence_test.py ${tools}
        ${broker_sh})
    on_newer(worker-outage /usr/bin/python3 ${tests}/tools/worker_outage_test.py ${tools} ${broker_sh}
        $<TARGET_FILE:taskwire_fault_proxy> BrokerCrash)
    on_newer(survival ${tests}/broker/survival_test.py ${tools} ${broker_sh})
endforeach()
