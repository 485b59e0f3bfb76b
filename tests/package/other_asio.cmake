# A part of consume.cmake: the installed archive is refused with an Asio of another version.
function(refused words)
    execute_process(COMMAND ${ARGN} RESULT_VARIABLE status OUTPUT_VARIABLE said ERROR_VARIABLE said)
    string(REGEX REPLACE "[ \n]+" " " said "${said}")
    if(status EQUAL 0 OR NOT said MATCHES "${words}")
        message(FATAL_ERROR "not refused with '${words}': ${said}")
    endif()
endfunction()

file(WRITE ${WORK}/other/asio/version.hpp "#define ASIO_VERSION 109903\n")
file(WRITE ${WORK}/other/main.cpp "#include <taskwire/asio.hpp>\nint main() {}\n")
refused("built with standalone Asio 1[.0-9]+, and found '1.99.3'"
    ${CMAKE_COMMAND} ${WORK}/build -D TASKWIRE_ASIO_INCLUDE_DIR=${WORK}/other)

file(GLOB_RECURSE package ${WORK}/prefix/taskwire.pc)
execute_process(COMMAND pkg-config --cflags --libs ${package} OUTPUT_VARIABLE flags
    COMMAND_ERROR_IS_FATAL ANY)
separate_arguments(flags UNIX_COMMAND "${flags}")
refused("needs_an_archive_built_with.*standalone_asio<109903>"
    ${COMPILER} -std=c++23 -I ${WORK}/other ${WORK}/other/main.cpp -o ${WORK}/other/main ${flags}
    -ffunction-sections -fdata-sections -Wl,--gc-sections)
