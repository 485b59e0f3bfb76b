# Precompiled headers for every target of the examples and the tests. They hide a missing #include, so
# the group `release` builds without them.
file(CONFIGURE OUTPUT precompiled.cpp CONTENT "")

function(add_precompiled_header library) # HEADER...
    add_library(${library}_precompiled OBJECT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
    target_link_libraries(${library}_precompiled PRIVATE ${library} taskwire_build)
    target_precompile_headers(${library}_precompiled PRIVATE <algorithm> <deque> <filesystem>
        <fstream> <functional> <map> <memory> <random> <set> <sstream> <variant> ${ARGN})
endfunction()

# GCC instantiates the templates that a precompiled header uses again for each source, so these have
# only what most sources need.
add_precompiled_header(taskwire_proto <taskwire/proto/connection.hpp>)
add_precompiled_header(taskwire_client <taskwire/client.hpp> <asio/co_spawn.hpp>
    <asio/io_context.hpp> <asio/ip/tcp.hpp> <asio/steady_timer.hpp> <nlohmann/json.hpp>)

# These link the client, but include none of Asio.
set(without_asio tools_scheduler_test replay_records test_oracles_rabbitmq)

# Sets `result` to the targets that a target links, directly or not.
function(linked_targets result target)
    set(found ${target})
    set(pending ${target})
    while(pending)
        list(POP_FRONT pending each)
        get_property(libraries TARGET ${each} PROPERTY LINK_LIBRARIES)
        list(TRANSFORM libraries REPLACE "^taskwire::" taskwire_)
        foreach(library IN LISTS libraries)
            if(TARGET ${library} AND NOT library IN_LIST found)
                list(APPEND found ${library})
                list(APPEND pending ${library})
            endif()
        endforeach()
    endwhile()
    set(${result} ${found} PARENT_SCOPE)
endfunction()

function(use_precompiled_headers folder)
    get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
        linked_targets(linked ${target})
        if(taskwire_client IN_LIST linked AND NOT target IN_LIST without_asio)
            target_precompile_headers(${target} REUSE_FROM taskwire_client_precompiled)
        elseif(taskwire_proto IN_LIST linked)
            target_precompile_headers(${target} REUSE_FROM taskwire_proto_precompiled)
        endif()
    endforeach()
    get_property(subfolders DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
    foreach(subfolder IN LISTS subfolders)
        use_precompiled_headers(${subfolder})
    endforeach()
endfunction()

foreach(folder IN ITEMS lib/examples tests fuzz)
    use_precompiled_headers(${folder})
endforeach()
