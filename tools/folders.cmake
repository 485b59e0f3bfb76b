# The folders of the program as libraries, and which may use which.

# Adds the library taskwire_tools_NAME, where NAME is the last part of the path. Its include
# directory holds only a symbolic link to the folder, so a target that does not link the library
# does not find its headers.
function(taskwire_add_folder path)
    cmake_parse_arguments(PARSE_ARGV 1 folder "" "" "SOURCES;USES")
    list(TRANSFORM folder_SOURCES PREPEND ${path}/)
    cmake_path(GET path FILENAME name)
    cmake_path(GET path PARENT_PATH parent)
    set(include_dir ${CMAKE_CURRENT_BINARY_DIR}/include/${name})
    file(MAKE_DIRECTORY ${include_dir}/${parent})
    file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/${path} ${include_dir}/${path} SYMBOLIC)
    add_library(taskwire_tools_${name} STATIC EXCLUDE_FROM_ALL ${folder_SOURCES})
    target_include_directories(taskwire_tools_${name} PUBLIC ${include_dir})
    target_link_libraries(taskwire_tools_${name} PUBLIC taskwire_build ${folder_USES})
    set(folder_names ${folder_names} ${name} PARENT_SCOPE)
    set(all_sources ${all_sources} ${folder_SOURCES} PARENT_SCOPE)
endfunction()

# Each folder comes after those that it uses.
taskwire_add_folder(common/units
    SOURCES duration.cpp number.cpp size.cpp time_point.cpp time_zone.cpp)
taskwire_add_folder(common/encoding
    SOURCES base64.cpp json_text.cpp table_json.cpp text.cpp text_decoder.cpp
    USES taskwire::client nlohmann_json::nlohmann_json OpenSSL::Crypto)
target_include_directories(taskwire_tools_encoding SYSTEM PRIVATE ${TASKWIRE_UTFCPP_INCLUDE_DIR})
taskwire_add_folder(common/task_format
    SOURCES retry_delays.cpp roll_call.cpp task_line.cpp task_parser.cpp task_selection.cpp
        trace_context.cpp
    USES taskwire_tools_encoding)
taskwire_add_folder(common/io
    SOURCES descriptor.cpp end_signals.cpp output.cpp
    USES taskwire::client)
taskwire_add_folder(common/console
    SOURCES duration_histogram.cpp full_screen.cpp journal.cpp log_histogram.cpp password_mask.cpp
        progress.cpp rate_meter.cpp redrawn_line.cpp repeat_filter.cpp reporter.cpp
        status_ticker.cpp stderr_buffer.cpp summary.cpp terminal.cpp text_table.cpp
    USES taskwire_tools_encoding taskwire_tools_io taskwire_tools_units)
taskwire_add_folder(common/process
    SOURCES answer_scanner.cpp body_file.cpp child.cpp child_ending.cpp command.cpp descendants.cpp
        environment.cpp error_line.cpp file_limit.cpp guard.cpp input_file.cpp input_pipe.cpp
        interpreter.cpp job_control.cpp launch.cpp line_merger.cpp output_pipe.cpp session.cpp
        session_probe.cpp shell.cpp spawn.cpp temporary_folder.cpp unheard_output.cpp
    USES taskwire_tools_console)
taskwire_add_folder(common/health
    SOURCES address.cpp server.cpp service_manager.cpp
    USES taskwire_tools_io taskwire_tools_units)
taskwire_add_folder(common/cli
    SOURCES command_line.cpp config_file.cpp console.cpp foreign_options.cpp help.cpp hide_urls.cpp
        log_record.cpp mistakes.cpp nearest_name.cpp option.cpp option_sources.cpp option_value.cpp
        program.cpp selection_options.cpp shared_options.cpp shell_word.cpp suggested_command.cpp
        text_file.cpp
    USES taskwire_tools_console taskwire_tools_task_format)
