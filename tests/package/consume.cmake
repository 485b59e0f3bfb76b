# Installs (or refers to) taskwire, configures and builds the project in consumer/, and runs it.
function(run)
    execute_process(COMMAND ${ARGV} COMMAND_ERROR_IS_FATAL ANY)
endfunction()

file(REMOVE_RECURSE ${WORK})
set(options -S ${CMAKE_CURRENT_LIST_DIR}/consumer -B ${WORK}/build -G ${GENERATOR}
    -D CMAKE_CXX_COMPILER=${COMPILER}
    -D OWN_ASIO=ON
    -D OLDER_PROJECT=${SOURCE}/lib/examples/older_project
    -D CMAKE_DISABLE_FIND_PACKAGE_Python3=ON
    -D CMAKE_DISABLE_FIND_PACKAGE_pugixml=ON)
if(SANITIZE)
    list(APPEND options -D CMAKE_CXX_FLAGS=-fsanitize=${SANITIZE})
endif()
if(WAY STREQUAL "installed")
    run(${CMAKE_COMMAND} --install ${BUILD} --prefix ${WORK}/prefix --component dev)
    list(APPEND options -D CMAKE_PREFIX_PATH=${WORK}/prefix)
else()
    file(COPY ${SOURCE}/CMakeLists.txt ${SOURCE}/proto ${SOURCE}/lib DESTINATION ${WORK}/origin)
    set(git git -C ${WORK}/origin -c user.name=test -c user.email=test@taskwire.example)
    run(${git} init -q -b main)
    run(${git} add .)
    run(${git} commit -q --no-gpg-sign -m library)
    list(APPEND options -D TASKWIRE_GIT_URL=file://${WORK}/origin
        -D EXAMPLE=${WORK}/origin/lib/examples/submit_tasks.cpp)
endif()
run(${CMAKE_COMMAND} ${options})
# One core: other tests run at the same time, and some depend on the clock.
run(${CMAKE_COMMAND} --build ${WORK}/build --parallel 1 --target consumer)

execute_process(COMMAND ${WORK}/build/consumer OUTPUT_VARIABLE said COMMAND_ERROR_IS_FATAL ANY)
if(NOT said STREQUAL "Connection refused: cannot connect to 127.0.0.1:1\n")
    message(FATAL_ERROR "the consumer said: ${said}")
endif()
execute_process(COMMAND nm ${WORK}/build/consumer OUTPUT_VARIABLE symbols COMMAND_ERROR_IS_FATAL ANY)
if(symbols MATCHES "work_queue_core|reply_queues")
    message(FATAL_ERROR "a program without a work queue links its code")
endif()
run(${CMAKE_COMMAND} --build ${WORK}/build --parallel 1 --target unit_test)
run(${WORK}/build/unit_test)
run(${CMAKE_COMMAND} --build ${WORK}/build --parallel 1 --target server tool)
run(${CMAKE_CURRENT_LIST_DIR}/older_project_test.py ${WORK}/build/older_project)
if(NOT SANITIZE) # see lib/docs/platforms.md
    run(${CMAKE_COMMAND} --build ${WORK}/build --parallel 1 --target own_asio)
endif()
if(WAY STREQUAL "installed")
    include(${CMAKE_CURRENT_LIST_DIR}/other_asio.cmake)
elseif(TASKWIRE)
    run(${CMAKE_COMMAND} --build ${WORK}/build --parallel 1 --target example)
    run(${CMAKE_CURRENT_LIST_DIR}/example.sh ${WORK}/build/example ${TASKWIRE})
endif()
if(EXISTS ${WORK}/prefix/bin)
    message(FATAL_ERROR "the development component installs programs")
endif()
file(REMOVE_RECURSE ${WORK})
