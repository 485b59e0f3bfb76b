# Fails unless the file PAGE shows the whole file EXAMPLE.
file(READ ${PAGE} page)
file(READ ${EXAMPLE} example)
string(FIND "${page}" "```cpp\n${example}```" position)
if(position EQUAL -1)
    message(FATAL_ERROR "The example in ${PAGE} differs from ${EXAMPLE}")
endif()
