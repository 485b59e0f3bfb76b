# Gives taskwire_client its Asio, and lets other archives share it.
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
    set(hide_asio ON)
    set(own_definitions ASIO_SEPARATE_COMPILATION ASIO_NO_DEPRECATED)
else()
    set(hide_asio OFF)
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
target_compile_definitions(taskwire_client PUBLIC ${definitions})
set(TASKWIRE_PUBLIC_DEFINITIONS ${definitions} PARENT_SCOPE)

# Our own programs share the archive's Asio, which saves compile time. It is hidden when installed.
if(PROJECT_IS_TOP_LEVEL)
    target_compile_definitions(taskwire_client INTERFACE "$<BUILD_INTERFACE:${own_definitions}>")
endif()

# The command that hides Asio in an archive, whose path must follow it.
set(hide_asio_command ${CMAKE_COMMAND} -D NM=${CMAKE_NM} -D OBJCOPY=${CMAKE_OBJCOPY}
    -P ${CMAKE_CURRENT_LIST_DIR}/TaskwireHideAsio.cmake)

# Makes a library use the copy of Asio in the client's archive.
function(taskwire_use_private_asio library)
    if(NOT hide_asio)
        return()
    endif()
    target_compile_definitions(${library} PRIVATE ${own_definitions})
    target_compile_options(${library} PRIVATE -fno-lto) # objcopy needs machine code
    if(NOT PROJECT_IS_TOP_LEVEL)
        add_custom_command(TARGET ${library} POST_BUILD VERBATIM
            COMMAND ${hide_asio_command} $<TARGET_FILE:${library}>)
    endif()
endfunction()

# Call this after the library's install(TARGETS).
function(taskwire_hide_installed_asio library)
    if(NOT hide_asio)
        return()
    endif()
    install(CODE "set(hide_asio [[${hide_asio_command}]])
        set(archive [[${CMAKE_INSTALL_LIBDIR}/$<TARGET_FILE_NAME:${library}>]])"
        CODE [[cmake_path(ABSOLUTE_PATH archive BASE_DIRECTORY "${CMAKE_INSTALL_PREFIX}/")
        execute_process(COMMAND ${hide_asio} "$ENV{DESTDIR}${archive}" COMMAND_ERROR_IS_FATAL ANY)]]
        COMPONENT dev)
endfunction()

taskwire_use_private_asio(taskwire_client)
