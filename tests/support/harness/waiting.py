"""Polling with a deadline."""
import time

PATIENCE_S = 60
RECOVERY_S = 90  # for anything to come back after a fault


def until(condition, awaited, tick=lambda: time.sleep(0.02), patience_s=PATIENCE_S):
    """Waits for a condition that sends no event, such as a count in the broker. Calls `tick` between checks."""
    deadline = time.monotonic() + patience_s
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {patience_s} s waiting for {awaited}")
        tick()
