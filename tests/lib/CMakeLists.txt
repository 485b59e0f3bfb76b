# The URI parser depends on std only, so its test builds it without the rest of the client.
add_executable(uri_test uri_test.cpp ${PROJECT_SOURCE_DIR}/lib/taskwire/uri.cpp)
target_include_directories(uri_test PRIVATE ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR}/proto)
target_link_libraries(uri_test PRIVATE taskwire_test_main)
taskwire_add_test(lib.uri fast COMMAND uri_test)

if(NOT TARGET taskwire_client)
    return()
endif()

# The client against a server that the test plays.
add_library(taskwire_scripted_server STATIC obedient.cpp server.cpp tls_identity.cpp)
target_link_libraries(taskwire_scripted_server PUBLIC taskwire_client taskwire_build)
target_include_directories(taskwire_scripted_server PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})

add_executable(client_test
    address_test.cpp
    channel_limit_test.cpp
    channel_test.cpp
    client_consumer_test.cpp
    client_publisher_test.cpp
    client_refusal_test.cpp
    client_test.cpp
    client_waiting_test.cpp
    connect_test.cpp
    consumer_cancel_test.cpp
    consumer_closing_test.cpp
    consumer_retry_test.cpp
    consumer_test.cpp
    login_test.cpp
    loss_test.cpp
    publisher_closing_test.cpp
    publisher_socket_test.cpp
    publisher_test.cpp
    tls_callback_test.cpp
    tls_certificate_test.cpp
    tls_test.cpp
    token_test.cpp
    turn_test.cpp
)
target_link_libraries(client_test PRIVATE taskwire_test_main taskwire_scripted_server)
if(WIN32)
    target_sources(client_test PRIVATE windows_store.cpp)
    set_source_files_properties(windows_store.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()
if(MINGW) # all together would overflow an object file
    set_target_properties(client_test PROPERTIES UNITY_BUILD_BATCH_SIZE 7)
endif()

foreach(suite IN ITEMS cancel channel client connect consumer login loss publisher refusal tls token
        turn)
    taskwire_add_test(lib.${suite} fast CERTIFICATES COMMAND client_test --test-suite=${suite})
endforeach()

add_executable(values_test consumer_ending_test.cpp ownership_test.cpp retry_plan_test.cpp
    standard_types_test.cpp values_test.cpp)
target_link_libraries(values_test PRIVATE taskwire_test_main taskwire_client)
target_compile_definitions(values_test PRIVATE PROJECT_VERSION="${PROJECT_VERSION}")
taskwire_add_test(lib.values fast THREADED COMMAND values_test)

if(TASKWIRE_LIBRARY_TESTS_ONLY)
    return()
endif()

set(include_folders ${PROJECT_SOURCE_DIR}/proto ${PROJECT_SOURCE_DIR}/lib)
file(GLOB_RECURSE library_headers ${PROJECT_SOURCE_DIR}/proto/*.hpp ${PROJECT_SOURCE_DIR}/lib/*.hpp)
add_custom_command(OUTPUT enum_names.cpp
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/enum_names.py enum_names.cpp ${include_folders}
    DEPENDS enum_names.py ${library_headers})
target_sources(values_test PRIVATE enum_names.cpp)

list(TRANSFORM include_folders PREPEND -I)
taskwire_add_test(lib.dangling-views extra COMMAND ${clang} -std=c++23 -fsyntax-only
    -Xclang -verify ${include_folders} ${CMAKE_CURRENT_SOURCE_DIR}/dangling_views.cpp)

taskwire_add_test(lib.compile-errors extra COMMAND ${python}
    ${CMAKE_CURRENT_SOURCE_DIR}/compile_errors_test.py ${CMAKE_CXX_COMPILER})

# Hostile servers. The test counts memory, so it replaces operator new.
add_executable(hostile_test
    hostile_breach_test.cpp
    hostile_closing_test.cpp
    hostile_flood_test.cpp
    hostile_handshake_test.cpp
    ../support/allocations.cpp
)
target_link_libraries(hostile_test PRIVATE taskwire_test_support taskwire_scripted_server)
foreach(suite IN ITEMS handshake breach flood)
    taskwire_add_test(lib.hostile-${suite} extra COMMAND hostile_test --test-suite=hostile-${suite})
endforeach()

# The public functions in any order, while the broker ends channels and connections. Some seeds are
# fixed, others fresh.
add_executable(any_order any_order/broker.cpp any_order/run.cpp any_order/user.cpp
    any_order/user_order.cpp ../simulation/main.cpp)
target_link_libraries(any_order PRIVATE taskwire_scripted_server)
target_include_directories(any_order PRIVATE ${PROJECT_SOURCE_DIR}/tests)
taskwire_add_test(lib.any-order-fixed extra COMMAND any_order --seeds 1 300)
taskwire_add_test(lib.any-order-fresh extra COMMAND any_order --fresh 100)
