import time

DEADLINE_S = 60


def until(condition):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + DEADLINE_S
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition did not become true"
        time.sleep(0.02)
    return result


def until_committed(condition):
    """Waits for commands whose replies are paused, but gives up after a while.

    A stalled node can shed a command, and the client cannot retry it without the reply.
    """
    deadline = time.monotonic() + 5
    until(lambda: condition() or time.monotonic() > deadline)
