package seatgrid

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// The longest time for which a node lets ReadFeed wait.
const maxFeedWait = 30 * time.Second

// A call is a request with what its attempts share. It does not change once they have started.
type call struct {
	*encoded
	request, response proto.Message
	traceparent       string
	shard             uint32
	class             class
	// wantsFinalRefusal marks every attempt as resent.
	wantsFinalRefusal bool
	// hasPosition is set for a read that any replica may answer once it has applied a position,
	// which is the caller's or follows from a maximum staleness.
	hasPosition bool
	// isHedged is set if an attempt is overdue after the hedge delay, and not only after
	// attemptTimeout.
	isHedged       bool
	attemptTimeout time.Duration
	deadline       time.Time
	// hasResult is signalled when an attempt has finished.
	hasResult chan struct{}
}

func (c *call) isRead() bool { return c.class == pb.MethodSpec_READ }

// invoke makes any unary call: it assigns ids, routes, retries, and checks a replayed result. If
// interruption is not nil, the call fails with it and sends nothing.
func (s *session) invoke(
	ctx context.Context, method string, request, response proto.Message, options []grpc.CallOption, interruption error,
) error {
	if hasLargeUpdateFile(request) {
		return s.invokeWithParsedLayout(ctx, method, request, response, options, interruption)
	}
	call, f := s.newCall(ctx, method, request, response, options)
	if f != nil {
		return f.toError(false)
	}
	wasInDoubt := !call.isRead() && s.unanswered.hasKeys.Load() && s.unanswered.has(call.identity())
	if interruption != nil {
		return interrupted(interruption, wasInDoubt)
	}
	retrier := retrier{session: s, call: call, finality: finality{followsUnknownOutcome: wasInDoubt}}
	err := retrier.run(ctx)
	switch {
	case call.isRead():
	case errors.Is(err, ErrUnknownOutcome):
		// If only the earlier call is in doubt, its entry must be left to expire. Otherwise a
		// caller that repeats a refused command would never get the refusal.
		if retrier.hasLostAttempt {
			s.unanswered.add(call.identity())
		}
	case errors.Is(err, ErrInternal):
		s.unanswered.add(call.identity())
	case wasInDoubt:
		s.unanswered.remove(call.identity())
	}
	if _, isFeed := request.(onShard); isFeed {
		return asCursorExpired(err, call.shard)
	} else if err != nil {
		return err
	}
	applyFilter(request, response)
	return checkResponse(request, response)
}

func (s *session) newCall(
	ctx context.Context, method string, request, response proto.Message, options []grpc.CallOption,
) (*call, *failure) {
	settings, f := s.options.forCall(request, options)
	if f != nil {
		return nil, f
	}
	if !request.ProtoReflect().IsValid() {
		return nil, invalid("request", "is nil")
	}
	if f := checkSelection(request); f != nil {
		return nil, f
	}
	complete(request, NewID)
	c := &call{
		request: request, response: response, traceparent: traceparent(ctx), class: classOf(method, request),
		wantsFinalRefusal: settings.wantsFinalRefusal, hasResult: make(chan struct{}, 1),
	}
	if c.shard, f = shardFor(request, len(s.topology.shards)); f != nil {
		return nil, f
	}
	if c.encoded, f = encodeCall(method, request); f != nil {
		return nil, f
	}
	if read, ok := request.(interface{ GetMinPosition() uint64 }); ok {
		c.hasPosition = read.GetMinPosition() != 0
	}
	if enquiry, ok := request.(*pb.EnquireRequest); ok {
		c.hasPosition = !needsLeader(enquiry)
	}
	c.isHedged, c.attemptTimeout = c.isQuick(), s.options.AttemptTimeout+feedWait(request)
	if !c.isHedged && c.isLong() {
		c.attemptTimeout = max(c.attemptTimeout, settings.timeout/2)
	}
	c.deadline = s.now().Add(settings.timeout).Add(feedWait(request))
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(c.deadline) {
		c.deadline = deadline
	}
	return c, nil
}

func shardFor(request proto.Message, shards int) (uint32, *failure) {
	if r, ok := request.(onShard); ok {
		if r.GetShard() >= uint32(shards) {
			return 0, invalid("shard", "the cluster has the shards 0 to %d", shards-1)
		}
		return r.GetShard(), nil
	}
	if key := routingKey(request); key != "" {
		return shardOf(key, shards), nil
	}
	return uint32(rand.N(shards)), nil
}

// isQuick is true for the small reads and commands of trips and holds.
func (c *call) isQuick() bool {
	switch r := c.request.(type) {
	case *pb.GetTripRequest:
		return !r.Seats && !r.Geometry && r.AsOfMs == 0
	case *pb.TransferRequest:
		return true
	case *pb.OpenTripRequest:
		return false
	}
	return c.command != nil
}

// isLong is true for updates, bundles, seasons and the upload of a layout file or a large layout.
func (c *call) isLong() bool {
	switch c.request.(type) {
	case *pb.PreviewUpdateRequest, *pb.GetSeasonRequest, *pb.ReadLayoutRequest:
		return true
	case *pb.UpdateGroupRequest, *pb.JoinWaitlistRequest, *pb.LeaveWaitlistRequest:
		return false
	}
	return !c.isRead() && c.command == nil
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
