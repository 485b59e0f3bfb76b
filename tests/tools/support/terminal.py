"""The user's end of a terminal that a tool writes to."""
import os
import pty
import unittest


def has_terminals():
    try:
        for end in pty.openpty():
            os.close(end)
        return True
    except OSError:  # a minimal root has no /dev/pts
        return False


needs_terminal = unittest.skipUnless(has_terminals(), "there are no pseudo-terminals here")


def shown_on(main_end):
    """All output until the last program has closed the terminal."""
    shown = b""
    try:
        while chunk := os.read(main_end, 65536):
            shown += chunk
    except OSError:  # the other side is closed
        pass
    os.close(main_end)
    return shown
