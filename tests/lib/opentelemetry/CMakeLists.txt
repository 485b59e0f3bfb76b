# The example of an observer, with OpenTelemetry's SDK from conda-forge, which has no sanitizers.
if(TASKWIRE_SANITIZE OR NOT TARGET taskwire_client)
    return()
endif()
set(definitions $<TARGET_PROPERTY:taskwire_client,INTERFACE_COMPILE_DEFINITIONS>)
set(folders $<TARGET_PROPERTY:taskwire_client,INTERFACE_INCLUDE_DIRECTORIES>)
taskwire_add_test(lib.opentelemetry extra BROKER GROUP core
    COMMAND ${with_url} ${python} ${CMAKE_CURRENT_SOURCE_DIR}/example_test.py
        ${CMAKE_BINARY_DIR}/opentelemetry ${CMAKE_CXX_COMPILER}
        -D$<JOIN:${definitions},$<SEMICOLON>-D> -I$<JOIN:${folders},$<SEMICOLON>-I>
        $<TARGET_FILE:taskwire_client> $<TARGET_FILE:taskwire_proto>
    PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 1200)
