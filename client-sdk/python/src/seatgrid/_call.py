"""Sends attempts until one gets a definite reply. `docs/booking/connections.md` has the rules."""

import asyncio

from seatgrid._attempt import Attempt, Request
from seatgrid._dispatch import dispatch
from seatgrid._errors import SeatgridError
from seatgrid._failure import AttemptError, lost, to_error, unknown_outcome
from seatgrid._node import Node
from seatgrid._release import explain_file_refusal
from seatgrid._retry import MIN_HEDGE_DELAY, RetryState
from seatgrid._routing import Router
from seatgrid._tasks import backoff
from seatgrid._topology import Topology

# New leaders that a call follows without delay. Limits loops between nodes with stale hints.
_MAX_REDIRECTS = 4
# A shorter attempt would time out, and turn a known outcome into an unknown one.
_MIN_ATTEMPT_TIME = 0.02
# Refusals of marked attempts that are not final, after which a call sends no more.
_MAX_MARKED_REFUSALS = 2


async def perform(topology: Topology, retries: RetryState, request: Request) -> tuple[object, bool]:
    """Returns the reply, and whether another attempt may have executed the command.

    Most calls get a quick reply from a healthy leader. They need no `_Call`, task or timer.
    """
    retries.budget.deposit()
    loop, alarm, shard = topology.loop, retries.alarm, topology.shard(request.target)
    now, leader, leader_id = loop.time(), shard.leader, shard.leader_id
    is_plain = request.slow_timeout is None and not request.is_for_any_replica
    has_time = now + alarm.delay <= request.deadline
    is_healthy = leader and not (leader.failures or leader.is_shared or leader.foreign_reason)
    if leader is None or not (is_healthy and is_plain and has_time):
        return await _Call(topology, retries, request).run()

    is_resent = request.follows_lost_call or request.final_refusal
    attempt = Attempt(request, False, is_resent, now, loop.create_future())
    dispatch(attempt, leader, topology.options)
    alarm.add(attempt.waiter, now)
    try:
        await attempt.waiter
    except asyncio.CancelledError:
        attempt.abandon()
        raise
    finally:
        alarm.remove(attempt.waiter)
    if attempt.reply is not None:
        leader.failures = 0
        retries.add_latency(loop.time() - attempt.since)
        return attempt.reply, request.follows_lost_call
    call = _Call(topology, retries, request)
    call.adopt(attempt, leader, leader_id)
    return await call.run()


