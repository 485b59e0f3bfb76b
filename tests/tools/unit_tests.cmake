# The unit tests of one folder of tools/. Their program links only that folder and those that it
# uses. In a unity build, the tests with the same UNIT share a program, which compiles in half the time.
function(taskwire_add_folder_test path unit) # [EXHAUSTIVE] SOURCE...
    cmake_path(GET path FILENAME name)
    if(NOT TASKWIRE_UNITY_BUILD)
        set(unit ${name})
    endif()
    list(TRANSFORM ARGN PREPEND ${path}/ REGEX "^[a-z]")
    taskwire_add_unit_test(tools.${name} tools_${unit}_test ${ARGN})
    target_link_libraries(tools_${unit}_test PRIVATE taskwire_test_main taskwire::tools_${name})
    target_compile_definitions(tools_${unit}_test PRIVATE TASKWIRE_VERSION="${PROJECT_VERSION}"
        TASKWIRE_POLICY_PAGE="${PROJECT_SOURCE_DIR}/tools/docs/hosted-brokers.md")
endfunction()

taskwire_add_folder_test(common/cli common EXHAUSTIVE
    hide_urls_test.cpp mistakes_test.cpp program_test.cpp shared_options_test.cpp)
taskwire_add_folder_test(common/console common
    duration_histogram_test.cpp log_histogram_test.cpp progress_test.cpp rate_meter_test.cpp
    redrawn_line_test.cpp summary_test.cpp terminal_test.cpp text_table_test.cpp)
taskwire_add_folder_test(common/health common
    health_test.cpp)
taskwire_add_folder_test(common/input common
    input_reader_test.cpp json_task_test.cpp original_values_test.cpp records_test.cpp)
taskwire_add_folder_test(common/io common
    end_signals_test.cpp)
taskwire_add_folder_test(common/process common
    answer_scanner_test.cpp child_ending_test.cpp child_output_test.cpp child_test.cpp
    environment_test.cpp interpreter_test.cpp line_merger_test.cpp output_tail_test.cpp
    shell_test.cpp spawn_test.cpp)
taskwire_add_folder_test(common/task_format common
    delay_test.cpp message_builder_test.cpp message_id_test.cpp postponement_test.cpp
    property_builder_test.cpp queue_plan_test.cpp roll_call_test.cpp task_copy_test.cpp
    task_line_test.cpp task_parser_test.cpp task_selection_test.cpp)
taskwire_add_folder_test(common/units common
    duration_test.cpp number_test.cpp size_test.cpp time_point_test.cpp)

taskwire_add_folder_test(queues/broker common
    advice_test.cpp broker_version_test.cpp file_name_test.cpp policy_test.cpp
    hang_up_retries_test.cpp queue_traits_test.cpp)
taskwire_add_folder_test(queues/browse commands
    requeue_rule_test.cpp)
taskwire_add_folder_test(queues/management common
    api_url_test.cpp)
taskwire_add_folder_test(queues/stats common
    completion_test.cpp hidden_tasks_test.cpp refusal_cache_test.cpp status_text_test.cpp)

taskwire_add_folder_test(commands/bench commands
    options_test.cpp parts_test.cpp)
taskwire_add_folder_test(commands/failed commands
    error_summary_test.cpp failed_task_test.cpp listing_test.cpp options_test.cpp
    selection_test.cpp)
taskwire_add_folder_test(commands/producer commands
    delimiter_test.cpp kept_input_test.cpp loss_detector_test.cpp options_test.cpp results_test.cpp
    task_ledger_test.cpp)
taskwire_add_folder_test(commands/schedule commands
    crontab_test.cpp planner_test.cpp ../simulation/schedulers_test.cpp)
taskwire_add_folder_test(commands/top commands
    top_view_test.cpp trend_test.cpp)
taskwire_add_folder_test(commands/topology commands
    options_test.cpp policy_audit_test.cpp)
taskwire_add_folder_test(commands/worker commands
    header_scaling_test.cpp stop_watchdog_test.cpp task_test.cpp command/arithmetic_test.cpp
    command/command_template_test.cpp command/inline_code_test.cpp command/placeholders_test.cpp
    command/shell_syntax_test.cpp command/task_fields_test.cpp options/command_check_test.cpp
    options/options_test.cpp publish/failing_replies_test.cpp report/event_text_test.cpp
    report/metrics_test.cpp report/statistics_test.cpp runners/body_writer_test.cpp
    runners/command_output_test.cpp runners/metadata_test.cpp runners/task_command_test.cpp
    runners/task_environment_test.cpp runners/verdict_test.cpp
    services/queue_health_test.cpp scheduler/finished_tasks_test.cpp
    scheduler/retry_policy_test.cpp)
taskwire_add_folder_test(commands/worker/scheduler scheduler
    access_test.cpp breaker_test.cpp cancellation_test.cpp child_supervisor_test.cpp
    consumer_set_test.cpp crash_evidence_test.cpp idle_slots_test.cpp idle_watch_test.cpp
    lease_course_test.cpp lease_state_test.cpp lifecycle_test.cpp lost_deliveries_test.cpp
    outbox_test.cpp pause_test.cpp poller_test.cpp prefetch_test.cpp recognition_test.cpp
    results_test.cpp room_test.cpp scheduler_test.cpp strict_order_test.cpp task_history_test.cpp
    permit_check_test.cpp ../simulation/shared_limits_test.cpp)
if(NOT TASKWIRE_SANITIZE) # sanitizers bring symbols of their own
    set(scheduler $<TARGET_FILE:taskwire_tools_scheduler>)
    if(CMAKE_UNITY_BUILD)
        set(scheduler $<FILTER:$<TARGET_OBJECTS:taskwire_tools_unity>,INCLUDE,/unity_scheduler_>)
    endif()
    taskwire_add_test(tools.scheduler-boundary fast
        COMMAND ${PROJECT_SOURCE_DIR}/tests/proto/boundary_test.sh ${scheduler} ${CMAKE_NM}
        PROGRAMS tools_scheduler_test)
endif()

taskwire_add_folder_test(main commands
    option_values_test.cpp)
