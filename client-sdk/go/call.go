package seatgrid

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// The longest time for which a node lets ReadFeed wait.
const maxFeedWait = 30 * time.Second

// A call is a request with what its attempts share.
type call struct {
	*encoded
	request, response proto.Message
	shard             uint32
	isRead            bool
	deadline          time.Time
	// inDoubt is set if an earlier attempt or call may have executed the command.
	inDoubt bool
}

// invoke makes any unary call: it assigns ids, routes, retries, and checks a replayed result.
func (c *Client) invoke(ctx context.Context, method string, request, response proto.Message) error {
	if !request.ProtoReflect().IsValid() {
		return invalid("request", "is nil").toError(false)
	}
	complete(request, NewID)
	call := &call{request: request, response: response, isRead: isRead(method)}
	var f *failure
	if call.shard, f = c.shardFor(request); f != nil {
		return f.toError(false)
	}
	if call.encoded, f = encodeCall(method, request); f != nil {
		return f.toError(false)
	}
	call.deadline = time.Now().Add(c.options.Timeout).Add(feedWait(request))
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(call.deadline) {
		call.deadline = deadline
	}

	wasInDoubt := !call.isRead && c.unanswered.hasKeys.Load() && c.unanswered.has(call.identity())
	call.inDoubt = wasInDoubt
	err := c.retry(ctx, call)
	if !call.isRead && (errors.Is(err, ErrUnknownOutcome) || errors.Is(err, ErrInternal)) {
		c.unanswered.add(call.identity())
	} else if wasInDoubt {
		c.unanswered.remove(call.identity())
	}
	if _, isFeed := request.(onShard); isFeed {
		return asCursorExpired(err, call.shard)
	} else if err != nil {
		return err
	}
	return checkResponse(request, response)
}

func (c *Client) shardFor(request proto.Message) (uint32, *failure) {
	if r, ok := request.(onShard); ok {
		if r.GetShard() >= uint32(c.ShardCount()) {
			return 0, invalid("shard", "the cluster has the shards 0 to %d", c.ShardCount()-1)
		}
		return r.GetShard(), nil
	}
	if key := routingKey(request); key != "" {
		return c.ShardOf(key), nil
	}
	return uint32(rand.N(c.ShardCount())), nil
}

func (c *Client) attempt(ctx context.Context, target *node, call *call) *failure {
	if f := c.checkRelease(ctx, target, call); f != nil {
		return f
	}
	if call.isPipelined {
		reply, f := target.pipeline.submit(ctx, call.messages[0], call.inDoubt, call.deadline)
		if f != nil {
			return f
		}
		return unpack(reply, call.response)
	}
	var pairs []string
	if call.inDoubt {
		pairs = append(pairs, resentKey, "1")
	}
	if parent := traceparent(ctx); parent != "" {
		pairs = append(pairs, traceparentKey, parent)
	}
	timeout := c.options.AttemptTimeout + feedWait(call.request)
	if !isQuick(call.request) {
		timeout = max(timeout, c.options.Timeout/2)
	}
	until, response := time.Now().Add(min(timeout, time.Until(call.deadline))), call.response
	if call.method == pb.Inventory_OpenTripStream_FullMethodName {
		streamed := &pb.OpenTripStreamResponse{}
		defer func() { proto.Merge(call.response, streamed.GetOpened()) }()
		response = streamed
	}
	return target.exchange(ctx, until, call.method, call.messages, response, pairs...)
}

// checkRelease keeps commands from nodes before 0.2.0, which would ignore fields such as from_stop.
// Booking credentials cannot read a node's status, so it calls a method of that release, once.
func (c *Client) checkRelease(ctx context.Context, target *node, call *call) *failure {
	request, ok := call.request.(onTrip)
	if !ok || call.isRead || target.isCurrent.Load() {
		return nil
	}
	timeout := min(c.options.AttemptTimeout, time.Until(call.deadline))
	probe := &pb.ListBlocksRequest{TripId: request.GetTripId(), PageSize: 1}
	f := target.ask(ctx, timeout, pb.Management_ListBlocks_FullMethodName, probe, &pb.ListBlocksResponse{})
	switch {
	case f == nil || f.Code == pb.Code_CODE_TRIP_NOT_FOUND:
		target.isCurrent.Store(true)
	case f.unimplemented:
		return invalid("endpoints", "%s runs a release before 0.2.0", target.address)
	case f.retryable():
		return f.beforeSending()
	}
	// The command gets its own reply to a bad trip id or credential.
	return nil
}

// isQuick is false for calls that can visit every booking of a trip, or many trips.
func isQuick(request proto.Message) bool {
	switch r := request.(type) {
	case *pb.GetTripRequest:
		return !r.Seats && !r.Geometry && r.AsOfMs == 0
	case *pb.GetHoldRequest, *pb.GetWaitlistEntryRequest, *pb.ReadFeedRequest, *pb.UpdateGroupRequest:
		return true
	}
	return false
}

func feedWait(request proto.Message) time.Duration {
	read, _ := request.(*pb.ReadFeedRequest)
	return min(time.Duration(read.GetWaitMs())*time.Millisecond, maxFeedWait)
}

func asCursorExpired(err error, shard uint32) error {
	var refused *RefusedError
	if !errors.As(err, &refused) || refused.Code != pb.Code_CODE_CURSOR_EXPIRED {
		return err
	}
	return &CursorExpiredError{shard, refused.Available, refused.Field == "history"}
}
