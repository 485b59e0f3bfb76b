# What all three APIs promise. Each scenario is written once, and runs through each of them.
if(NOT TARGET taskwire_testing)
    return()
endif()

add_executable(contract_test batching_test.cpp closing_test.cpp delaying_test.cpp flushing_test.cpp
    healing_test.cpp in_place_test.cpp large_bodies_test.cpp observing_test.cpp ordering_test.cpp
    prefetching_test.cpp protecting_test.cpp rejecting_test.cpp retrying_test.cpp saving_test.cpp
    settling_test.cpp status_test.cpp stopping_test.cpp timeouts_test.cpp unread_test.cpp)
target_link_libraries(contract_test PRIVATE taskwire::testing taskwire_test_main)
foreach(api IN ITEMS asio blocking loop)
    set(cases --test-case=*<${api}>)
    taskwire_add_test(contract.${api} default BROKER EVERY_VERSION
        COMMAND ${with_url} $<TARGET_FILE:contract_test> --test-suite=contract ${cases}
        ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh})
endforeach()
taskwire_add_test(contract.in-process default THREADED COMMAND contract_test --test-suite=contract)
taskwire_add_test(contract.stall extra COMMAND contract_test --test-suite=stall)

add_executable(outages_test outages_test.cpp)
target_link_libraries(outages_test PRIVATE taskwire::client taskwire_test_main)
taskwire_add_test(contract.outages extra OWN_BROKER NEWEST_VERSION_FIRST
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../testing/on_own_broker.sh $<TARGET_FILE:outages_test>
    ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh} PROPERTIES TIMEOUT 900)

if(TASKWIRE_EXTRA_TESTS AND NOT TASKWIRE_LIBRARY_TESTS_ONLY)
    find_package(SQLite3 REQUIRED)
    add_executable(outbox ${PROJECT_SOURCE_DIR}/lib/examples/outbox.cpp)
    target_link_libraries(outbox PRIVATE taskwire::client taskwire_build SQLite3::SQLite3)
    taskwire_add_test(contract.outbox extra OWN_BROKER
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/outbox_test.py PROGRAMS outbox)
endif()

add_executable(hsm_test hsm_test.cpp)
target_link_libraries(hsm_test PRIVATE taskwire::client taskwire_test_main)
# Debian 12 has no PKCS #11 provider, only the engine, whose API OpenSSL 3 deprecates.
target_compile_definitions(hsm_test PRIVATE OPENSSL_SUPPRESS_DEPRECATED)
set_target_properties(hsm_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
taskwire_add_test(contract.hsm extra BROKER
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/with_softhsm.sh ${on_broker_sh} tls-url $<TARGET_FILE:hsm_test>
    ENVIRONMENT TASKWIRE_SCENARIO_BROKER_SH=${broker_sh}
    PROPERTIES RESOURCE_LOCK taskwire_client) # the user

# Random consumer lives. The timeout is for the long form.
add_executable(lives_test lives/driver.cpp lives/ledger.cpp lives/lives_test.cpp lives/plan.cpp
    lives/plan_printing.cpp lives/retry_promises.cpp lives/rules.cpp lives/saving_promises.cpp
    lives/surroundings.cpp lives/wiretap.cpp)
target_link_libraries(lives_test PRIVATE taskwire::client taskwire_test_main)
taskwire_add_test(contract.lives default BROKER EVERY_VERSION
    COMMAND ${with_url} $<TARGET_FILE:lives_test> --test-suite=lives PROPERTIES TIMEOUT 1800)
