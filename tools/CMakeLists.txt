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

# By default only fmt's headers are used, because the name of its library changes with each release
# of a distribution.
option(TASKWIRE_SHARED_FMT "Link fmt's library, which shortens the build" OFF)
add_library(taskwire_fmt INTERFACE)
if(TASKWIRE_SHARED_FMT)
    find_package(fmt REQUIRED)
    target_link_libraries(taskwire_fmt INTERFACE fmt::fmt)
else()
    find_path(TASKWIRE_FMT_INCLUDE_DIR fmt/format.h REQUIRED
        DOC "Folder of fmt's headers (Debian: libfmt-dev)")
    target_include_directories(taskwire_fmt SYSTEM INTERFACE ${TASKWIRE_FMT_INCLUDE_DIR})
    target_compile_definitions(taskwire_fmt INTERFACE FMT_HEADER_ONLY)
endif()

# The benchmarks measure the tools at -O2, and -O3 takes longer to compile.
string(REPLACE -O3 -O2 CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
# GCC 12 inlines only one half of the pair with which Asio allocates coroutine frames.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)

# A folder as a library, taskwire_tools_<folder>. Only targets that link it find its headers as
# <folder/...>, so the compiler enforces that dependencies run one way. A symbolic link to the
# folder hides its neighbours.
function(taskwire_add_room folder)
    cmake_parse_arguments(PARSE_ARGV 1 room "" "" "SOURCES;USES")
    list(TRANSFORM room_SOURCES PREPEND ${folder}/)
    set(sight ${CMAKE_CURRENT_BINARY_DIR}/rooms/${folder})
    file(MAKE_DIRECTORY ${sight})
    file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/${folder} ${sight}/${folder} SYMBOLIC)
    add_library(taskwire_tools_${folder} STATIC EXCLUDE_FROM_ALL ${room_SOURCES})
    target_include_directories(taskwire_tools_${folder} PUBLIC ${sight})
    target_link_libraries(taskwire_tools_${folder} PUBLIC taskwire_build ${room_USES})
    set(archives ${archives} $<TARGET_FILE:taskwire_tools_${folder}> PARENT_SCOPE)
    set(all_sources ${all_sources} ${room_SOURCES} PARENT_SCOPE)
endfunction()

# The tools' common libraries, each after those that it uses.
taskwire_add_room(units
    SOURCES duration.cpp number.cpp size.cpp time_point.cpp time_zone.cpp
    USES taskwire_fmt)
taskwire_add_room(encoding
    SOURCES base64.cpp json_text.cpp table_json.cpp text.cpp text_decoder.cpp
    USES taskwire::client taskwire_fmt nlohmann_json::nlohmann_json OpenSSL::Crypto)
taskwire_add_room(task_format
    SOURCES message_copy.cpp roll_call.cpp task_copy.cpp task_line.cpp task_parser.cpp
        task_selection.cpp trace_context.cpp
    USES taskwire_tools_encoding)
taskwire_add_room(scheduler
    SOURCES access.cpp ack_queue.cpp cancellation.cpp child_supervisor.cpp consumer_set.cpp
        deliveries.cpp dispatch.cpp
        end_status.cpp endings.cpp finished_tasks.cpp idle_watch.cpp interruptions.cpp
        lease_course.cpp lease_state.cpp leases.cpp lifecycle.cpp long_tasks.cpp
        lost_deliveries.cpp outbox.cpp poller.cpp poller_probes.cpp queue_selector.cpp
        recognition.cpp results.cpp retry_policy.cpp scheduler.cpp task.cpp task_history.cpp
        permit_pool.cpp
    USES taskwire_tools_task_format)
taskwire_add_room(io
    SOURCES descriptor.cpp end_signals.cpp output.cpp
    USES taskwire::client taskwire_fmt)
taskwire_add_room(process
    SOURCES answer_scanner.cpp body_file.cpp child.cpp child_ending.cpp command.cpp descendants.cpp
        environment.cpp guard.cpp input_file.cpp input_pipe.cpp interpreter.cpp launch.cpp
        line_merger.cpp output_pipe.cpp session.cpp session_probe.cpp spawn.cpp temporary_folder.cpp
        unheard_output.cpp
    USES taskwire_tools_io)
taskwire_add_room(health
    SOURCES address.cpp metrics.cpp queue_health.cpp server.cpp service_manager.cpp
    USES taskwire_tools_scheduler taskwire_tools_io taskwire_tools_units)
taskwire_add_room(console
    SOURCES duration_histogram.cpp full_screen.cpp log_histogram.cpp progress.cpp rate_meter.cpp
        redrawn_line.cpp repeat_filter.cpp reporter.cpp status_ticker.cpp stderr_buffer.cpp
        summary.cpp terminal.cpp text_table.cpp
    USES taskwire_tools_io taskwire_tools_units)
taskwire_add_room(cli
    SOURCES command_line.cpp config_file.cpp console.cpp foreign_options.cpp help.cpp hide_urls.cpp
        log_record.cpp mistakes.cpp nearest_name.cpp option.cpp option_sources.cpp option_value.cpp
        program.cpp selection_options.cpp shared_options.cpp shell_word.cpp text_file.cpp
    USES taskwire_tools_console taskwire_tools_task_format)
