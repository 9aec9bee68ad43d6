package seatgrid

import (
	"cmp"
	"context"
	"slices"
	"time"

	pb "seatgrid/seatgridpb"
)

const (
	// New leaders that a call follows without backoff. It limits loops between stale hints.
	maxRedirects = 4
	// A shorter attempt would time out, and turn a known outcome into an unknown one.
	minAttemptTime = 20 * time.Millisecond
)

// A retrier runs the overlapping attempts of one call, on the caller's goroutine.
type retrier struct {
	session *session
	call    *call
	// open has the attempts whose results have not been examined.
	open []*attempt
	// newest decides when and where the next attempt is sent. It may have ended.
	newest *attempt
	finality
	// lastFailure is the latest retryable one.
	lastFailure *failure
	// namedCause is the latest of those that names a cause. The deadline often interrupts the
	// attempt after it.
	namedCause *failure

	// At due, the next attempt is sent if isRetryDue is set. Otherwise the newest one is reviewed.
	due        time.Time
	isRetryDue bool
	plan       routePlan
	// leaderChanged is nil while a new leader is no reason for another attempt.
	leaderChanged <-chan struct{}
	// isPolling is set once an attempt has been overdue.
	isPolling bool

	retries, backoffs, redirects int
}

// run returns when a reply completes the call, when none can, or when the time is up.
func (r *retrier) run(ctx context.Context) error {
	defer r.close()
	r.begin(ctx)
	timer := time.NewTimer(min(time.Until(r.due), time.Until(r.call.deadline)))
	defer timer.Stop()
	for {
		select {
		case <-r.call.hasResult:
		case <-timer.C:
		case <-r.leaderChanged:
		case <-ctx.Done():
		}
		wait, isDone, err := r.step(ctx)
		if isDone {
			return err
		}
		timer.Reset(wait)
	}
}

func (r *retrier) begin(ctx context.Context) {
	r.session.budget.calls.Add(1)
	r.send(ctx)
}

// step handles what has happened. It returns the call's result, or the time until the next step.
func (r *retrier) step(ctx context.Context) (wait time.Duration, isDone bool, _ error) {
	if a := r.completingAttempt(ctx); a != nil {
		if a.failure == nil {
			a.failure = a.storeResponse()
		}
		if a.failure != nil {
			return 0, true, a.failure.toError(false)
		}
		return 0, true, nil
	}
	wait, goesOn := r.advance(ctx)
	if !goesOn {
		return 0, true, r.giveUp(ctx)
	}
	return wait, false, nil
}

func (r *retrier) close() {
	for _, a := range r.open {
		a.close()
	}
	if r.isPolling {
		r.session.topology.stopPolling()
	}
}

// send starts an attempt on the route that the plan leads to.
func (r *retrier) send(ctx context.Context) {
	var next route
	if topology := r.session.topology; r.call.hasPosition {
		next = topology.routeToAnyNode(r.call.shard, r.plan)
	} else {
		next = topology.route(r.call.shard, r.plan)
	}
	if r.newest != nil && r.newest.isQueued {
		r.newest.withdraw()
	}
	isResent := r.call.wantsFinalRefusal || r.inDoubt() || r.hasOpenCommand()
	a := &attempt{call: r.call, route: next, isResent: isResent, startedAt: r.session.now()}
	a.acquireConnection(r.plan.connectedSince)
	r.session.transmit(ctx, a)
	r.open = append(r.open, a)
	r.newest = a
	r.due = a.startedAt.Add(r.session.latency.hedgeDelay(r.retries, r.session.options.AttemptTimeout))
	r.isRetryDue, r.leaderChanged = false, nil
	// A feed poll or a large read moves to a new leader before it is overdue.
	if r.retries > 0 || r.call.isRead() && !r.call.isHedged {
		r.leaderChanged = next.leaderChanged
	}
}

// completingAttempt examines the attempts that have finished. It returns nil if the call goes on.
func (r *retrier) completingAttempt(ctx context.Context) *attempt {
	for {
		i := slices.IndexFunc(r.open, func(a *attempt) bool { return a.hasResult.Load() })
		if i < 0 {
			return nil
		}
		a := r.open[i]
		r.open = slices.Delete(r.open, i, i+1)
		a.close()
		if r.examine(ctx, a) {
			return a
		}
	}
}

// examine returns true if the attempt's result is that of the call.
func (r *retrier) examine(ctx context.Context, a *attempt) bool {
	if f := a.failure; f == nil || f.isReply {
		a.route.node.recordReply()
		if r.call.isHedged && (f == nil || !f.retryable()) {
			r.session.latency.record(r.session.now().Sub(a.startedAt))
		}
	}
	if a.failure != nil && fileOf(r.call.request) != nil {
		a.failure = explainFileRefusal(a.failure)
	}
	switch f := a.failure; {
	case f == nil:
		return true
	case f.retryable():
		r.planRetry(ctx, a)
	case r.completesCall(f):
		return true
	default:
		r.rememberRefusal(a, r.session.now())
	}
	return false
}

