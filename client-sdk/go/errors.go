package seatgrid

import (
	"errors"
	"fmt"
	"strings"
	"time"

	pb "seatgrid/seatgridpb"
)

// Test for these errors with [errors.Is]. If the call's context has ended, the error also matches
// that of the context.
var (
	// ErrUnknownOutcome means that the command may have executed. Send the same request again.
	ErrUnknownOutcome = errors.New("seatgrid: the outcome is unknown")
	// ErrUnavailable means that no leader was reached in time. Nothing was executed.
	ErrUnavailable = errors.New("seatgrid: the cluster is unavailable")
	// ErrOverloaded means that the leader shed the request. Nothing was executed.
	ErrOverloaded = errors.New("seatgrid: the cluster is overloaded")
	// ErrInternal reports a bug or a damaged trip. The command may have executed.
	ErrInternal = errors.New("seatgrid: internal error")
	// ErrClosed means that the client, watch, tail or consumer has been closed.
	ErrClosed = errors.New("seatgrid: closed")
)

// Retryable reports whether sending the same request again may succeed.
func Retryable(err error) bool {
	isTransient := errors.Is(err, ErrUnknownOutcome) || errors.Is(err, ErrUnavailable) ||
		errors.Is(err, ErrOverloaded)
	return isTransient && !errors.Is(err, ErrClosed)
}

// A RefusedError is a business "no", such as a seat that is taken. The request was not executed,
// unless Superseded is set. A newer node can send a Code that has no constant yet.
//
// IsFinal is set if no attempt of the command can execute, not even one from another process. See
// [FinalRefusal].
type RefusedError struct {
	*pb.Problem
	// Superseded is set if this is a retry of a command that succeeded, but whose places have since
	// been lost or changed. For a confirm, CODE_HOLD_CONFIRMED then means that the booking stands.
	Superseded bool
	// State and Places are the present ones of a superseded hold.
	State  pb.HoldState
	Places *pb.HoldPlaces
}

func (e *RefusedError) Error() string { return "seatgrid: " + describe(e.Problem) }

// An InvalidError rejects a request, an option or a credential. Nothing was executed. For an invalid
// layout file, LayoutFile has the location and a hint.
type InvalidError struct {
	*pb.Problem
}

func (e *InvalidError) Error() string {
	text := describe(e.Problem)
	// A node's message may leave out the field.
	if field := e.GetField(); !strings.HasPrefix(text, field) {
		text = field + ": " + text
	}
	if hint := e.GetLayoutFile().GetHint(); hint != "" {
		text += "; hint: " + hint
	}
	return "seatgrid: " + text
}

// A CursorExpiredError means that a shard's feed no longer has the requested changes. Move to the
// end of the feed, and then reload the state with ListHolds.
type CursorExpiredError struct {
	Shard uint32
	// FirstOffset is that of the oldest retained change.
	FirstOffset uint64
	// LostHistory is set if a restore or unsafe recovery has discarded the changes.
	LostHistory bool
}

func (e *CursorExpiredError) Error() string {
	if e.LostHistory {
		return fmt.Sprintf("seatgrid: the offset in shard %d belongs to a lost history", e.Shard)
	}
	return fmt.Sprintf("seatgrid: the feed of shard %d starts at offset %d", e.Shard, e.FirstOffset)
}

func describe(problem *pb.Problem) string {
	if problem.GetMessage() != "" {
		return problem.Message
	}
	name := strings.TrimPrefix(problem.GetCode().String(), "CODE_")
	text, separator := strings.ToLower(strings.ReplaceAll(name, "_", " ")), ": "
	for _, blocking := range problem.GetBlocking() {
		text, separator = text+separator+blocking.Seat, ", "
	}
	return text
}

func isRefusal(err error, code pb.Code) bool {
	var refused *RefusedError
	return errors.As(err, &refused) && refused.Code == code
}

// A failure is the result of one attempt. It never reaches the application.
type failure struct {
	*pb.Problem
	// isReply is set if a node has sent the problem.
	isReply bool
	// unsent is set if the attempt failed before it left the client.
	unsent bool
	// unimplemented is set if the node does not know the method.
	unimplemented bool
}

func failed(code pb.Code, format string, args ...any) *failure {
	return &failure{Problem: &pb.Problem{Code: code, Message: fmt.Sprintf(format, args...)}}
}

