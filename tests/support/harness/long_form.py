"""Whether the tests run in their long form."""
import os

LONG = os.environ.get("TASKWIRE_TEST_LONG") == "1"
