package seatgrid

import (
	"context"
	"sync/atomic"
	"time"

	pb "seatgrid/seatgridpb"
)

// The stages of an attempt. A waiting attempt can end without being sent.
const (
	stageWaiting = iota
	stageSent
	stageEnded
)

// An attempt is one transmission of a call's request. The call's goroutine owns it. The pipeline or
// the goroutine of a unary call only sends and finishes it.
type attempt struct {
	call  *call
	route route
	conn  *connection
	// isResent asks the node to store even a refusal.
	isResent  bool
	startedAt time.Time
	// repliesBefore is the connection's count at the start.
	repliesBefore uint64
	// isQueued is set if the attempt found the pipeline's window full.
	isQueued bool
	// cancel ends a unary call. It is nil for a pipelined attempt.
	cancel context.CancelFunc
	// The pipeline's mutex guards tag.
	tag uint32

	stage atomic.Int32
	// hasResult is set after one of the remaining fields.
	hasResult atomic.Bool
	reply     *pb.PipelineReply
	body      []byte
	failure   *failure
}

func (a *attempt) isPipelined() bool {
	return a.call.command != nil && !a.route.isForwarded
}

func (a *attempt) acquireConnection(connectedSince time.Time) {
	link := &a.route.node.calls
	if a.isPipelined() {
		link = &a.route.node.commands
	}
	a.conn = link.acquire(connectedSince)
	a.repliesBefore = a.conn.replies.Load()
}

// transmit does not block. Only a unary attempt needs a goroutine.
func transmit(ctx context.Context, a *attempt) {
	if a.isPipelined() {
		a.isQueued = a.conn.pipeline().submit(a)
		return
	}
	unaryCtx, cancel := context.WithDeadline(ctx, a.call.deadline)
	a.cancel = cancel
	r := a.rpc()
	go func() { a.finish(a.conn.exchange(unaryCtx, r, a.beginSending, &a.body)) }()
}

func (a *attempt) rpc() rpc {
	c := a.call
	return rpc{
		method: c.method, messages: c.messages, mayForward: a.route.isForwarded,
		isResent: a.isResent, traceparent: c.traceparent,
	}
}

// beginSending returns false if the attempt has been withdrawn.
func (a *attempt) beginSending() bool { return a.stage.CompareAndSwap(stageWaiting, stageSent) }

// finish does nothing if the attempt has been withdrawn.
func (a *attempt) finish(f *failure) {
	if a.stage.Swap(stageEnded) != stageEnded {
		a.publish(f)
	}
}

// withdraw fails the attempt if it has not been sent yet.
func (a *attempt) withdraw() {
	if a.stage.CompareAndSwap(stageWaiting, stageEnded) {
		a.publish(unsent("%s did not accept the request in time", a.conn.address))
	}
}

func (a *attempt) publish(f *failure) {
	a.failure = f
	a.hasResult.Store(true)
	signal(a.call.hasResult)
}

// mayExecute is false if the attempt is known not to deliver a command.
func (a *attempt) mayExecute() bool { return !a.call.isRead() && !a.endedUnsent() }

// isInFlight is true for a command that has been sent and has no result.
func (a *attempt) isInFlight() bool { return a.mayExecute() && a.stage.Load() == stageSent }

func (a *attempt) endedUnsent() bool {
	return a.hasResult.Load() && a.failure != nil && a.failure.unsent
}

// isSilent is false for a queued attempt, because a full window is backpressure.
func (a *attempt) isSilent() bool { return a.conn.replies.Load() == a.repliesBefore && !a.isQueued }

// close stops waiting for the reply, and releases the connection.
func (a *attempt) close() {
	if a.cancel != nil {
		a.cancel()
	} else if !a.hasResult.Load() {
		a.withdraw()
		a.conn.pipeline().abandon(a)
	}
	a.conn.release()
}

// storeResponse fills the call's response from a successful attempt.
func (a *attempt) storeResponse() *failure {
	if a.reply != nil {
		return unpack(a.reply, a.call.response)
	}
	return decode(a.call.method, a.body, a.call.response)
}
