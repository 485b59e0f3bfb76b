# Prometheus alert rules for taskwire workers and schedulers. Adjust the times to your tasks.
groups:
  - name: taskwire
    rules:
      - alert: TaskwireDown
        expr: up{job=~".*taskwire.*"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer. Check that the process is running."

      - alert: TaskwireWorkerNotReady
        expr: taskwire_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Worker {{ $labels.instance }} is not ready. Its /ready endpoint gives the reason."

      # The count is absent while a worker restarts, which must not resolve the alert.
      - alert: TaskwireTasksFailed
        expr: max by (job, queue) (last_over_time(taskwire_tasks_failed[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Tasks have failed permanently. Run: taskwire failed {{ $labels.queue }}"

      - alert: TaskwireHighFailureRate
        expr: >-
          sum by (job, queue) (rate(taskwire_tasks_total{outcome=~"retried|failed"}[5m]))
          / sum by (job, queue) (rate(taskwire_tasks_total[5m])) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts in {{ $labels.queue }} fail. See the workers' logs."

      - alert: TaskwireQueueStalled
        expr: >-
          max by (job, queue) (taskwire_tasks_ready) > 0
          and sum by (job, queue) (rate(taskwire_tasks_total[5m])) == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "Tasks are ready, but none finishes. Run: taskwire status {{ $labels.queue }}"

      - alert: TaskwireLongWait
        expr: >-
          sum by (job, queue) (rate(taskwire_task_wait_seconds_sum[5m]))
          / sum by (job, queue) (rate(taskwire_task_wait_seconds_count[5m])) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Tasks in {{ $labels.queue }} wait {{ $value | humanizeDuration }} on average. Add workers or slots."

      - alert: TaskwireSchedulerNotReady
        expr: taskwire_schedule_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Scheduler {{ $labels.instance }} cannot publish. Its /ready endpoint gives the reason."

      - alert: TaskwireScheduleReloadFailed
        expr: taskwire_schedule_reload_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "Scheduler {{ $labels.instance }} still runs its old entries. Its log names the mistake in the file."

      # A scheduler that starts after an outage skips runs before its first scrape, which increase() misses.
      - alert: TaskwireRunsSkipped
        expr: >-
          increase(taskwire_schedule_skipped_total[15m]) > 0
          or (taskwire_schedule_skipped_total > 0 unless taskwire_schedule_skipped_total offset 15m)
        labels: {severity: warning}
        annotations:
          summary: "Scheduler {{ $labels.instance }} has skipped runs. Its log lists them."
