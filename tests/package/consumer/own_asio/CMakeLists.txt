# Programs with an Asio of their own. The target `own_asio` builds and runs them.
add_custom_target(own_asio)
foreach(part IN ITEMS blocking shared_context)
    add_library(${part} OBJECT ${part}.cpp)
    target_link_libraries(${part} PRIVATE taskwire::client)
endforeach()
foreach(part IN ITEMS test_broker shared_test_broker)
    add_library(${part} OBJECT ${part}.cpp)
    target_link_libraries(${part} PRIVATE taskwire::testing)
endforeach()

function(add_servers name asio) # PART...
    foreach(level IN ITEMS O0 O2)
        set(server ${name}_${level})
        add_library(${server} OBJECT server.cpp)
        target_compile_features(${server} PRIVATE cxx_std_17)
        target_compile_options(${server} PRIVATE -${level})
        target_include_directories(${server} SYSTEM PRIVATE ${asio})
        foreach(part IN LISTS ARGN)
            add_executable(${server}_${part})
            target_link_libraries(${server}_${part} PRIVATE ${server} ${part})
            add_custom_command(TARGET own_asio POST_BUILD COMMAND ${server}_${part})
        endforeach()
    endforeach()
endfunction()

add_servers(same ${TASKWIRE_ASIO_INCLUDE_DIR} blocking shared_context test_broker shared_test_broker)

# Hand-written build files for 0.3.0 have these flags, and take Asio's functions from the archive.
add_executable(separate server.cpp shared_context.cpp)
target_compile_definitions(separate PRIVATE ASIO_SEPARATE_COMPILATION ASIO_NO_DEPRECATED
    TASKWIRE_INSTALLED)
target_link_libraries(separate PRIVATE taskwire::client)
add_custom_command(TARGET own_asio POST_BUILD COMMAND separate)

# Without a real other version, a copy with another layout of its core classes stands in.
set(other "$ENV{TASKWIRE_NEWER_ASIO}")
if(NOT other)
    set(other ${CMAKE_CURRENT_BINARY_DIR}/other)
    file(COPY ${TASKWIRE_ASIO_INCLUDE_DIR}/asio DESTINATION ${other})
    foreach(class IN ITEMS scheduler thread_info_base)
        file(READ ${TASKWIRE_ASIO_INCLUDE_DIR}/asio/detail/${class}.hpp text)
        string(REPLACE "\nprivate:" "\nprivate: long added_[4] = {1, 1, 1, 1};" text "${text}")
        file(WRITE ${other}/asio/detail/${class}.hpp "${text}")
    endforeach()
endif()
add_servers(other ${other} blocking test_broker)