target_include_directories(taskwire_tools_cli SYSTEM PRIVATE ${TASKWIRE_CLI11_INCLUDE_DIR})
target_compile_definitions(taskwire_tools_cli PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}")
taskwire_add_folder(common/input
    SOURCES csv_header.cpp csv_layout.cpp csv_reader.cpp csv_sample.cpp csv_scanner.cpp
        format_hints.cpp input_reader.cpp json_object.cpp json_path.cpp json_record_reader.cpp
        json_task.cpp original_values.cpp records.cpp task_times.cpp
    USES taskwire_tools_cli)

taskwire_add_folder(queues/broker
    SOURCES advice.cpp broker_facts.cpp connection_pool.cpp connection_watch.cpp
        control_channel.cpp credential_store.cpp errors.cpp file_name.cpp high_priority_retries.cpp
        parallel_requests.cpp pause_marker.cpp policy.cpp queue_traits.cpp queues.cpp
        related_queues.cpp retry_delays.cpp side_channel.cpp work_queue_name.cpp
    USES taskwire_tools_cli)
taskwire_add_folder(queues/management
    SOURCES api.cpp api_url.cpp http_request.cpp policies.cpp
    USES taskwire_tools_broker taskwire_http_parser)
taskwire_add_folder(queues/browse
    SOURCES copies.cpp dead_letters.cpp overtaking.cpp queue_pass.cpp queue_reader.cpp
        queue_reader_trial.cpp requeue_rule.cpp returner.cpp run_marks.cpp
    USES taskwire_tools_broker)
taskwire_add_folder(queues/stats
    SOURCES completion.cpp held_back_counter.cpp hidden_tasks.cpp refusal_cache.cpp
        roll_call_locator.cpp roll_caller.cpp status_reader.cpp status_reader_counts.cpp
        status_text.cpp vhost_listing.cpp
    USES taskwire_tools_management)
taskwire_add_folder(queues/admin
    SOURCES idle_check.cpp move_target.cpp peeker.cpp session.cpp transfer.cpp waiting_retries.cpp
        work_queue_pass.cpp
    USES taskwire_tools_browse taskwire_tools_stats)

# No subcommand sees another.
taskwire_add_folder(commands/bench
    SOURCES bench.cpp bench_ends.cpp consumer_lane.cpp help_text.cpp load.cpp options.cpp
        producer_lane.cpp report.cpp run.cpp stamp.cpp verifier.cpp
    USES taskwire_tools_broker taskwire_tools_process nlohmann_json::nlohmann_json)
taskwire_add_folder(commands/cancel
    SOURCES cancel.cpp cancel_call.cpp options.cpp task_remover.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/check
    SOURCES help_text.cpp run.cpp
    USES taskwire_tools_cli taskwire_tools_health)
taskwire_add_folder(commands/delete
    SOURCES delete.cpp state_queues.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/failed
    SOURCES copies.cpp error_summary.cpp failed_task.cpp help_text.cpp inspection.cpp listing.cpp
        options.cpp ownership.cpp result.cpp run.cpp selection.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/move
    SOURCES move.cpp options.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/pause_resume
    SOURCES pause_resume.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/peek
    SOURCES peek.cpp retry_peeker.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/producer
    SOURCES delimiter.cpp doubtful_tasks.cpp dry_run.cpp help_text.cpp input_loop.cpp
        input_options.cpp kept_input.cpp kept_parts.cpp loss_detector.cpp options.cpp producer.cpp
        producer_tasks.cpp publish_target.cpp record_count.cpp rejects_file.cpp reply_consumer.cpp
        result_collector.cpp results.cpp run.cpp run_report.cpp silence_watch.cpp spool.cpp
        task_ledger.cpp
    USES taskwire_tools_stats taskwire_tools_input taskwire_tools_process
        nlohmann_json::nlohmann_json)
taskwire_add_folder(commands/purge
    SOURCES purge.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/schedule
    SOURCES cron_expression.cpp crontab.cpp driver.cpp driver_turns.cpp entry_history.cpp
        history.cpp options.cpp planner.cpp recurrence.cpp run.cpp run_log.cpp status.cpp turn.cpp
        zone.cpp
    USES taskwire_tools_admin taskwire_tools_health taskwire_tools_input)
