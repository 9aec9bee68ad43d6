package seatgrid

import (
	"slices"
	"time"

	pb "seatgrid/seatgridpb"
)

// This file decides when a refusal completes a call that changes something.
//
// An attempt is open until it has a reply or its connection breaks. It is lost if it was sent and
// its result is unknown. Both kinds can still arrive, and execute after the call has ended. So:
//
//  1. A final refusal completes the call, because the node refuses the other attempts too.
//  2. Any other refusal completes the call if no other attempt can still arrive.
//  3. Otherwise the call goes on with marked attempts, whose refusal a node stores if it can. After
//     maxMarkedRefusals it only waits for its open attempts.

// Marked attempts that may be refused without finality, before the call only waits.
const maxMarkedRefusals = 2

// A finality has what a call's ended attempts mean for its outcome.
type finality struct {
	// followsUnknownOutcome is set if an earlier call with the same command had a lost attempt.
	followsUnknownOutcome bool
	hasLostAttempt        bool
	// refusal is the latest one that has not completed the call.
	refusal *failure
	// markedRefusals counts such refusals of marked attempts.
	markedRefusals int
}

// inDoubt reports whether an attempt that has ended can still execute.
func (f *finality) inDoubt() bool { return f.followsUnknownOutcome || f.hasLostAttempt }

func (r *retrier) hasOpenCommand() bool { return slices.ContainsFunc(r.open, (*attempt).mayExecute) }

// withdrawUnsent returns true if no open attempt can execute afterwards.
func (r *retrier) withdrawUnsent() bool {
	for _, a := range r.open {
		a.withdraw()
	}
	return !r.hasOpenCommand()
}

// noAttemptCanArrive withdraws the attempts that have not been sent, if that makes it true.
func (r *retrier) noAttemptCanArrive() bool {
	if r.inDoubt() || slices.ContainsFunc(r.open, (*attempt).isInFlight) {
		return false
	}
	return r.withdrawUnsent()
}

// completesCall applies the first two rules to a failure that is not retryable.
func (r *retrier) completesCall(f *failure) bool {
	if r.call.isRead() || f.isFinal() {
		return true
	}
	if f.Code == pb.Code_CODE_INTERNAL && !f.unimplemented {
		// This is no refusal: the error tells the caller that the command may have executed.
		return true
	}
	return r.noAttemptCanArrive()
}

// rememberRefusal applies the third rule.
func (r *retrier) rememberRefusal(a *attempt, now time.Time) {
	r.refusal = a.failure
	if a.isResent {
		r.markedRefusals++
	} else if a != r.newest {
		// A marked attempt has followed this one already.
		return
	}
	// This route has just worked, which the direct one may not.
	r.plan = routePlan{previous: a.route, repeat: true}
	r.retryAt(now)
}

// maySend reports whether the call may send its command now.
func (r *retrier) maySend() bool {
	if r.call.class == pb.MethodSpec_ONCE {
		// A second copy would execute too. The attempts of an earlier call do not count here,
		// because the application has decided to repeat that.
		return !r.hasLostAttempt && r.refusal == nil && !r.hasOpenCommand()
	}
	return r.markedRefusals < maxMarkedRefusals
}
