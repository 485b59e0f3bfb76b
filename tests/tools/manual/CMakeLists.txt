# The manual is true: its examples run, and what is generated is what the tables of options say.
if(NOT TARGET taskwire-manual)
    return()
endif()
taskwire_add_test(manual.pages extra
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py PROGRAMS taskwire-manual)
taskwire_add_test(manual.recipes extra BROKER
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/recipes_test.py PROGRAMS taskwire-cli)
set(applications ${python} ${CMAKE_CURRENT_SOURCE_DIR}/applications_test.py)
taskwire_add_test(manual.applications extra BROKER
    COMMAND ${applications} Python PROGRAMS taskwire-cli)
taskwire_add_test(manual.applications-others extra GROUP release BROKER
    COMMAND ${applications} Others PROGRAMS taskwire-cli)
taskwire_add_test(manual.monitoring extra BROKER
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_test.py PROGRAMS taskwire-cli)
taskwire_add_test(manual.reference fast
    COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/reference_test.py)