taskwire_add_folder(commands/status
    SOURCES status.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/top
    SOURCES top.cpp top_view.cpp trend.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/topology
    SOURCES audit.cpp definitions.cpp help_text.cpp options.cpp policy_audit.cpp policy_rules.cpp
        run.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/wait
    SOURCES wait.cpp
    USES taskwire_tools_admin)
taskwire_add_folder(commands/worker/scheduler
    SOURCES access.cpp ack_queue.cpp cancellation.cpp child_supervisor.cpp consumer_set.cpp
        deliveries.cpp dispatch.cpp end_status.cpp endings.cpp finished_tasks.cpp idle_watch.cpp
        interruptions.cpp lease_course.cpp lease_state.cpp leases.cpp lifecycle.cpp long_tasks.cpp
        lost_deliveries.cpp outbox.cpp permit_pool.cpp poller.cpp poller_probes.cpp
        queue_selector.cpp recognition.cpp results.cpp retry_policy.cpp scheduler.cpp task.cpp
        task_history.cpp
    USES taskwire_tools_task_format)
taskwire_add_folder(commands/worker
    SOURCES connections.cpp driver.cpp driver_actions.cpp dry_run.cpp queue_counter.cpp run.cpp
        stop_watchdog.cpp task.cpp worker.cpp worker_events.cpp
        command/arithmetic.cpp command/command_checks.cpp command/command_template.cpp
        command/field_use.cpp command/inline_code.cpp command/placeholders.cpp
        command/shell_placeholders.cpp command/shell_syntax.cpp command/task_fields.cpp
        command/variables.cpp
        intake/ack_receipts.cpp intake/ack_sender.cpp intake/cancellations.cpp intake/fetcher.cpp
        intake/in_flight.cpp intake/queue_consumer.cpp intake/queue_setup.cpp
        options/child_options.cpp options/command_check.cpp options/command_options.cpp
        options/help_text.cpp options/option_table.cpp options/options.cpp
        options/result_options.cpp options/scheduling_options.cpp
        publish/copy_publisher.cpp publish/failing_replies.cpp publish/lease_client.cpp
        publish/marker_publisher.cpp publish/result_publisher.cpp publish/retry_monitor.cpp
        report/event_json.cpp report/event_text.cpp report/metrics.cpp report/statistics.cpp
        report/stderr_log.cpp
        runners/body_writer.cpp runners/child_protocol.cpp runners/child_slot.cpp
        runners/command_output.cpp runners/command_run.cpp runners/metadata.cpp
        runners/output_capture.cpp runners/output_shape.cpp runners/process_runner.cpp
        runners/run_label.cpp runners/stay_open_runner.cpp runners/task_command.cpp
        runners/task_environment.cpp runners/task_output.cpp runners/verdict.cpp
        services/dead_node_check.cpp services/empty_check.cpp services/monitor.cpp
        services/pause_watch.cpp services/permit_client.cpp services/queue_health.cpp
        services/queue_sampler.cpp services/queue_supervisor.cpp services/roll_call_probe.cpp
        services/roll_call_responder.cpp services/roll_calls.cpp services/shared_limit.cpp
    USES taskwire_tools_admin taskwire_tools_scheduler taskwire_tools_health taskwire_tools_input
        taskwire_tools_process nlohmann_json::nlohmann_json)

taskwire_add_folder(main
    SOURCES overview.cpp subcommands.cpp
    USES taskwire_tools_bench taskwire_tools_cancel taskwire_tools_check taskwire_tools_delete
        taskwire_tools_failed taskwire_tools_move taskwire_tools_pause_resume taskwire_tools_peek
        taskwire_tools_producer taskwire_tools_purge taskwire_tools_schedule taskwire_tools_status
        taskwire_tools_top taskwire_tools_topology taskwire_tools_wait taskwire_tools_worker)
