# One precompiled header for the targets that spend longest on reading Asio, the client and
# nlohmann-json. It hides a missing #include, so the extra tier builds without it.
file(CONFIGURE OUTPUT precompiled.cpp CONTENT "")
add_library(taskwire_precompiled OBJECT ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cpp)
target_link_libraries(taskwire_precompiled PRIVATE taskwire_client taskwire_build)
target_precompile_headers(taskwire_precompiled PRIVATE
    <taskwire/taskwire.hpp> <asio/steady_timer.hpp> <asio/ip/tcp.hpp> <nlohmann/json.hpp>
    <filesystem> <random>)

set(targets client_test broker_test blocking_test tools_options_test taskwire_tools_encoding)
foreach(folder IN ITEMS bench broker cli failed producer task_format topology worker)
    list(APPEND targets taskwire_tools_${folder} tools_${folder}_test)
endforeach()
foreach(target IN LISTS targets)
    target_precompile_headers(${target} REUSE_FROM taskwire_precompiled)
endforeach()
