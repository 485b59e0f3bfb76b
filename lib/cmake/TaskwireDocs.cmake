# `cmake --build build/dev --target docs` writes the site into build/dev/html: the manual and the
# API reference. Only this target needs the tools that `tests/support/packages.sh docs` installs.
set(site_work ${PROJECT_BINARY_DIR}/site)
set(site_html ${PROJECT_BINARY_DIR}/html)
add_custom_target(docs VERBATIM
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${site_work} ${site_html}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${site_work}/pages
    COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1
        sphinx-build -q -W --keep-going -D release=${PROJECT_VERSION} -d ${site_work}/cache
        -c ${PROJECT_SOURCE_DIR}/lib/packaging/site ${site_work}/pages ${site_html})

# Only `cmake --install --component doc` installs it.
if(TASKWIRE_INSTALL)
    install(DIRECTORY ${site_html} DESTINATION ${CMAKE_INSTALL_DOCDIR}
        COMPONENT doc EXCLUDE_FROM_ALL)
endif()
