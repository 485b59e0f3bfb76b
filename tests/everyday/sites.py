"""The kinds of broker on which each job runs."""
import dataclasses
import json
import re
import shlex
import subprocess
import typing


@dataclasses.dataclass
class Site:
    name: str
    conf: str = ""  # lines of rabbitmq.conf; sites with the same lines share a broker
    policy: dict = None  # on all queues
    user_limits: dict = None  # for all processes of a job together
    process_limits: dict = None  # for each process, which gets a user of its own
    topology: typing.Callable = None  # returns the queues that an administrator creates, and the user's permissions
    round_trip_s: float = 0
    environment: dict = dataclasses.field(default_factory=dict)  # options that users set there, as $TASKWIRE_*
    messages: tuple = ()  # patterns of the warnings and refused connections that the manual announces there
    refusals: tuple = ()  # patterns of the errors with which a command may end the job there


def printed_topology(trial):
    script = subprocess.check_output([trial.program, "topology", "--url", trial.admin.url("guest"), "--print", "ctl",
                                      *trial.queues, *trial.job.topology_options], text=True, timeout=120)
    definitions = re.search(r"(?ms)<<'END'$(.*)^END$", script)[1]
    permissions = shlex.split(re.search(r"rabbitmqctl set_permissions .*", script)[0])[-3:]
    return json.loads(definitions)["queues"], permissions


UNKNOWN_TRAITS = r"cannot read the properties"  # scheduling.md, "Special queues"
FIRST_START = r"\.schedule' holds no state"  # cron.md, "As a service"

SITES = [
    Site("open"),
    Site("restricted", topology=printed_topology, messages=(UNKNOWN_TRAITS, FIRST_START)),
    Site("hosted", conf="max_message_size = 524288", user_limits={"max-channels": 20},
         policy={"dead-letter-exchange": "amq.fanout", "max-length": 10_000, "message-ttl": 28 * 86_400_000}),
    Site("remote", round_trip_s=0.04),
]

# The warnings that are right once a cluster has lost a node. None reports a task that has failed or was given up.
NODE_LOSS = (
    r"^connection lost: .*; trying again",
    r"^the broker at .* did not answer in time",
    r"^\d+ tasks? had to be published again",
    r"^cannot (move a task|publish a result) to .*; trying again",
    r"^the reply queue .* is unavailable; (trying again|its tasks keep their slots)",
    r"^cannot check --shared-jobs: ",
    r"^queue .* (has no responsive leader|does not answer; its node may be down)",
    r"^queue .* refused a message, .*; trying again",
    r"INTERNAL_ERROR - Cannot get a message .*: noproc; trying again",
    r"^cannot read the broker's clock",
    r"^cannot know whether .*; still waiting",
    r"looks empty, .* so this worker waits for them",
    r"^stopped waiting for the tasks of the lost connection",
    r"^the node of .* does not answer, so the roll call may miss workers",
    r"has \d+ consumers? outside the roll call",
)

CHANNEL_LIMIT = r"no more than \d+ channels"
LIMITED_SITES = [
    *(Site(f"channels-{count}", process_limits={"max-channels": count}, refusals=(CHANNEL_LIMIT,),
           messages=(CHANNEL_LIMIT, "number of channels opened", "allows no further channel"))
      for count in (4, 10, 20)),
    *(Site(f"connections-{count}", process_limits={"max-connections": count},
           messages=("connection limit", "refuses a connection")) for count in (1, 2)),
]
