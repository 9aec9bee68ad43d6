import time
from functools import partial

from testkit import waiting

DEADLINE_S = 60
until = partial(waiting.until, timeout=DEADLINE_S)


def until_committed(condition):
    """Waits for commands whose replies are paused, but gives up after a while.

    A stalled node can shed a command, and the client cannot retry it without the reply.
    """
    deadline = time.monotonic() + 5
    until(lambda: condition() or time.monotonic() > deadline)
