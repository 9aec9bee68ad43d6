package seatgrid

import (
	"context"
	"strconv"
	"time"

	"google.golang.org/grpc"

	pb "seatgrid/seatgridpb"
)

// A watchStream is one Watch call to a node. A goroutine reads it, so that waiting for a message
// can be interrupted without ending the call.
type watchStream struct {
	route    route
	conn     *connection
	cancel   context.CancelFunc
	messages chan watchMessage

	// Only the watch uses the remaining fields.

	// heardAt is when it took the last message, or else when the call starts.
	heardAt time.Time
	// isAccepted is set after the response headers, and hasMarks after the first progress mark.
	isAccepted, hasMarks bool
}

// A watchMessage has the history id of the response headers, an event, or the final failure.
type watchMessage struct {
	history uint64
	event   *pb.WatchResponse
	failure *failure
}

// startWatchStream sends the request after a delay. It releases the connection when it ends.
func startWatchStream(ctx context.Context, r route, conn *connection, request []byte, delay time.Duration) *watchStream {
	ctx, cancel := context.WithCancel(ctx)
	s := &watchStream{
		route: r, conn: conn, cancel: cancel, messages: make(chan watchMessage), heardAt: time.Now().Add(delay),
	}
	go func() {
		defer conn.release()
		if sleep(ctx, delay) {
			s.deliver(ctx, watchMessage{failure: s.read(ctx, request)})
		}
	}()
	return s
}

// read returns why the stream has ended.
func (s *watchStream) read(ctx context.Context, request []byte) *failure {
	call := rpc{method: pb.Changes_Watch_FullMethodName, mayForward: s.route.isForwarded}
	stream, f := s.conn.open(ctx, call, &grpc.StreamDesc{ServerStreams: true})
	if f != nil {
		return f
	}
	// The response has the cause of a failure.
	_ = stream.SendMsg(request)
	header, f := s.conn.accepted(stream)
	if f != nil {
		return f
	}
	var history uint64
	if values := header.Get(historyKey); len(values) > 0 {
		history, _ = strconv.ParseUint(values[0], 10, 64)
	}
	s.deliver(ctx, watchMessage{history: history})
	for {
		event := &pb.WatchResponse{}
		if f := s.conn.receive(stream, event); f != nil {
			return f
		}
		s.deliver(ctx, watchMessage{event: event})
	}
}

// deliver drops the message if ctx ends.
func (s *watchStream) deliver(ctx context.Context, message watchMessage) {
	if ctx.Err() != nil {
		return
	}
	select {
	case s.messages <- message:
	case <-ctx.Done():
	}
}
