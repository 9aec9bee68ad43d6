package seatgrid

import (
	"cmp"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A connection is one gRPC channel to a node. It closes when its last user has released it.
type connection struct {
	channel  *grpc.ClientConn
	node     *node
	address  string
	metadata metadata.MD
	// createdAt is not after the start of the channel's first TCP connection.
	createdAt time.Time
	// pipeline opens the connection's Pipeline stream when it is first called.
	pipeline func() *pipeline

	// remote is the IP address and port of the latest TCP connection.
	remote atomic.Pointer[string]

	// users counts the calls and streams, and the link while this is its current connection.
	users atomic.Int64
	close context.CancelFunc
	// replies grows with every response but those to topology requests and watches.
	replies atomic.Uint64
	// awaitedReply is the value of replies that will end a silence.
	awaitedReply atomic.Uint64
	// isDiscarded is set if the connection must be replaced, whatever else it delivers.
	isDiscarded atomic.Bool
	// isRefreshing is set while a periodic topology request is open.
	isRefreshing atomic.Bool
}

func (c *connection) release() {
	if c.users.Add(-1) == 0 {
		c.close()
	}
}

// reportSilence has the connection replaced, unless it delivers more than this number of replies.
func (c *connection) reportSilence(replies uint64) { c.awaitedReply.Store(replies + 1) }

func (c *connection) isSilent() bool { return c.replies.Load() < c.awaitedReply.Load() }

func (c *connection) discard() { c.isDiscarded.Store(true) }

// An rpc is what is sent in one gRPC call.
type rpc struct {
	method   string
	messages [][]byte
	// mayForward lets the node pass the call to the leader.
	mayForward  bool
	isResent    bool
	traceparent string
	// isDiscovery is set for a request that finds out what is at the address. It does not count as
	// a reply on the connection.
	isDiscovery bool
}

// open starts a call, without its messages. It replaces the metadata of ctx.
func (c *connection) open(ctx context.Context, r rpc, kind *grpc.StreamDesc) (grpc.ClientStream, *failure) {
	// Only discovery can show that the address leads to the client's cluster again.
	if f := c.node.foreign.Load(); f != nil && !r.isDiscovery {
		return nil, f
	}
	var pairs []string
	if cluster := c.node.dialer.cluster.Load(); cluster != nil {
		pairs = append(pairs, clusterKey, cluster.header())
	}
	if !r.mayForward {
		// The client learns leaders from NOT_LEADER replies, which forwarding would hide.
		pairs = append(pairs, noForwardKey, "1")
	}
	if r.isResent {
		pairs = append(pairs, resentKey, "1")
	}
	if r.traceparent != "" {
		pairs = append(pairs, traceparentKey, r.traceparent)
	}
	ctx = metadata.AppendToOutgoingContext(metadata.NewOutgoingContext(ctx, c.metadata), pairs...)
	stream, err := c.channel.NewStream(ctx, kind, r.method)
	if err != nil {
		return nil, unsent("%s: %s", c.address, status.Convert(err).Message())
	}
	return stream, nil
}

// exchange sends the messages and reads one response. Unlike Invoke, it tells whether a failed call
// was sent. Once it is connected, it sends only if maySend returns true.
func (c *connection) exchange(ctx context.Context, r rpc, maySend func() bool, response any) *failure {
	stream, f := c.open(ctx, r, &grpc.StreamDesc{ClientStreams: len(r.messages) > 1})
	if f != nil {
		return f
	}
	if !maySend() {
		return unsent("the request was withdrawn")
	}
	for _, message := range r.messages {
		// RecvMsg returns the cause.
		if stream.SendMsg(message) != nil {
			break
		}
	}
	_ = stream.CloseSend()
	f = c.receive(stream, response)
	if (f == nil || f.isReply) && !r.isDiscovery {
		c.replies.Add(1)
	}
	return f
}

// ask makes one attempt at a call that needs no leader. A timeout discards the connection.
func (c *connection) ask(
	ctx context.Context, timeout time.Duration, r rpc, request, response proto.Message,
) *failure {
	body, f := encode(request)
	if f != nil {
		return f
	}
	r.messages = [][]byte{body}
	deadline := time.Now().Add(timeout)
	limited, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	f = c.exchange(limited, r, func() bool { return true }, response)
	isUnanswered := f != nil && !f.isReply && ctx.Err() == nil
	if remote := c.remote.Load(); remote != nil && isUnanswered {
		// A host can accept connections and never answer, as a paused node does.
		c.node.order.recordFailure(*remote)
	}
	if f != nil && !time.Now().Before(deadline) {
		c.discard()
	}
	return f
}

// accepted waits for the response headers of a stream.
func (c *connection) accepted(stream grpc.ClientStream) (metadata.MD, *failure) {
	if header, err := stream.Header(); err == nil && header != nil {
		return header, nil
	}
	// The stream has ended, so this only reads its status.
	return nil, cmp.Or(c.receive(stream, &pb.Problem{}), lost("%s sent no headers", c.address))
}

// For a status without a Problem, such as a proxy's. Any other one counts as a lost reply,
// including those that gRPC also uses for a broken stream.
var codesByStatus = map[codes.Code]pb.Code{
	codes.InvalidArgument:  pb.Code_CODE_INVALID_ARGUMENT,
	codes.OutOfRange:       pb.Code_CODE_TOO_LARGE,
	codes.PermissionDenied: pb.Code_CODE_PERMISSION_DENIED,
	codes.Unauthenticated:  pb.Code_CODE_UNAUTHENTICATED,
	codes.Unimplemented:    pb.Code_CODE_INTERNAL,
}

func (c *connection) receive(stream grpc.ClientStream, response any) *failure {
	err := stream.RecvMsg(response)
	if err == nil {
		return nil
	}
	if err == io.EOF {
		return lost("%s ended the call", c.address)
	}
	problem, trailers := &pb.Problem{}, stream.Trailer().Get(problemKey)
	if len(trailers) > 0 && proto.Unmarshal([]byte(trailers[0]), problem) == nil {
		return &failure{Problem: problem, isReply: true}
	}
	reason := status.Convert(err)
	code := cmp.Or(codesByStatus[reason.Code()], pb.Code_CODE_UNKNOWN_OUTCOME)
	f := failed(code, "%s: %s", c.address, cmp.Or(reason.Message(), reason.Code().String()))
	f.unimplemented = reason.Code() == codes.Unimplemented
	return f
}

// A link has the current connection to an address, and replaces it when it is no longer trusted.
type link struct {
	// ctx ends when the node is closed.
	ctx context.Context

	mu      sync.Mutex
	current *connection
}

// acquire returns a connection that is not silent, and was not created before a time. The caller
// must release it.
func (l *link) acquire(createdSince time.Time) *connection {
	return l.replaceIf(func(c *connection) bool { return c.isSilent() || c.createdAt.Before(createdSince) })
}

// acquireEvenIfSilent leaves a silent connection the chance to deliver a reply before the next
// attempt.
func (l *link) acquireEvenIfSilent() *connection {
	return l.replaceIf(func(*connection) bool { return false })
}

// discard has the current connection replaced before its next use.
func (l *link) discard() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.discard()
}

func (l *link) replaceIf(isUnfit func(*connection) bool) *connection {
	l.mu.Lock()
	defer l.mu.Unlock()
	if old := l.current; old.isDiscarded.Load() || isUnfit(old) {
		// Only an invalid address fails, and this one has been dialled before.
		if fresh, f := old.node.dialer.dial(l.ctx, old.node); f == nil {
			l.current = fresh
			old.release()
		}
	}
	l.current.users.Add(1)
	return l.current
}