// planRetry handles a retryable failure.
func (r *retrier) planRetry(ctx context.Context, a *attempt) {
	f := a.failure
	r.lastFailure = f
	if f.namesCause() {
		r.namedCause = f
	}
	if f.mayHaveExecuted() && !r.call.isRead() {
		r.hasLostAttempt = true
	}
	plan := routePlan{previous: a.route}
	// Neither the end of the call nor a full window is a fault of the node.
	if f.isReply || !r.isOver(ctx) && !a.isQueued {
		plan = r.session.topology.planAfterFailure(a.route, a.conn, f)
	}
	if a != r.newest {
		return
	}
	r.plan = plan
	r.leaderChanged = a.route.leaderChanged
	if f.isReply && f.OtherCluster {
		// That address gets no more calls, so this cannot loop.
		r.retryAt(r.session.now())
	} else {
		r.backOff(f.retryAfter())
	}
}

func (r *retrier) retryAt(due time.Time) {
	r.due = due
	r.isRetryDue = true
}

func (r *retrier) backOff(atLeast time.Duration) {
	r.retryAt(r.session.now().Add(atLeast + backoff(r.backoffs)))
	r.backoffs++
}

func (r *retrier) isOver(ctx context.Context) bool {
	return ctx.Err() != nil || !r.session.now().Before(r.call.deadline)
}

// advance does what is due, and returns how long to wait for the next step. False ends the call.
func (r *retrier) advance(ctx context.Context) (time.Duration, bool) {
	if r.isOver(ctx) {
		return 0, false
	}
	now := r.session.now()
	if !r.isRetryDue && !now.Before(r.due) {
		r.review(now)
	}
	if isClosed(r.leaderChanged) {
		r.followLeader(now)
	}
	if r.refusal != nil && r.noAttemptCanArrive() {
		return 0, false
	}
	left := r.call.deadline.Sub(now)
	if !r.isRetryDue {
		return min(r.due.Sub(now), left), true
	}
	if !r.maySend() {
		// An attempt that still waits for its connection would only postpone the result.
		r.withdrawUnsent()
	}
	hasTimeToRetry := left-max(r.due.Sub(now), 0) > minAttemptTime
	if !r.maySend() || !hasTimeToRetry {
		return left, len(r.open) > 0
	}
	if !now.Before(r.due) {
		r.retry(ctx)
	}
	return min(r.due.Sub(now), left), true
}

// review decides what follows an attempt that has had no reply for its hedge delay.
func (r *retrier) review(now time.Time) {
	a := r.newest
	timeoutAt := a.startedAt.Add(r.call.attemptTimeout)
	if !r.call.isHedged && now.Before(timeoutAt) {
		// A slow call need not wait for a connection, because nothing has been sent.
		if r.due = timeoutAt; a.isSilent() {
			a.withdraw()
		}
		return
	}
	if !r.isPolling {
		r.isPolling = true
		r.session.topology.startPolling()
	}
	r.plan = routePlan{previous: a.route, forward: !a.route.isForwarded}
	r.isRetryDue, r.leaderChanged = true, a.route.leaderChanged
	if !a.isSilent() {
		// The node is busy, and an early attempt would add to its load.
		r.due = timeoutAt
		return
	}
	a.conn.reportSilence(a.repliesBefore)
	a.route.node.recordFailure()
	if !r.call.isHedged {
		r.plan.connectedSince = a.startedAt
	}
}

func (r *retrier) followLeader(now time.Time) {
	r.plan.previous, r.leaderChanged = r.newest.route, nil
	if r.redirects++; r.redirects > maxRedirects {
		r.backOff(0)
	} else {
		r.retryAt(now)
	}
}

// retry sends the next attempt if the budget allows it, and otherwise waits.
func (r *retrier) retry(ctx context.Context) {
	// The budget protects the cluster's nodes, so an attempt that reached none is free.
	previous := r.newest
	isFree := previous.endedUnsent() || previous.route.node.isForeign() || previous.route.isOutdated()
	if !isFree {
		if isAllowed := r.session.budget.withdraw(r.session.now()); !isAllowed {
			r.backOff(0)
			return
		}
	}
	r.retries++
	r.send(ctx)
}

// giveUp returns the error of a call that no reply has completed.
func (r *retrier) giveUp(ctx context.Context) error {
	if allEnded := r.withdrawUnsent(); !allEnded {
		r.hasLostAttempt = true
	}
	if r.refusal != nil && !r.inDoubt() {
		return r.refusal.toError(false)
	}
	if r.call.class == pb.MethodSpec_ONCE && r.hasLostAttempt && r.newest.isSilent() {
		// This call could not try another connection, so the application's next one must.
		r.session.topology.suspectConnections()
	}
	// Callers expect the error of a context whose deadline ends the call.
	isOutOfTime := r.maySend() || r.isOver(ctx)
	if deadline, ok := ctx.Deadline(); ok && isOutOfTime && deadline.Equal(r.call.deadline) {
		<-ctx.Done()
	}
	f := r.refusal
	if f == nil {
		f = cmp.Or(r.lastFailure, lost("%s did not reply in time", r.newest.conn.address))
		f = r.session.topology.explainForeign(f.after(r.namedCause), r.call.shard)
	}
	return withCause(f.toError(r.inDoubt()), ctx.Err())
}
