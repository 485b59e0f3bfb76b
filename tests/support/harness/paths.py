"""Where the tests find the sources, the built programs and the fixtures. ctest sets the variables."""
import os
import pathlib

SOURCE = pathlib.Path(__file__).resolve().parents[3]
LIB = SOURCE / "lib"
TOOLS = SOURCE / "tools"
BUILD = pathlib.Path(os.environ.get("TASKWIRE_BUILD_DIR", SOURCE / "build/tests")).resolve()

BROKER_SH = f"{SOURCE}/tests/support/broker.sh"
BROKER_DIR = os.environ.get("TASKWIRE_BROKER_DIR", f"{BUILD}/broker")
CERTIFICATES = os.environ.get("TASKWIRE_CERTIFICATES_DIR", f"{BUILD}/certificates")

TASKWIRE = f"{BUILD}/tools/taskwire"
PRODUCER = (TASKWIRE, "producer")
WORKER = (TASKWIRE, "worker")
BENCH = (TASKWIRE, "bench")
MANUAL_GENERATOR = f"{TASKWIRE}-manual"

AWAY_ANSWERS = f"{BUILD}/tests/chaos/taskwire-away-answers"
CALLS = f"{BUILD}/tests/chaos/taskwire-chaos-calls"
CLUSTER_CALLS = f"{BUILD}/tests/chaos/taskwire-cluster-calls"
FACTS_REPORTER = f"{BUILD}/tests/lib/broker/facts_reporter"
FAULT_PROXY = f"{BUILD}/tests/chaos/taskwire-fault-proxy"
LOAD = f"{BUILD}/tests/chaos/taskwire-chaos-load"

BENCH_PROGRAMS = BUILD / "tests/bench"
CONTRACT_PROGRAMS = BUILD / "tests/lib/contract"
LOOP_PROGRAMS = BUILD / "tests/lib/loop"
# The platform matrix sets this variable to its folder of launchers.
EXAMPLE_PROGRAMS = pathlib.Path(os.environ.get("TASKWIRE_EXAMPLES_DIR", BUILD / "lib/examples"))
SMALL_EXAMPLES = pathlib.Path(os.environ.get("TASKWIRE_EXAMPLES_DIR", BUILD / "tests/lib/broker"), "small_examples")