target_include_directories(taskwire_tools_cli SYSTEM PRIVATE ${TASKWIRE_CLI11_INCLUDE_DIR})
target_compile_definitions(taskwire_tools_cli PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
taskwire_add_room(input
    SOURCES csv_header.cpp csv_layout.cpp csv_reader.cpp csv_sample.cpp csv_scanner.cpp
        format_hints.cpp input_reader.cpp
        json_object.cpp json_path.cpp json_record_reader.cpp json_task.cpp original_values.cpp
        records.cpp task_times.cpp
    USES taskwire_tools_cli)
taskwire_add_room(broker
    SOURCES advice.cpp broker_version.cpp connection_pool.cpp connection_watch.cpp
        control_channel.cpp credential_store.cpp errors.cpp file_name.cpp
        high_priority_rungs.cpp pause_marker.cpp policy.cpp queue_traits.cpp queues.cpp
        retry_delays.cpp related_queues.cpp side_by_side.cpp side_channel.cpp work_queue_name.cpp
    USES taskwire_tools_cli taskwire_tools_task_format)
taskwire_add_room(management
    SOURCES api.cpp api_url.cpp http_request.cpp policies.cpp
    USES taskwire_tools_broker taskwire_http_parser)
taskwire_add_room(browse
    SOURCES copies.cpp queue_pass.cpp queue_reader.cpp returner.cpp run_marks.cpp
    USES taskwire_tools_broker)
taskwire_add_room(status
    SOURCES completion.cpp hidden_tasks.cpp refusal_cache.cpp roll_call_locator.cpp roll_caller.cpp
        status_reader.cpp status_reader_counts.cpp status_text.cpp top_view.cpp trend.cpp
        vhost_listing.cpp
    USES taskwire_tools_management)

# The subcommands. None sees another.
taskwire_add_room(producer
    SOURCES delimiter.cpp doubtful_tasks.cpp dry_run.cpp help_text.cpp input_loop.cpp
        input_options.cpp kept_input.cpp kept_parts.cpp loss_detector.cpp options.cpp producer.cpp
        producer_tasks.cpp publish_target.cpp record_count.cpp rejects_file.cpp reply_consumer.cpp
        result_collector.cpp results.cpp run.cpp run_report.cpp silence_watch.cpp spool.cpp
        task_ledger.cpp
    USES taskwire_tools_status taskwire_tools_input taskwire_tools_process
        nlohmann_json::nlohmann_json)
taskwire_add_room(worker
    SOURCES connections.cpp driver.cpp driver_actions.cpp run.cpp stop_watchdog.cpp task.cpp
        worker.cpp worker_events.cpp
        intake/ack_receipts.cpp intake/ack_sender.cpp intake/fetcher.cpp intake/in_flight.cpp
        intake/cancellations.cpp intake/queue_consumer.cpp intake/queue_setup.cpp
        options/child_options.cpp options/command_check.cpp options/help_text.cpp
        options/option_table.cpp options/options.cpp options/result_options.cpp
        options/scheduling_options.cpp
        publish/copy_publisher.cpp publish/failing_replies.cpp publish/lease_client.cpp
        publish/result_publisher.cpp
        report/event_json.cpp report/event_text.cpp report/monitor.cpp report/statistics.cpp
        report/stderr_log.cpp
        runners/body_writer.cpp runners/child_protocol.cpp runners/child_slot.cpp
        runners/command_output.cpp runners/command_run.cpp runners/metadata.cpp
        runners/output_capture.cpp runners/output_shape.cpp runners/process_runner.cpp
        runners/run_label.cpp runners/stay_open_runner.cpp runners/substitution.cpp
        runners/task_environment.cpp runners/task_fields.cpp runners/task_output.cpp
        runners/verdict.cpp
        services/dead_node_check.cpp services/empty_check.cpp services/pause_watch.cpp
        services/queue_counter.cpp services/queue_sampler.cpp services/queue_supervisor.cpp
        services/retry_monitor.cpp services/roll_call_probe.cpp services/roll_call_responder.cpp
        services/permit_client.cpp services/roll_calls.cpp services/shared_limit.cpp
    USES taskwire_tools_status taskwire_tools_scheduler taskwire_tools_health taskwire_tools_input
        taskwire_tools_process nlohmann_json::nlohmann_json)
taskwire_add_room(schedule
    SOURCES cron_expression.cpp crontab.cpp driver.cpp entry_history.cpp history.cpp options.cpp
        planner.cpp recurrence.cpp run.cpp run_log.cpp status.cpp turn.cpp zone.cpp
    USES taskwire_tools_broker taskwire_tools_health taskwire_tools_input)
taskwire_add_room(check
    SOURCES help_text.cpp run.cpp
    USES taskwire_tools_cli taskwire_tools_health)
taskwire_add_room(failed
    SOURCES copies.cpp error_summary.cpp failed_task.cpp help_text.cpp inspection.cpp listing.cpp
        options.cpp result.cpp run.cpp selection.cpp
    USES taskwire_tools_browse)
taskwire_add_room(admin
    SOURCES cancel.cpp cancel_call.cpp cancel_options.cpp delete.cpp idle_check.cpp move.cpp
        move_options.cpp move_target.cpp pause.cpp peek.cpp purge.cpp session.cpp state_queues.cpp
        status.cpp top.cpp wait.cpp work_queue_pass.cpp
    USES taskwire_tools_browse taskwire_tools_status)
taskwire_add_room(topology
    SOURCES audit.cpp definitions.cpp help_text.cpp options.cpp policy_audit.cpp
        policy_rules.cpp run.cpp
    USES taskwire_tools_browse taskwire_tools_status)
taskwire_add_room(bench
    SOURCES bench.cpp bench_ends.cpp consumer_lane.cpp help_text.cpp load.cpp options.cpp
        producer_lane.cpp report.cpp run.cpp stamp.cpp verifier.cpp
    USES taskwire_tools_broker taskwire_tools_process nlohmann_json::nlohmann_json)
taskwire_add_room(program
    SOURCES overview.cpp subcommands.cpp
    USES taskwire_tools_producer taskwire_tools_worker taskwire_tools_failed taskwire_tools_topology
        taskwire_tools_admin taskwire_tools_check taskwire_tools_bench taskwire_tools_schedule)

# All folders in three translation units of similar size. Most of the time to compile a folder goes
# into templates that the other folders instantiate too.
add_library(taskwire_tools_unity STATIC EXCLUDE_FROM_ALL ${all_sources})
set_target_properties(taskwire_tools_unity PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
foreach(source IN LISTS all_sources)
    if(source MATCHES "^(worker|scheduler|health|process|io)/")
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP worker)
    elseif(source MATCHES "^(admin|browse|failed|management|schedule|status|topology)/")
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP operations)
    else()
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP rest)
    endif()
