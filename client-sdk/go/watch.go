package seatgrid

import (
	"context"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A Watch reads one trip's changes in order and without gaps, and reconnects by itself. Only Close
// may be called concurrently with its other methods.
type Watch struct {
	client *Client
	// ctx ends when the watch is closed.
	ctx    context.Context
	cancel context.CancelFunc
	// request has the position of the last event.
	request *pb.WatchRequest
	// history is that of the position, or nil before the first response.
	history *uint64

	source    *node
	stream    grpc.ClientStream
	endStream context.CancelFunc
}

// Watch follows a trip. It starts with a snapshot, unless the request has the position of an
// earlier watch. It connects in the first call of Next.
func (c *Client) Watch(request *pb.WatchRequest) *Watch {
	w := &Watch{client: c, request: &pb.WatchRequest{}}
	proto.Merge(w.request, request)
	w.ctx, w.cancel = context.WithCancel(c.ctx)
	return w
}

// Next returns a change, or a snapshot that replaces all earlier events. It waits through outages.
// Once the trip has been removed, it is refused with CODE_TRIP_NOT_FOUND. The watch remains usable
// after ctx has ended.
func (w *Watch) Next(ctx context.Context) (*pb.WatchResponse, error) {
	topology, shard := w.client.topology, w.client.ShardOf(w.request.TripId)
	for failures := 0; ; failures++ {
		if w.ctx.Err() != nil {
			return nil, ErrClosed
		} else if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		event, f := w.receive(ctx, shard)
		if f == nil {
			return event, nil
		}
		w.endStream()
		w.stream = nil
		if !f.retryable() {
			return nil, f.toError(false)
		}
		topology.learn(f.Leader)
		topology.refreshSoon()
		_, changed := topology.leader(shard)
		sleepOr(ctx, f.retryAfter()+backoff(failures), changed)
	}
}

// Position returns a request with which another watch continues after the last event.
func (w *Watch) Position() *pb.WatchRequest { return proto.Clone(w.request).(*pb.WatchRequest) }

// Close ends the watch. Next then returns [ErrClosed].
func (w *Watch) Close() error {
	w.cancel()
	return nil
}

// receive returns the next new event of the present stream, or of a new one.
func (w *Watch) receive(ctx context.Context, shard uint32) (*pb.WatchResponse, *failure) {
	var streamCtx context.Context
	if w.stream == nil {
		streamCtx, w.endStream = context.WithCancel(w.ctx)
	}
	// Ending the stream is the only way to interrupt a read.
	defer context.AfterFunc(ctx, w.endStream)()
	if w.stream == nil {
		w.source = w.client.topology.route(shard)
		if f := w.open(streamCtx); f != nil {
			return nil, f
		}
	}
	for {
		event := &pb.WatchResponse{}
		if f := w.source.receive(w.stream, event); f != nil {
			return nil, f
		}
		if isNew, f := advance(w.request, event); isNew || f != nil {
			return event, f
		}
	}
}

func (w *Watch) open(ctx context.Context) *failure {
	options := w.client.options
	defer time.AfterFunc(options.ConnectTimeout+options.AttemptTimeout, w.endStream).Stop()
	body, f := encode(w.request)
	if f != nil {
		return f
	}
	kind := &grpc.StreamDesc{ServerStreams: true}
	if w.stream, f = w.source.open(ctx, pb.Changes_Watch_FullMethodName, kind); f != nil {
		return f
	}
	// The response has the cause of a failure.
	_ = w.stream.SendMsg(body)
	header, f := w.source.accepted(w.stream)
	if f != nil {
		return f
	}
	var history uint64
	if values := header.Get(historyKey); len(values) > 0 {
		history, _ = strconv.ParseUint(values[0], 10, 64)
	}
	return w.enterHistory(history)
}

// enterHistory fails if the stream's versions cannot be compared with the position. After a restore
// it also resets the position, so that the next stream starts with a snapshot.
func (w *Watch) enterHistory(history uint64) *failure {
	if w.history == nil || history == *w.history {
		w.history = &history
		return nil
	}
	if history > *w.history {
		w.history, w.request.FromVersion, w.request.Incarnation = &history, 0, 0
	}
	return unsent("the node's versions belong to another history")
}

// advance moves a position past an event, unless that is a duplicate. It fails if the stream must
// be opened again. An incarnation is the log position at which the trip was opened or removed.
func advance(position *pb.WatchRequest, event *pb.WatchResponse) (isNew bool, _ *failure) {
	if snapshot := event.GetSnapshot(); snapshot != nil {
		isKnown := position.Incarnation != 0 && snapshot.Incarnation != 0
		if isKnown && snapshot.Incarnation < position.Incarnation {
			return false, unsent("a lagging replica has an earlier trip of this id")
		}
		isReopened := isKnown && snapshot.Incarnation > position.Incarnation
		if snapshot.Version < position.FromVersion && !isReopened {
			return false, nil
		}
		position.FromVersion, position.Incarnation = snapshot.Version, snapshot.Incarnation
		return true, nil
	}
	change := event.GetChange()
	if change.GetVersion() <= position.FromVersion {
		return false, nil
	}
	if change.Version > position.FromVersion+1 {
		return false, unsent("a change is missing")
	}
	isEnd := change.Kind == pb.ChangeKind_CHANGE_KIND_DELETED || change.Kind == pb.ChangeKind_CHANGE_KIND_ARCHIVED
	if isEnd && len(change.HoldId) == 0 {
		position.Incarnation = change.Position.GetIndex()
	}
	position.FromVersion = change.Version
	return true, nil
}
