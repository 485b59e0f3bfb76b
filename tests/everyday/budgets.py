"""What one process may cost the broker. README.md explains the measures."""
import math
import re

# A cell is a sum. A term is a number, multiplied by each letter that follows it:
#   q  the process's queues     t  the tasks that it publishes or starts
#   j  its slots                s  the seconds in which it did not wait for the site's network
#   f  its failed attempts
# A process gets the row of its subcommand, plus each "+" row that applies to it.
# A worker's connections and channels follow reference.md. The pace, a worker's unroutable messages, and the round
# trips of status, wait, delete and --exit-when-empty are targets. The other cells are measured costs with a margin,
# and leave room for checking retry queues side by side.
TABLE = """
process             | connections | channels | opened      | round-trips  | pace | errors    | unroutable
producer            | 1           | 2        | 5           | 25           |      | 2         | 0
+ --wait            | 1           | 2        | 2+1s        | 25+3s        |      |           |
worker              | 2           | 4+1j+1q  | 12+1j+4f+2s | 50+1t+10f+2s | 10   | 2+3q+0.1s | 0
+ several queues    |             | -1j+2q   | 8q          | 20q+4t+5qs   | 5    |           |
+ channel limit hit |             |          |             |              |      | 2q        |
+ --exit-when-empty |             | 7q       | 30q+14qs    | 18q          |      | 49q       |
+ --batch           |             | 3        | 4           | 20-0.9t+4s   |      |           |
+ --prefetch        |             |          |             | -0.9t        |      |           |
+ --reply           |             |          |             | 10           |      |           |
+ --then            |             |          |             | 15+1t        |      | 2         |
+ --ack-deadline    |             | 1        | 4           | 20           |      |           |
+ --shared-jobs     | 1           | 1        | 4           | 30+1t+20s    |      |           |
+ --shared-rate     | 1           | 1        | 4           | 30+3t+20s    |      |           |
schedule            | 1           | 3        | 6+4s        | 60+25s       |      | 2         | 0
status              | 2           | 16       | 12          | 20           |      | 8         | 0
wait                | 2           | 16       | 16          | 60+10s       |      | 60+1s     | 0
delete              | 2           | 16       | 16          | 60           |      | 60        | 0
purge               | 2           | 16       | 12          | 45           |      | 8         | 0
pause               | 2           | 16       | 12          | 70           |      | 16        | 0
resume              | 2           | 16       | 12          | 70           |      | 16        | 0
move                | 3           | 16       | 12          | 60           |      | 8         | 1
peek                | 2           | 5        | 10          | 40           |      | 3         | 1
failed              | 2           | 5        | 10          | 40           |      | 7         | 1
topology            | 1           | 16       | 12          | 40           |      | 10        | 0
"""
PACE_TASKS = 10
HEADER, *ROWS = ([cell.strip() for cell in line.split("|")] for line in TABLE.strip().splitlines())


def applies(row, process):
    if row == "+ several queues":
        return process.subcommand == "worker" and len(process.queues) > 1
    if row == "+ channel limit hit":  # it checks for a pause again after the reconnect, and without the roll call
        return process.subcommand == "worker" and bool(process.proxy.channel_limit_times)
    return row[2:] in process.arguments if row.startswith("+") else row == process.subcommand


def evaluate(cell, factors):
    return sum(float(number) * math.prod(factors[each] for each in letters)
               for number, letters in re.findall(r"(-?[\d.]+)([a-z]*)", cell))


def costs(process):
    """Yields each measure, with what the process has used of it and its budget."""
    proxy = process.proxy
    if not proxy:
        return
    used = {"connections": proxy.connections_max, "channels": proxy.channels_max,
            "opened": proxy.channels_opened - len(proxy.errors),
            "errors": len(proxy.errors), "unroutable": proxy.unroutable}
    if proxy.round_trip_s:  # without a delay, answers overtake requests that were made side by side
        used["round-trips"] = proxy.round_trips
        starts = process.round_trips_at_starts
        if process.trial.job.is_backlog and len(starts) > PACE_TASKS:
            used["pace"] = min(last - first for first, last in zip(starts, starts[PACE_TASKS:]))
    factors = {"q": len(process.queues), "j": process.slots, "t": process.task_count, "f": process.failure_count,
               "s": max(0, process.duration_s - proxy.round_trips * proxy.round_trip_s)}
    rows = [dict(zip(HEADER, row)) for row in ROWS if applies(row[0], process)]
    for measure, count in used.items():
        yield measure, count, math.ceil(sum(evaluate(row[measure], factors) for row in rows))
