# Other projects' clients and our tools, through a real broker.
if(TARGET taskwire-cli)
    taskwire_add_test(interop-pika-amqp-tools default BROKER
        COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/interop_test.py PROGRAMS taskwire-cli)
endif()
