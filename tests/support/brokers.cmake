# The RabbitMQ that tests share. A node left by an aborted run is stopped by the next start.
taskwire_add_test(broker-start default CERTIFICATES
    COMMAND ${broker_sh} start ${broker_dir}
    ENVIRONMENT TASKWIRE_BROKER_TLS=${certificates_dir}
    PROPERTIES FIXTURES_SETUP broker)
taskwire_add_test(broker-stop default
    COMMAND ${broker_sh} stop ${broker_dir}
    PROPERTIES FIXTURES_CLEANUP broker)
if(NOT TASKWIRE_EXTRA_TESTS AND NOT TASKWIRE_TEST_BROKER)
    return()
endif()

# The fixtures for the other RabbitMQ versions: each is installed once, and has a shared node. 4.0
# and 4.3 come from Debian's later suites, 3.13 and 4.2 from conda-forge.
set(support ${PROJECT_SOURCE_DIR}/tests/support)
set(install_3.13 ${support}/conda_package.sh rabbitmq-server=3.13)
set(install_4.0 ${support}/rabbitmq_root.sh trixie)
set(install_4.2 ${support}/conda_package.sh rabbitmq-server=4.2)
set(install_4.3 ${support}/rabbitmq_root.sh forky)

file(MAKE_DIRECTORY ${TASKWIRE_RABBITMQ_ROOTS})
foreach(version IN LISTS intermediate_versions newest_version)
    set(root ${TASKWIRE_RABBITMQ_ROOTS}/${version})
    add_test(NAME broker-install@${version} COMMAND flock ${root}.lock ${install_${version}} ${root})
    set_tests_properties(broker-install@${version} PROPERTIES FIXTURES_SETUP rabbitmq@${version}
        LABELS rabbitmq-${version} TIMEOUT 900 COST 1000)
    # A version that cannot be installed is skipped, but CI must not pass without the newest.
    if(NOT (version STREQUAL newest_version AND "$ENV{CI}" STREQUAL "true"))
        set_tests_properties(broker-install@${version} PROPERTIES SKIP_RETURN_CODE 77)
    endif()
    foreach(action IN ITEMS start stop)
        add_test(NAME broker-${action}@${version} COMMAND ${on_version_sh} ${version} always
            ${broker_sh} ${action} ${broker_dir}@${version})
        set_tests_properties(broker-${action}@${version} PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 600
            ENVIRONMENT "TASKWIRE_BROKER_ROOT=${root};TASKWIRE_BROKER_TLS=${certificates_dir}")
    endforeach()
    set_tests_properties(broker-start@${version} PROPERTIES FIXTURES_SETUP broker@${version}
        FIXTURES_REQUIRED "rabbitmq@${version};certificates")
    set_tests_properties(broker-stop@${version} PROPERTIES FIXTURES_CLEANUP broker@${version})
endforeach()
