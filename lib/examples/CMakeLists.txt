# The pairs of the tutorial, the example of the README, an importer, a forwarder and a sender of tasks.
foreach(name IN ITEMS new_task worker overview blocking_new_task blocking_worker blocking_importer
        forward submit_tasks)
    add_executable(taskwire_example_${name} ${name}.cpp)
    set_target_properties(taskwire_example_${name} PROPERTIES OUTPUT_NAME ${name})
    target_link_libraries(taskwire_example_${name} PRIVATE taskwire::client taskwire_build)
endforeach()

# Small programs, one for each topic. Each is built when it is asked for: taskwire_example_NAME.
foreach(name IN ITEMS back_pressure blocking_retries callbacks dead_letters dial_http dial_socks5
        dial_unix futures loop_daemon loop_hello loop_poll rpc service stream topics)
    add_executable(taskwire_example_${name} EXCLUDE_FROM_ALL ${name}.cpp)
    set_target_properties(taskwire_example_${name} PROPERTIES OUTPUT_NAME ${name})
    target_link_libraries(taskwire_example_${name} PRIVATE taskwire::client)
endforeach()

# The programs of docs/tutorials.md. The target taskwire_tutorials builds them all.
add_custom_target(taskwire_tutorials)
add_dependencies(taskwire_tutorials taskwire_example_blocking_new_task
    taskwire_example_blocking_worker)
foreach(name IN ITEMS send receive emit_log receive_logs emit_log_direct receive_logs_direct
        emit_log_topic receive_logs_topic rpc_server rpc_client publisher_confirms)
    add_executable(taskwire_example_${name} EXCLUDE_FROM_ALL tutorials/${name}.cpp)
    set_target_properties(taskwire_example_${name} PROPERTIES OUTPUT_NAME ${name})
    target_link_libraries(taskwire_example_${name} PRIVATE taskwire::client taskwire_build)
    add_dependencies(taskwire_tutorials taskwire_example_${name})
endforeach()
