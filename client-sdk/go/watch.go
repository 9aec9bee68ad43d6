package seatgrid

import (
	"context"
	"runtime"
	"time"

	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

const (
	progressIntervalMs = 500
	// A watch polls the topology after this time without a message.
	quietLimit = 700 * time.Millisecond
	// A watch leaves its stream after this time without a message, or after a multiple.
	silenceLimit        = 1500 * time.Millisecond
	maxSilenceDoublings = 8
)

// WatchOptions are the settings of one watch.
type WatchOptions struct {
	// MaxOutage makes Next fail with [ErrUnavailable] once it has waited this long without a node
	// that serves the watch. Noticing a silent node takes 1.5 s. Default: no limit.
	MaxOutage time.Duration
}

// A Watch reads one trip's changes in order and without gaps, and reconnects by itself. Only Close
// may be called concurrently with its other methods.
type Watch struct {
	owner   *handle
	options WatchOptions
	// ctx ends when the watch is closed.
	ctx    context.Context
	cancel context.CancelFunc
	// request has the position of the last event.
	request *pb.WatchRequest
	// history is that of the position, or nil before the first response.
	history *uint64
	// adoptions is the topology's count for the cluster that the position belongs to.
	adoptions uint64

	// stream is nil if the next one has to be opened, by this plan and after this delay.
	stream *watchStream
	plan   routePlan
	delay  time.Duration
	// failures and silences count the streams that ended so, since one last kept up.
	failures, silences int
	// outage is how long Next has waited since a node last served the watch.
	outage      time.Duration
	lastFailure *failure
}

// Watch follows a trip. It starts with a snapshot, unless the request has the position of an
// earlier watch. It connects in the first call of Next. The client sets ProgressMs itself, and does
// not deliver progress marks.
func (c *Client) Watch(request *pb.WatchRequest) *Watch {
	return c.WatchWithOptions(request, WatchOptions{})
}

// WatchWithOptions is like [Client.Watch], with other settings than the defaults.
func (c *Client) WatchWithOptions(request *pb.WatchRequest, options WatchOptions) *Watch {
	w := &Watch{owner: c.handle, options: options, request: &pb.WatchRequest{}}
	w.adoptions = c.handle.topology.adoptions.Load()
	proto.Merge(w.request, request)
	w.ctx, w.cancel = context.WithCancel(c.handle.streamsCtx)
	return w
}

// Next returns a change, or a snapshot that replaces all earlier events. It waits through outages,
// up to [WatchOptions.MaxOutage]. Once the trip has been removed, it is refused with
// CODE_TRIP_NOT_FOUND. The watch remains usable after ctx has ended, and after an outage.
func (w *Watch) Next(ctx context.Context) (*pb.WatchResponse, error) {
	defer runtime.KeepAlive(w.owner)
	for {
		switch limit := w.options.MaxOutage; {
		case w.ctx.Err() != nil:
			return nil, ErrClosed
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case limit < 0:
			return nil, invalid("MaxOutage", "must not be negative").toError(false)
		case limit > 0 && w.outage >= limit:
			return nil, w.reportOutage()
		}
		if w.stream == nil {
			if f := w.open(); f != nil {
				return nil, f.toError(false)
			}
		}
		message, ok := w.await(ctx)
		if !ok {
			continue
		}
		if isNew, f := w.accept(message); isNew {
			return message.event, nil
		} else if f != nil && w.ctx.Err() == nil {
			if w.leave(f); !f.retryable() {
				return nil, f.toError(false)
			}
		}
	}
}

// Position returns a request with which another watch continues after the last event.
func (w *Watch) Position() *pb.WatchRequest { return proto.Clone(w.request).(*pb.WatchRequest) }

// Close ends the watch. Next then returns [ErrClosed].
func (w *Watch) Close() error {
	w.cancel()
	return nil
}

func (w *Watch) open() *failure {
	request := w.Position()
	request.ProgressMs = progressIntervalMs
	body, f := encode(request)
	if f != nil {
		return f
	}
	topology := w.owner.topology
	route := topology.route(shardOf(request.TripId, len(topology.shards)), w.plan)
	w.stream = startWatchStream(w.ctx, route, route.node.calls.acquire(w.plan.connectedSince), body, w.delay)
	return nil
}

// await returns false if it stops waiting without a message. It leaves a stream that is silent, or
// whose shard has a new leader.
func (w *Watch) await(ctx context.Context) (_ watchMessage, ok bool) {
	s := w.stream
	// A message may have waited for Next, so the time alone does not show silence.
	select {
	case message := <-s.messages:
		return message, true
	default:
	}
	now := time.Now()
	limit, quiet := w.silenceLimit(), now.Sub(s.heardAt)
	timeout := limit - quiet
	switch {
	case timeout <= 0:
		w.leaveSilentStream(limit)
		return watchMessage{}, false
	case quiet < quietLimit:
		timeout = min(timeout, quietLimit-quiet)
	default:
		w.owner.topology.startPolling()
		defer w.owner.topology.stopPolling()
	}
	if !s.isAccepted && w.options.MaxOutage > 0 {
		timeout = min(timeout, w.options.MaxOutage-w.outage)
		defer func() { w.outage += time.Since(now) }()
	}
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case message := <-s.messages:
		return message, true
	case <-s.route.leaderChanged:
		s.cancel()
		w.stream, w.plan, w.delay = nil, routePlan{}, 0
	case <-timer.C:
	case <-ctx.Done():
	case <-w.ctx.Done():
	}
	return watchMessage{}, false
}