class _Call:
    """Runs in the caller's task. Attempts and timers only wake it."""

    _newest: Attempt

    def __init__(self, topology: Topology, retries: RetryState, request: Request) -> None:
        self._topology, self._retries, self._request = topology, retries, request
        self._router = Router(topology, topology.shard(request.target))
        self._waiter: asyncio.Future[None] = topology.loop.create_future()
        #: The attempts that are open, or whose end is not handled yet.
        self._attempts: list[Attempt] = []
        #: Where each attempt went.
        self._nodes: dict[Attempt, Node] = {}
        #: The last retryable failure.
        self._failure: AttemptError | None = None
        #: The last one that names a cause. The deadline often interrupts the attempt after it.
        self._named_cause: AttemptError | None = None
        #: The last refusal that could not end the call, and how many marked attempts got one.
        self._refusal: AttemptError | None = None
        self._marked_refusals = 0
        #: A refused attempt that is repeated at once, on the same route.
        self._to_repeat: Attempt | None = None
        self._count = self._backoffs = self._redirects = 0
        #: The earliest time for an attempt that does not go to a new leader.
        self._retry_at = 0.0
        #: Whether the router was told that the newest attempt is overdue.
        self._is_overdue = False
        self._is_polling = False

    def adopt(self, first: Attempt, leader: Node, leader_id: int) -> None:
        """Continues from a direct attempt."""
        self._router.note_direct(leader, leader_id)
        self._newest, self._attempts, self._count = first, [first], 1
        self._nodes[first] = leader

    async def run(self) -> tuple[object, bool]:
        loop = self._topology.loop
        try:
            if not self._attempts:
                self._send(loop.time())
            while (answered := self._collect()) is None:
                self._waiter = loop.create_future()
                for attempt in self._attempts:
                    attempt.waiter = self._waiter
                await self._router.shard.wait(self._waiter, self._advance(loop.time()))
            has_overlap = sum(it.is_sent for it in self._attempts) > 1
            return answered.reply, self._request.is_in_doubt or has_overlap
        finally:
            for attempt in self._attempts:
                attempt.abandon()
            if self._is_polling:
                self._topology.stop_polling()

    def _send(self, now: float) -> None:
        request, router = self._request, self._router
        refused = self._to_repeat
        self._to_repeat = None
        if refused is not None and not router.has_new_leader:
            node = router.repeat(self._nodes[refused], is_forwarded=refused.is_forwarded)
        else:
            node = router.choose(any_replica=request.is_for_any_replica, is_stream=request.is_poll)
        if self._is_overdue and refused is None and request.slow_timeout is not None:
            # The same fault may have hit this connection, and the call has no time to find out.
            node.connections.retire_if_unproven(self._newest.since)
        is_retry = request.is_in_doubt or bool(self._attempts) or self._refusal is not None
        is_resent = not request.is_read and (is_retry or request.final_refusal)
        attempt = self._newest = Attempt(request, router.is_forwarded, is_resent, now, self._waiter)
        self._attempts.append(attempt)
        self._nodes[attempt] = node
        self._count += 1
        self._is_overdue = False
        dispatch(attempt, node, self._topology.options)

    def _collect(self) -> Attempt | None:
        """Handles the attempts that have ended. Returns a success, and raises a definite error."""
        for attempt in self._attempts:
            if attempt.reply is not None:
                self._note_answer(attempt)
                return attempt
        ended = [(it, it.failure) for it in self._attempts if it.failure is not None]
        self._attempts = [it for it in self._attempts if it.is_open]
        if not self._request.is_read:
            self._request.has_lost_attempt |= any(it.may_have_executed for _, it in ended)
        # A final refusal is the command's result, whatever other attempts got at the same time.
        for attempt, failure in sorted(ended, key=lambda it: not it[1].is_final):
            if failure.retryable:
                self._handle_failure(attempt, failure)
            else:
                self._handle_refusal(attempt, failure)
        if self._is_polling and not self._attempts:
            self._is_polling = False
            self._topology.stop_polling()
        return None

    def _note_answer(self, attempt: Attempt) -> None:
        if attempt is self._newest:
            self._router.node.note_answer()
        if self._request.slow_timeout is None:
            self._retries.add_latency(self._topology.loop.time() - attempt.since)

    def _handle_failure(self, attempt: Attempt, failure: AttemptError) -> None:
        self._failure = failure
        if failure.names_cause:
            self._named_cause = failure
        now, is_other_cluster = self._topology.loop.time(), failure.problem.other_cluster
        if attempt is not self._newest:
            if is_other_cluster:
                self._topology.note_other_cluster(self._nodes[attempt], failure)
            return
        self._router.note_failure(attempt.connection, failure)
        if is_other_cluster:
            self._retry_at = now
        else:
            self._back_off(now + failure.retry_after)

    def _handle_refusal(self, attempt: Attempt, refusal: AttemptError) -> None:
        """Raises the refusal if no other attempt can have another result."""
        request = self._request
        if request.has_layout_file:
            refusal = explain_file_refusal(refusal)
        # The rejection of a stream says nothing about the commands that waited for it.
        is_final = refusal.is_final and attempt.is_sent
        is_alone = not request.is_in_doubt and not self._has_attempt_in_flight
        if request.is_read or is_final or is_alone:
            if refusal.sent:
                self._note_answer(attempt)
            raise to_error(refusal)
        self._refusal = refusal
        request.has_lost_attempt |= refusal.is_internal and attempt.is_sent
        # After an unmarked attempt, a marked one is under way or due already.
        if attempt.is_resent:
            self._marked_refusals += 1
            self._to_repeat = attempt

    @property
    def _has_attempt_in_flight(self) -> bool:
        """An attempt that is not sent yet ends with the call, so it cannot execute."""
        return any(it.is_sent for it in self._attempts)

    @property
    def _may_send(self) -> bool:
        if self._request.is_once:
            can_still_arrive = self._has_attempt_in_flight or self._request.has_lost_attempt
            return not can_still_arrive and self._refusal is None
        return self._marked_refusals < _MAX_MARKED_REFUSALS

    def _abandon_unsent(self) -> None:
        for attempt in self._attempts:
            if not attempt.is_sent:
                attempt.abandon()
        self._attempts = [it for it in self._attempts if it.is_sent]

    def _back_off(self, start: float) -> None:
        self._retry_at = start + backoff(self._backoffs)
        self._backoffs += 1

    def _advance(self, now: float) -> float:
        """Sends the next attempt if it is due, and returns when to check again."""
        deadline = self._request.deadline
        while now < deadline and not self._topology.is_closed:
            if not self._may_send:
                self._abandon_unsent()
                if self._attempts:
                    return deadline
                break
            due = max(now, self._due(now))
            if due + _MIN_ATTEMPT_TIME >= deadline:
                if self._attempts:
                    return deadline
                break
            if due > now:
                return due
            if self._pay(now):
                if self._request.is_once:
                    self._abandon_unsent()
                elif self._newest.is_open and self._newest.is_queued:
                    self._attempts.pop().abandon()
                self._send(now)
                return min(now + self._hedge_delay(), deadline)
            self._back_off(now)
        raise self._give_up(now)

    def _due(self, now: float) -> float:
        """When the next attempt is due, as far as is known now."""
        if self._to_repeat is not None:
            return now
        newest, request = self._newest, self._request
        has_new_leader = self._router.has_new_leader
        may_redirect = has_new_leader and self._redirects < _MAX_REDIRECTS
        if may_redirect and (request.is_poll or not newest.is_open):
            return now
        if not newest.is_open:
            return self._retry_at
        if now < (overdue_at := newest.since + self._hedge_delay()):
            return overdue_at
        if not self._is_polling:
            self._is_polling = True
            self._topology.start_polling()
        if has_new_leader:
            return now
        replied_at, timeout = newest.connection.replied_at, self._attempt_timeout()
        is_silent = newest.is_queued or replied_at <= newest.since
        if newest.is_queued:
            # Another attempt would bypass the window, so it waits for as long as replies arrive.
            due = max(newest.since, replied_at) + timeout
        elif is_silent and not request.avoids_overlap:
            due = now
        else:
            due = newest.since + timeout
        if due <= now and not self._is_overdue:
            self._is_overdue = True
            self._router.note_overdue(newest.connection, is_silent=is_silent)
        return max(due, self._retry_at)

    def _pay(self, now: float) -> bool:
        """The retry budget protects nodes, so it is not charged after an attempt that reached none.

        An attempt at a new leader is also free, and so is the one that follows a refusal.
        """
        if self._router.has_new_leader:
            self._redirects += 1
            return True
        failure = self._newest.failure
        reached_no_node = failure and (not failure.sent or failure.problem.other_cluster)
        if reached_no_node or self._to_repeat is not None:
            return True
        return self._retries.budget.withdraw(now)

    def _attempt_timeout(self) -> float:
        return max(self._topology.options.attempt_timeout, self._request.slow_timeout or 0)

    def _hedge_delay(self) -> float:
        if self._request.slow_timeout is not None:
            return self._attempt_timeout()
        return min(self._retries.hedge_delay(self._count), self._attempt_timeout())

    def _give_up(self, now: float) -> SeatgridError:
        newest, request = self._newest, self._request
        is_silent = newest.connection.replied_at <= newest.since <= now - MIN_HEDGE_DELAY
        if newest.is_open and is_silent and not self._is_overdue:
            # The deadline came before the attempt was overdue. Later calls need another connection.
            self._router.note_overdue(newest.connection, is_silent=True)
        sent = [it for it in self._attempts if it.is_sent]
        failure = self._failure
        if sent or failure is None:
            waited_for = (sent or [newest])[-1].connection.address
            failure = lost(f"{waited_for} timed out", sent=bool(sent))
        if failure.is_lost and self._named_cause is not None:
            message = f"{failure}; an earlier attempt failed: {self._named_cause}"
            failure = lost(message, sent=failure.sent)
        request.has_lost_attempt |= bool(sent) and not request.is_read
        if not request.is_in_doubt:
            return self._topology.to_error(self._refusal or failure)
        if self._refusal is None:
            return unknown_outcome(str(failure))
        reason = f"{self._refusal}; an earlier attempt got no reply and can still run"
        return unknown_outcome(reason)
