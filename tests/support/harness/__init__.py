"""What the Python tests share. ctest puts this package on PYTHONPATH."""
import os

# Many tests read a queue with a worker that has no command. A worker with a command ignores this setting, and so
# does a release that lacks the option.
os.environ["TASKWIRE_TO_STDOUT"] = "true"
