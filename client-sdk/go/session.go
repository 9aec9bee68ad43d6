package seatgrid

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A session is the state of a client, from Connect to Close.
type session struct {
	// ctx ends when Close has finished waiting, and streamsCtx when it is called.
	ctx, streamsCtx    context.Context
	cancel, endStreams context.CancelFunc
	closing            sync.Once
	// calls counts the application's calls, and members its consumers.
	calls   callCounter
	members sync.WaitGroup

	options    Options
	topology   *topology
	budget     retryBudget
	latency    averageLatency
	unanswered unanswered
	// feed is for the client's own calls, which continue while it closes.
	feed pb.FeedClient
	// transmit sends an attempt without blocking. Tests of the retry policy replace it.
	transmit func(context.Context, *attempt)
}

func newSession(options Options) (*session, *failure) {
	options, f := options.withDefaults()
	if f != nil {
		return nil, f
	}
	dialer, f := newDialer(options)
	if f != nil {
		return nil, f
	}
	s := &session{options: options, transmit: transmit, calls: callCounter{isIdle: make(chan struct{}, 1)}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.streamsCtx, s.endStreams = context.WithCancel(s.ctx)
	s.feed = pb.NewFeedClient(s)
	s.topology = &topology{
		ctx: s.ctx, dialer: dialer, options: options,
		isStale: make(chan struct{}, 1), nodes: map[string]*node{},
	}
	return s, nil
}

func (s *session) now() time.Time { return s.topology.dialer.now() }

func (s *session) close() {
	s.closing.Do(func() {
		s.calls.isClosed.Store(true)
		s.endStreams()
		s.calls.wait()
		s.members.Wait()
		s.cancel()
	})
}

// Invoke makes one of the client's own calls.
func (s *session) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return s.invoke(ctx, method, request.(proto.Message), response.(proto.Message), options, ctx.Err())
}

func (*session) NewStream(
	_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, fmt.Errorf("seatgrid: %s: %w; use the unary calls", method, errors.ErrUnsupported)
}

// A handle closes its session when it is garbage-collected. Everything that the application can
// hold refers to it, including the embedded services of a Client. No background goroutine may.
type handle struct{ *session }

func newHandle(s *session) *handle {
	h := &handle{s}
	// Closing can block, and would delay the program's other cleanups.
	runtime.AddCleanup(h, func(s *session) { go s.close() }, s)
	return h
}

// Invoke makes a call of the application, which Close refuses or waits for.
func (h *handle) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	defer runtime.KeepAlive(h)
	interruption := ErrClosed
	if h.calls.begin() {
		defer h.calls.end()
		interruption = ctx.Err()
	}
	return h.invoke(ctx, method, request.(proto.Message), response.(proto.Message), options, interruption)
}

// A callCounter is like a sync.WaitGroup whose Add may race with Wait.
type callCounter struct {
	count    atomic.Int64
	isClosed atomic.Bool
	isIdle   chan struct{}
}

// begin returns false once the counter is closed. Otherwise the caller must call end.
func (c *callCounter) begin() bool {
	// Refused calls must not keep the count above zero.
	if c.isClosed.Load() {
		return false
	}
	if c.count.Add(1); c.isClosed.Load() {
		c.end()
		return false
	}
	return true
}

func (c *callCounter) end() {
	if c.count.Add(-1) == 0 && c.isClosed.Load() {
		signal(c.isIdle)
	}
}

// wait requires that the counter is closed.
func (c *callCounter) wait() {
	for c.count.Load() > 0 {
		<-c.isIdle
	}
}
