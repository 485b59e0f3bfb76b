# RabbitMQ's tutorials in lib/examples, and their page. Their queues and exchanges have fixed names,
# of which other suites use only task_queue.
if(NOT TARGET taskwire_tutorials)
    return()
endif()
taskwire_add_test(tutorials extra BROKER
    COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/tutorials_test.py
    PROGRAMS taskwire_tutorials
    PROPERTIES RESOURCE_LOCK task_queue)
