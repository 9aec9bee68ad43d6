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

// A purpose says whether an attempt sends its call's request, or a harmless read that must precede it.
type purpose int

const (
	sendsRequest purpose = iota
	// probesTopology shows the node's cluster, and from release 0.5.0 on also that it is current.
	probesTopology
	// probesRelease is for the older nodes; see probeResult.
	probesRelease
)

// An attempt is one transmission of a call's request. The call's goroutine owns it. The pipeline or
// the goroutine of a unary call only sends and finishes it.
type attempt struct {
	call    *call
	route   route
	conn    *connection
	purpose purpose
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
	return a.call.command != nil && !a.route.isForwarded && !a.isProbe()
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
	if a.purpose == probesTopology {
		return rpc{method: pb.Cluster_GetTopology_FullMethodName, messages: [][]byte{{}}}
	}
	if a.purpose == sendsRequest {
		return rpc{
			method: c.method, messages: c.messages, mayForward: a.route.isForwarded,
			isResent: a.isResent, traceparent: c.traceparent,
		}
	}
	// The trip id has been encoded before, as a part of the command.
	body, _ := encode(&pb.ListBlocksRequest{TripId: routingKey(c.request), PageSize: 1})
	return rpc{method: pb.Management_ListBlocks_FullMethodName, messages: [][]byte{body}, mayForward: a.route.isForwarded}
}

// purposeAt returns a probe if a command must not go to the node until its release is known.
func purposeAt(n *node, c *call, cluster clusterName) purpose {
	_, hasTrip := c.request.(onTrip)
	if !hasTrip || c.isRead() || n.isCurrent.Load() {
		return sendsRequest
	}
	// If the endpoint has reported a uid, this node will most likely do so too.
	if cluster.uid != "" && !n.isVerified.Load() {
		return probesTopology
	}
	return probesRelease
}

func (a *attempt) isProbe() bool { return a.purpose != sendsRequest }

// topologyResult is nil if the node belongs to the client's cluster.
func (a *attempt) topologyResult(t *topology) *failure {
	if a.failure != nil {
		return a.failure.beforeSending()
	}
	view := &pb.GetTopologyResponse{}
	if f := decode(pb.Cluster_GetTopology_FullMethodName, a.body, view); f != nil {
		return f
	}
	return t.accept(answer{node: a.route.node, view: view})
}

// probeResult keeps commands from nodes before 0.2.0, which would ignore fields such as from_stop.
// Booking credentials cannot read a node's status, so a probe calls a method of that release. The
// result is nil if the command may follow.
func (a *attempt) probeResult() *failure {
	switch f := a.failure; {
	case f == nil || f.Code == pb.Code_CODE_TRIP_NOT_FOUND:
		a.route.node.isCurrent.Store(true)
	case f.unimplemented:
		tooOld := invalid("endpoints", "%s runs a release before 0.2.0", a.conn.address)
		tooOld.unimplemented = true
		return tooOld
	case f.retryable():
		return f.beforeSending()
	}
	// The command gets its own reply to a bad trip id or credential.
	return nil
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
func (a *attempt) mayExecute() bool { return !a.call.isRead() && !a.isProbe() && !a.endedUnsent() }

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
