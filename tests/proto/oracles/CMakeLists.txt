# The codec against other projects' codecs, without a broker: random values, both ways.
add_library(taskwire_oracles STATIC canonical.cpp random_values.cpp)
target_link_libraries(taskwire_oracles PUBLIC taskwire_test_support)

add_executable(test_oracles_rabbitmq
    rabbitmq_judge.cpp rabbitmq_codec_test.cpp rabbitmq_content_test.cpp rabbitmq_quirks_test.cpp
    rabbitmq_uri_test.cpp)
target_link_libraries(test_oracles_rabbitmq PRIVATE taskwire_oracles taskwire_client)
target_compile_definitions(test_oracles_rabbitmq PRIVATE
    TASKWIRE_RABBITMQ_JUDGE="${CMAKE_CURRENT_SOURCE_DIR}/rabbitmq_judge.sh")
foreach(suite IN ITEMS codec content quirks uri)
    taskwire_add_test(oracles-rabbitmq-${suite} extra
        COMMAND test_oracles_rabbitmq --test-suite=${suite}
        PROPERTIES TIMEOUT 1800)
endforeach()

find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBRABBITMQ REQUIRED IMPORTED_TARGET librabbitmq)
add_executable(test_oracles_librabbitmq
    librabbitmq.cpp librabbitmq_test.cpp librabbitmq_quirks_test.cpp)
target_link_libraries(test_oracles_librabbitmq PRIVATE taskwire_oracles PkgConfig::LIBRABBITMQ)
foreach(suite IN ITEMS codec quirks)
    taskwire_add_test(oracles-librabbitmq-${suite} extra
        COMMAND test_oracles_librabbitmq --test-suite=${suite}
        PROPERTIES TIMEOUT 1800)
endforeach()