// silenceLimit grows, so that a large snapshot gets through a slow network.
func (w *Watch) silenceLimit() time.Duration {
	limit := silenceLimit << min(w.silences, maxSilenceDoublings)
	if options := w.owner.options; !w.stream.isAccepted {
		return min(limit, options.ConnectTimeout+options.AttemptTimeout)
	}
	return limit
}

// accept returns true if the message has a new event, and a failure if the stream must be left.
func (w *Watch) accept(message watchMessage) (isNew bool, _ *failure) {
	s := w.stream
	s.heardAt = time.Now()
	foreign := s.route.node.foreign.Load()
	switch {
	case message.failure != nil:
		return false, message.failure
	case foreign != nil:
		// The node has not refused a watch that began before the client knew its cluster's uid, so
		// the position can be that of the other cluster.
		if s.isAccepted {
			w.resetPosition()
		}
		return false, foreign
	case message.event == nil:
		if f := w.enterCluster(w.owner.topology.adoptions.Load()); f != nil {
			return false, f
		}
		if f := w.enterHistory(message.history); f != nil {
			return false, f
		}
		s.route.node.recordReply()
		s.isAccepted, w.outage, w.lastFailure = true, 0, nil
		return false, nil
	case message.event.Progress:
		// The first mark can precede a snapshot. A later one shows that nothing is on its way.
		if s.hasMarks {
			w.failures, w.silences = 0, 0
		}
		s.hasMarks = true
		return false, nil
	}
	isNew, f := advance(w.request, message.event)
	if isNew {
		w.failures, w.silences = 0, 0
	}
	return isNew, f
}

func (w *Watch) leave(f *failure) {
	s := w.stream
	s.cancel()
	w.stream, w.plan, w.delay = nil, routePlan{}, 0
	if f.retryable() {
		w.plan = w.owner.topology.planAfterFailure(s.route, s.conn, f)
		w.delay = f.retryAfter() + backoff(w.failures)
		w.failures, w.lastFailure = w.failures+1, f
	}
}

func (w *Watch) leaveSilentStream(silence time.Duration) {
	s := w.stream
	if s.isAccepted {
		w.outage += silence
	}
	w.leave(lost("%s has sent nothing for %v", s.conn.address, silence))
	s.conn.reportSilence(s.conn.replies.Load())
	w.plan.connectedSince, w.delay = s.heardAt, 0
	w.silences++
}

// reportOutage lets the next call of Next wait for the same time again.
func (w *Watch) reportOutage() error {
	w.outage = 0
	reason := ""
	if w.lastFailure != nil {
		topology := w.owner.topology
		f := topology.explainForeign(w.lastFailure, shardOf(w.request.TripId, len(topology.shards)))
		reason = ": " + describe(f.Problem)
	}
	return unsent("no node has served the watch for %v%s", w.options.MaxOutage, reason).toError(false)
}

// enterCluster fails if the client has moved to a restored cluster, where the position means
// nothing. The next stream then starts with a snapshot.
func (w *Watch) enterCluster(adoptions uint64) *failure {
	if adoptions == w.adoptions {
		return nil
	}
	w.adoptions = adoptions
	hadPosition := w.request.FromVersion != 0
	w.resetPosition()
	if hadPosition {
		return unsent("the cluster has been restored")
	}
	return nil
}

// resetPosition makes the next stream start with a snapshot, in any history.
func (w *Watch) resetPosition() {
	w.history = nil
	w.request.FromVersion = 0
	w.request.Incarnation = 0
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
