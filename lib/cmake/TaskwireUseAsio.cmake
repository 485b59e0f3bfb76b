# Gives taskwire_client its Asio.
include(TaskwireAsio)
set(TASKWIRE_ASIO standalone CACHE STRING "The Asio to build on: standalone or boost")
set_property(CACHE TASKWIRE_ASIO PROPERTY STRINGS standalone boost)
taskwire_find_asio("${TASKWIRE_ASIO}" version)
if(NOT version OR version VERSION_LESS 1.22)
    message(FATAL_ERROR "taskwire::client needs ${TASKWIRE_ASIO} Asio 1.22 or newer, and found "
        "'${version}' in ${TASKWIRE_ASIO_INCLUDE_DIR}. Install it (Debian: libasio-dev, or for "
        "boost libboost1.81-dev), or set TASKWIRE_ASIO_INCLUDE_DIR.")
endif()
set(TASKWIRE_ASIO_VERSION ${version} PARENT_SCOPE)

# A program's other sources may use Asio without these definitions, so they must change no
# signature. clang finds asio::awaitable only when told that coroutines exist.
set(definitions ASIO_HAS_CO_AWAIT=1 ASIO_HAS_STD_COROUTINE=1 ASIO_DISABLE_STD_ALIGNED_ALLOC)
if(CMAKE_EXECUTABLE_FORMAT STREQUAL "ELF" AND CMAKE_NM AND CMAKE_OBJCOPY)
    set(hide_asio ${CMAKE_COMMAND} -D NM=${CMAKE_NM} -D OBJCOPY=${CMAKE_OBJCOPY} -D AR=${CMAKE_AR}
        -D PUBLIC_ASIO=$<TARGET_OBJECTS:taskwire_public_asio>
        -P ${CMAKE_CURRENT_LIST_DIR}/TaskwireHideAsio.cmake)
    set(own_definitions ASIO_SEPARATE_COMPILATION ASIO_NO_DEPRECATED)
    target_compile_options(taskwire_client PRIVATE -fno-lto) # objcopy needs machine code
else()
    set(hide_asio "")
    set(own_definitions "")
    list(APPEND definitions ASIO_SEPARATE_COMPILATION)
endif()
if(TASKWIRE_ASIO STREQUAL "standalone")
    list(PREPEND definitions ASIO_STANDALONE)
else()
    if(TASKWIRE_BUILD_TOOLS)
        message(FATAL_ERROR "The tools need standalone Asio: set TASKWIRE_BUILD_TOOLS=OFF")
    endif()
    list(TRANSFORM definitions PREPEND BOOST_)
    list(REMOVE_ITEM own_definitions ASIO_NO_DEPRECATED)
    list(TRANSFORM own_definitions PREPEND BOOST_)
    list(APPEND definitions TASKWIRE_BOOST_ASIO)
    # <asio/X> leads to <boost/asio/X>, so that one text serves both.
    set(bridge ${CMAKE_CURRENT_BINARY_DIR}/bundled)
    file(GLOB_RECURSE headers RELATIVE ${TASKWIRE_ASIO_INCLUDE_DIR}/boost
        ${TASKWIRE_ASIO_INCLUDE_DIR}/boost/asio/*.hpp)
    list(FILTER headers EXCLUDE REGEX "/detail/")
    foreach(header IN LISTS headers)
        file(CONFIGURE OUTPUT ${bridge}/${header} CONTENT "#include <boost/${header}>
namespace boost::asio {}
namespace asio = boost::asio;
")
    endforeach()
    target_include_directories(taskwire_client SYSTEM PUBLIC $<BUILD_INTERFACE:${bridge}>
        $<INSTALL_INTERFACE:$<INSTALL_PREFIX>/${CMAKE_INSTALL_INCLUDEDIR}/taskwire/bundled>)
    if(TASKWIRE_INSTALL)
        install(DIRECTORY ${bridge} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/taskwire COMPONENT dev)
    endif()
endif()
target_include_directories(taskwire_client SYSTEM PUBLIC
    $<BUILD_INTERFACE:${TASKWIRE_ASIO_INCLUDE_DIR}>)

if(WIN32)
    list(APPEND definitions _WIN32_WINNT=0x0A00) # Windows 10
    target_link_libraries(taskwire_client PUBLIC ws2_32 mswsock bcrypt)
endif()
target_compile_definitions(taskwire_client PUBLIC ${definitions} PRIVATE ${own_definitions})
set(TASKWIRE_PUBLIC_DEFINITIONS ${definitions} PARENT_SCOPE)

if(hide_asio)
    add_library(taskwire_public_asio OBJECT taskwire/detail/public_asio.cpp)
    set_target_properties(taskwire_public_asio PROPERTIES POSITION_INDEPENDENT_CODE ON UNITY_BUILD OFF)
    target_compile_definitions(taskwire_public_asio PRIVATE ${definitions} ${own_definitions})
    target_include_directories(taskwire_public_asio SYSTEM PRIVATE ${bridge} ${TASKWIRE_ASIO_INCLUDE_DIR})
    target_link_libraries(taskwire_public_asio PRIVATE OpenSSL::SSL taskwire_build)
    add_dependencies(taskwire_client taskwire_public_asio)
endif()

# Our own programs share the archive's Asio, which saves compile time. It is hidden when installed.
if(PROJECT_IS_TOP_LEVEL)
    target_compile_definitions(taskwire_client INTERFACE "$<BUILD_INTERFACE:${own_definitions}>")
elseif(hide_asio)
    add_custom_command(TARGET taskwire_client POST_BUILD VERBATIM
        COMMAND ${hide_asio} $<TARGET_FILE:taskwire_client>)
endif()
