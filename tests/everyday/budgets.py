"""What one process may cost the broker. README.md explains the measures."""
import math
import re

# A cell is a sum. A term is a number, multiplied by each letter that follows it:
#   q  the process's queues     t  the tasks that it publishes or starts
#   j  its slots                s  the seconds in which it did not wait for the site's network
# A process gets the row of its subcommand, plus each "+" row that applies to it.
TABLE = """
process          | connections | channels | opened | round-trips | errors | unroutable
producer         | 1 | 2 | 4 | 20 | 3 | 0
worker           | 2 | 1j+4 | 1j+10 | 20+1t | 3 | 0
schedule         | 1 | 2 | 4 | 20 | 3 | 0
status           | 1 | 2 | 4 | 20 | 3 | 0
wait             | 1 | 2 | 4 | 20 | 3 | 0
delete           | 1 | 2 | 4 | 20 | 3 | 0
purge            | 1 | 2 | 4 | 20 | 3 | 0
move             | 1 | 2 | 4 | 20 | 3 | 0
peek             | 1 | 2 | 4 | 20 | 3 | 0
failed           | 1 | 2 | 4 | 20 | 3 | 0
pause            | 1 | 2 | 4 | 20 | 3 | 0
resume           | 1 | 2 | 4 | 20 | 3 | 0
topology         | 1 | 2 | 4 | 20 | 3 | 0
"""
HEADER, *ROWS = ([cell.strip() for cell in line.split("|")] for line in TABLE.strip().splitlines())


def applies(row, process):
    if row == "+ several queues":
        return process.subcommand == "worker" and len(process.queues) > 1
    return row[2:] in process.arguments if row.startswith("+") else row == process.subcommand


def evaluate(cell, factors):
    return sum(float(number) * math.prod(factors[each] for each in letters)
               for number, letters in re.findall(r"(-?[\d.]+)([a-z]*)", cell))


def costs(process):
    """Yields each measure, with what the process has used of it and its budget."""
    proxy = process.proxy
    used = {"connections": proxy.connections_max, "channels": proxy.channels_max,
            "opened": proxy.channels_opened - len(proxy.errors), "round-trips": proxy.round_trips,
            "errors": len(proxy.errors), "unroutable": proxy.unroutable}
    if not proxy.round_trip_s:
        del used["round-trips"]  # without a delay, answers overtake requests that were made side by side
    factors = {"q": len(process.queues), "j": process.slots, "t": process.task_count,
               "s": max(0, process.duration_s - proxy.round_trips * proxy.round_trip_s)}
    rows = [dict(zip(HEADER, row)) for row in ROWS if applies(row[0], process)]
    for measure, count in used.items():
        yield measure, count, math.ceil(sum(evaluate(row[measure], factors) for row in rows))