func invalid(field, format string, args ...any) *failure {
	f := failed(pb.Code_CODE_INVALID_ARGUMENT, field+": "+format, args...)
	f.Field = field
	return f
}

// lost is the failure of a request that was sent and got no reply.
func lost(format string, args ...any) *failure {
	return failed(pb.Code_CODE_UNKNOWN_OUTCOME, format, args...)
}

func unsent(format string, args ...any) *failure {
	f := failed(pb.Code_CODE_UNAVAILABLE, format, args...)
	f.unsent = true
	return f
}

// beforeSending converts the failure of a step that precedes a request.
func (f *failure) beforeSending() *failure {
	if f.mayHaveExecuted() {
		return unsent("%s", describe(f.Problem))
	}
	return f
}

func (f *failure) mayHaveExecuted() bool {
	return f.Code == pb.Code_CODE_UNKNOWN_OUTCOME || f.Code == pb.Code_CODE_DEADLINE_EXCEEDED
}

func (f *failure) retryable() bool {
	switch f.Code {
	case pb.Code_CODE_OVERLOADED, pb.Code_CODE_NOT_LEADER, pb.Code_CODE_UNAVAILABLE,
		pb.Code_CODE_SHUTTING_DOWN:
		return true
	}
	return f.mayHaveExecuted()
}

// namesCause reports whether a node has replied with more than a redirect.
func (f *failure) namesCause() bool {
	return f.isReply && f.Code != pb.Code_CODE_NOT_LEADER && !f.OtherCluster
}

// after adds the cause that an earlier attempt was given, if this one got no reply.
func (f *failure) after(earlier *failure) *failure {
	if f.isReply || earlier == nil {
		return f
	}
	ending, cause := describe(f.Problem), describe(earlier.Problem)
	return failed(f.Code, "%s; an earlier attempt failed: %s", ending, cause)
}

func (f *failure) retryAfter() time.Duration {
	return time.Duration(min(f.RetryAfterMs, 3_600_000)) * time.Millisecond
}

func (f *failure) deniesAccess() bool {
	return f.Code == pb.Code_CODE_UNAUTHENTICATED || f.Code == pb.Code_CODE_PERMISSION_DENIED
}

// isFinal reports whether no other attempt of the command can execute.
func (f *failure) isFinal() bool { return f.IsFinal || f.Replayed }

func (f *failure) isInvalid() bool {
	switch f.Code {
	case pb.Code_CODE_BUYER_REQUIRED, pb.Code_CODE_NOT_IN_HOLD, pb.Code_CODE_WRONG_ZONE:
		return true
	}
	return f.deniesAccess() ||
		f.Code >= pb.Code_CODE_INVALID_ARGUMENT && f.Code <= pb.Code_CODE_TOO_LARGE
}

// isRefusal includes the ranges that are reserved for the refusals of later releases.
func (f *failure) isRefusal() bool {
	return f.Code >= 1 && f.Code <= 59 || f.Code >= 100 && f.Code <= 499 ||
		f.Code == pb.Code_CODE_QUOTA_EXCEEDED || f.Code == pb.Code_CODE_HISTORY_CHANGED
}

// toError converts the failure that ends a call. inDoubt means that another attempt can still arrive.
func (f *failure) toError(inDoubt bool) error {
	if f.Replayed {
		// A replayed refusal is stored, whether or not the node calls it final.
		f.IsFinal = true
	}
	kind := ErrInternal
	switch {
	case inDoubt && f.retryable():
		kind = ErrUnknownOutcome
	case inDoubt && !f.isFinal():
		return fmt.Errorf("%w: %s; an earlier attempt got no reply and can still run", ErrUnknownOutcome, describe(f.Problem))
	case f.Code == pb.Code_CODE_OVERLOADED:
		kind = ErrOverloaded
	case f.retryable():
		kind = ErrUnavailable
	case f.isInvalid():
		return &InvalidError{f.Problem}
	case f.isRefusal():
		return &RefusedError{Problem: f.Problem}
	}
	return fmt.Errorf("%w: %s", kind, describe(f.Problem))
}

// interrupted is the error of a call that has sent nothing.
func interrupted(cause error, inDoubt bool) error {
	return withCause(unsent("the call was interrupted").toError(inDoubt), cause)
}

func withCause(err, cause error) error {
	if cause == nil {
		return err
	}
	return fmt.Errorf("%w (%w)", err, cause)
}
