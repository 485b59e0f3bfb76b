# The handler_machine against a model consumer. It needs the library for `delivery`.
add_executable(simulate_handlers ../main.cpp consumer.cpp program.cpp)
target_include_directories(simulate_handlers PRIVATE ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(simulate_handlers PRIVATE taskwire_client taskwire_build)
taskwire_add_test(simulation-handlers-short fast COMMAND simulate_handlers --seeds 1 300)
taskwire_add_test(simulation-handlers-fixed extra COMMAND simulate_handlers --seeds 1 5000)
taskwire_add_test(simulation-handlers-fresh extra COMMAND simulate_handlers --fresh 1000)