endforeach()
target_include_directories(taskwire_tools_unity PUBLIC .)
target_include_directories(taskwire_tools_unity SYSTEM PRIVATE ${TASKWIRE_CLI11_INCLUDE_DIR})
target_compile_definitions(taskwire_tools_unity PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
target_link_libraries(taskwire_tools_unity PUBLIC
    taskwire::client taskwire_build taskwire_fmt taskwire_http_parser nlohmann_json::nlohmann_json)

# Under these names the program runs one subcommand.
set(link_names taskwire-producer taskwire-worker taskwire-bench)
function(taskwire_add_links program)
    foreach(name IN LISTS link_names)
        add_custom_command(TARGET ${program} POST_BUILD COMMAND ${CMAKE_COMMAND} -E create_symlink
            taskwire $<TARGET_FILE_DIR:${program}>/${name})
    endforeach()
endfunction()

add_executable(taskwire-cli program/main.cpp)
set_target_properties(taskwire-cli PROPERTIES OUTPUT_NAME taskwire)
if(CMAKE_UNITY_BUILD AND NOT TASKWIRE_BUILD_TESTS) # the tests need each folder's library anyway
    target_link_libraries(taskwire-cli PRIVATE taskwire_tools_unity)
    set(archives $<TARGET_FILE:taskwire_tools_unity>)
else()
    target_link_libraries(taskwire-cli PRIVATE taskwire_tools_program)
endif()
taskwire_add_links(taskwire-cli)
foreach(name IN LISTS link_names)
    add_custom_target(${name} DEPENDS taskwire-cli)
endforeach()

# A script may start a tool for each task, and to load the C++ runtime takes a fifth of such a
# run. OpenSSL stays shared, for its security updates.
include(CheckLinkerFlag)
set(own_runtime -static-libstdc++ -static-libgcc LINKER:--as-needed,--gc-sections)
check_linker_flag(CXX "${own_runtime}" TASKWIRE_STATIC_RUNTIME)
if(TASKWIRE_STATIC_RUNTIME AND NOT TASKWIRE_SANITIZE)
    target_link_options(taskwire-cli PRIVATE ${own_runtime})
endif()

# The program of quickstart.sh. The tests build it too, to find names that collide in a unity build.
add_executable(taskwire-quickstart EXCLUDE_FROM_ALL program/main.cpp)
set_target_properties(taskwire-quickstart PROPERTIES OUTPUT_NAME taskwire
    RUNTIME_OUTPUT_DIRECTORY quickstart)
target_link_libraries(taskwire-quickstart PRIVATE taskwire_tools_unity)

# The manual pages and completions in share/ are committed, so that a cross build need not run this.
if(TASKWIRE_BUILD_TESTS)
    add_executable(taskwire-manual manual/completions.cpp manual/main.cpp manual/man_page.cpp)
    target_link_libraries(taskwire-manual PRIVATE taskwire_tools_program)
    add_custom_target(manual COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/manual/write.sh
        $<TARGET_FILE:taskwire-manual> ${CMAKE_CURRENT_SOURCE_DIR})
endif()

include(packaging/install.cmake)
