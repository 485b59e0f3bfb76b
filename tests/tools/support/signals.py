"""Signals that the tests send to the tools."""
import signal
import time


def heed():
    """Resets the signals that end the tools. The caller of the tests may ignore some, and children
    inherit that: a shell ignores them for background commands, nohup ignores HUP."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) is signal.SIG_IGN:
            signal.signal(number, signal.SIG_DFL)


def send_another(process, number):
    """Sends a signal that counts as a new request. The process must have reacted to the previous one."""
    time.sleep(0.3)  # signals within 250 ms count as one
    process.send_signal(number)
