# Recorded sessions of real clients, compared with tshark's print of them.
find_package(nlohmann_json REQUIRED)
add_executable(test_captures
    capture.cpp
    decode_test.cpp
    framing_test.cpp
    inventory_test.cpp
    replay_test.cpp
    retelling.cpp
    tshark_words.cpp
)
target_link_libraries(test_captures PRIVATE taskwire_test_support nlohmann_json::nlohmann_json)
target_compile_definitions(test_captures PRIVATE
    TASKWIRE_CAPTURES_DIR="${CMAKE_CURRENT_SOURCE_DIR}/../../data/captures")
# Replaying the sessions takes minutes with a sanitizer, so two processes share them.
set(first_half "a*,b*,c*")
taskwire_add_test(captures default COMMAND test_captures --subcase=${first_half})
taskwire_add_test(captures-rest default COMMAND test_captures --subcase-exclude=${first_half})
