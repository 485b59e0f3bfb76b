cmake_minimum_required(VERSION 4.4)
project(older_project LANGUAGES C CXX) # a C project needs CXX too
set(CMAKE_CXX_STANDARD 11)
if(NOT TARGET taskwire::client) # FetchContent provides it too
    find_package(taskwire REQUIRED)
endif()
find_package(Threads REQUIRED)

add_library(events STATIC events.cpp)
set_target_properties(events PROPERTIES CXX_STANDARD 23)
target_link_libraries(events PRIVATE taskwire::client)

add_executable(server server.cpp)
target_link_libraries(server PRIVATE events Threads::Threads)
add_executable(tool tool.c)
target_link_libraries(tool PRIVATE events)
