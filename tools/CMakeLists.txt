# The program `taskwire`. Of taskwire::client it uses only the public headers, the task format,
# and for HTTP the connector.
find_package(nlohmann_json REQUIRED)
find_package(OpenSSL REQUIRED)
find_path(TASKWIRE_CLI11_INCLUDE_DIR CLI/CLI.hpp REQUIRED
    DOC "Folder of CLI11's headers (Debian: libcli11-dev)")
find_path(TASKWIRE_HTTP_PARSER_INCLUDE_DIR http_parser.h DOC "Folder of http-parser's header")
find_library(TASKWIRE_HTTP_PARSER_LIBRARY NAMES libhttp_parser.a http_parser
    DOC "http-parser's library, preferably the static one")
if(NOT TASKWIRE_HTTP_PARSER_INCLUDE_DIR OR NOT TASKWIRE_HTTP_PARSER_LIBRARY)
    message(FATAL_ERROR "The program taskwire needs http-parser. Install it (Debian: "
        "libhttp-parser-dev), or build only the library with -DTASKWIRE_BUILD_TOOLS=OFF.")
endif()
add_library(taskwire_http_parser INTERFACE)
target_include_directories(taskwire_http_parser SYSTEM INTERFACE ${TASKWIRE_HTTP_PARSER_INCLUDE_DIR})
target_link_libraries(taskwire_http_parser INTERFACE ${TASKWIRE_HTTP_PARSER_LIBRARY})
find_path(TASKWIRE_UTFCPP_INCLUDE_DIR utf8cpp/utf8.h DOC "Folder that contains utfcpp's folder utf8cpp")
if(NOT TASKWIRE_UTFCPP_INCLUDE_DIR)
    message(FATAL_ERROR "The program taskwire needs utfcpp. Install it (Debian: libutfcpp-dev), "
        "or build only the library with -DTASKWIRE_BUILD_TOOLS=OFF.")
endif()

# The benchmarks measure the tools at -O2, and -O3 takes longer to compile.
string(REPLACE -O3 -O2 CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")

include(folders.cmake)

# All folders in two translation units of similar size. Most of the time to compile a folder goes into
# templates that the other folders instantiate too. `hot` has the code that runs for each task.
# `cold` parses options or waits for the broker, so it is optimised less. With the tests, the
# scheduler stays apart: one of them checks that its object does no I/O.
add_library(taskwire_tools_unity STATIC EXCLUDE_FROM_ALL ${all_sources})
set_target_properties(taskwire_tools_unity PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
foreach(source IN LISTS all_sources)
    if(TASKWIRE_BUILD_TESTS AND source MATCHES "^commands/worker/scheduler/")
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP scheduler)
    elseif(source MATCHES "^(common|main|commands/(bench|producer|worker))/"
            AND NOT source MATCHES "^(common/cli|commands/worker/options)/")
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP hot)
    else()
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP cold)
    endif()
endforeach()
set_source_files_properties(
    ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/taskwire_tools_unity.dir/Unity/unity_cold_cxx.cxx
    PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release,RelWithDebInfo>:-O1>)
target_include_directories(taskwire_tools_unity PUBLIC .)
target_include_directories(taskwire_tools_unity SYSTEM PRIVATE
    ${TASKWIRE_CLI11_INCLUDE_DIR} ${TASKWIRE_UTFCPP_INCLUDE_DIR})
target_compile_definitions(taskwire_tools_unity PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
target_link_libraries(taskwire_tools_unity PUBLIC
    taskwire::client taskwire_build taskwire_http_parser nlohmann_json::nlohmann_json)

# Programs link a folder as taskwire::tools_NAME, which in a unity build has all the others too.
foreach(name IN LISTS folder_names)
    if(CMAKE_UNITY_BUILD)
        add_library(taskwire::tools_${name} ALIAS taskwire_tools_unity)
    else()
        add_library(taskwire::tools_${name} ALIAS taskwire_tools_${name})
    endif()
    list(APPEND archives $<TARGET_FILE:taskwire::tools_${name}>)
endforeach()

add_executable(taskwire-cli main/main.cpp)
set_target_properties(taskwire-cli PROPERTIES OUTPUT_NAME taskwire)
target_link_libraries(taskwire-cli PRIVATE taskwire::tools_main)

# A script may start a tool for each task, and loading the shared C++ runtime takes a fifth of such
# a run, so the runtime is linked statically. OpenSSL stays shared, for its security updates.
include(CheckLinkerFlag)
set(own_runtime -static-libstdc++ -static-libgcc LINKER:--as-needed,--gc-sections)
check_linker_flag(CXX "${own_runtime}" TASKWIRE_STATIC_RUNTIME)
if(TASKWIRE_STATIC_RUNTIME AND NOT TASKWIRE_SANITIZE)
    target_link_options(taskwire-cli PRIVATE ${own_runtime})
endif()

# Generates the manual pages and completions. They are committed, so a cross build need not run it.
if(TASKWIRE_BUILD_TESTS)
    add_executable(taskwire-manual packaging/generator/completions.cpp
        packaging/generator/main.cpp packaging/generator/man_page.cpp)
    target_link_libraries(taskwire-manual PRIVATE taskwire::tools_main)
    add_custom_target(manual COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/packaging/generator/write.sh
        $<TARGET_FILE:taskwire-manual> ${CMAKE_CURRENT_SOURCE_DIR})
endif()

include(packaging/install.cmake)
