# Usage: cmake -D NM=nm -D OBJCOPY=objcopy -P TaskwireHideAsio.cmake ARCHIVE
#
# Appends ".taskwire" to the names of Asio's symbols in an archive. A linker keeps one definition of
# each inline function, so it would otherwise mix ours with those of a program's own Asio, which can
# have another version or other macros. Running this again changes nothing.
#
# Undefined symbols are renamed too, so the testing archive finds Asio in the client's.
math(EXPR last "${CMAKE_ARGC} - 1")
set(archive "${CMAKE_ARGV${last}}")
execute_process(COMMAND ${NM} -P ${archive} OUTPUT_VARIABLE table COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "\n[^ \n]+" names "${table}")
list(TRANSFORM names STRIP)
list(FILTER names INCLUDE REGEX "^_Z.*asio|^(boost_)?asio_")
list(REMOVE_DUPLICATES names)

set(kept
    "taskwire"                         # our API, and templates of our types
    # The two copies must agree on these if they share an io_context:
    "^_ZT[IS]" "service_base.*2idE$"   # the identities of types and services
    "4top_E$" "tss_ptr.*6value_E$"     # what runs in this thread
    "categoryEvE8instance$"            # error categories
    "openssl_init_base8instanceEvE4init$")
foreach(pattern IN LISTS kept)
    list(FILTER names EXCLUDE REGEX "${pattern}")
endforeach()

list(TRANSFORM names REPLACE ".+" "\\0 \\0.taskwire\n")
file(WRITE ${archive}.names "" ${names})
execute_process(COMMAND ${OBJCOPY} --redefine-syms=${archive}.names ${archive}
    COMMAND_ERROR_IS_FATAL ANY)
file(REMOVE ${archive}.names)
