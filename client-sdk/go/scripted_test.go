package seatgrid

import (
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A script runs the client's policy without a network, goroutines or timers. The test answers each
// attempt and moves the clock.
type script struct {
	t       *testing.T
	session *session
	start   time.Time
	elapsed time.Duration
	// isConnecting keeps new attempts from leaving the client.
	isConnecting bool

	retrier  *retrier
	attempts []*attempt
	wait     time.Duration
	isDone   bool
	err      error
}

// Nothing connects to these addresses.
func scriptedAddress(id uint64) string { return fmt.Sprintf("127.0.0.1:%d", id) }

// viewOf has the nodes 1 to 3 and one shard.
func viewOf(id, uid string, leader, term uint64) *pb.GetTopologyResponse {
	view := &pb.GetTopologyResponse{
		ClusterId: id, ClusterUid: uid, ShardCount: 1, Shards: []*pb.ShardInfo{{Leader: leader, Term: term}},
	}
	for node := uint64(1); node <= 3; node++ {
		view.Nodes = append(view.Nodes, &pb.NodeInfo{NodeId: node, Endpoint: scriptedAddress(node)})
	}
	return view
}

// newScript has default options. Node 1 leads, and node 2 is the configured endpoint.
func newScript(t *testing.T) *script {
	session, f := newSession(Options{})
	if f != nil {
		t.Fatal(f)
	}
	t.Cleanup(session.close)
	s := &script{t: t, session: session, start: time.Now()}
	session.topology.dialer.now = func() time.Time { return s.start.Add(s.elapsed) }
	session.transmit = func(_ context.Context, a *attempt) {
		a.cancel = func() {}
		s.attempts = append(s.attempts, a)
		if !s.isConnecting {
			a.beginSending()
		}
	}
	s.node(2).isSeed = true
	for _, id := range []uint64{2, 1, 3} {
		s.answerTopology(id, viewOf("staging", "a", 1, 1))
	}
	return s
}

func (s *script) node(id uint64) *node {
	n, _ := s.session.topology.nodeAt(scriptedAddress(id))
	return n
}

func (s *script) answerTopology(id uint64, view *pb.GetTopologyResponse) {
	s.session.topology.accept(answer{node: s.node(id), view: view})
}

// prepare creates a call, which begin then starts.
func (s *script) prepare(method string, request proto.Message, options ...grpc.CallOption) *script {
	call, f := s.session.newCall(s.t.Context(), method, request, &pb.Problem{}, options)
	if f != nil {
		s.t.Fatal(f)
	}
	s.retrier = &retrier{session: s.session, call: call}
	s.attempts = nil
	s.isDone = false
	return s
}

func (s *script) prepareCancel() *script {
	return s.prepare(pb.Inventory_Cancel_FullMethodName, &pb.CancelRequest{TripId: "coach", HoldId: NewID()})
}

func (s *script) begin() *script {
	s.retrier.begin(s.t.Context())
	s.step()
	return s
}

// step runs the call until it has nothing to do at the present time.
func (s *script) step() {
	for !s.isDone {
		s.wait, s.isDone, s.err = s.retrier.step(s.t.Context())
		select {
		case <-s.retrier.call.hasResult:
		default:
			if s.wait > 0 {
				return
			}
		}
	}
}

// sleep stops early when the call ends.
func (s *script) sleep(duration time.Duration) {
	for end := s.elapsed + duration; !s.isDone && s.elapsed < end; s.step() {
		s.elapsed += min(s.wait, end-s.elapsed)
	}
}

// finish ends the attempt with this index. Nil is a success.
func (s *script) finish(index int, f *failure) {
	s.t.Helper()
	if s.isDone || index >= len(s.attempts) {
		s.t.Fatalf("attempt %d is not open; there are %d, and the result is %v", index, len(s.attempts), s.err)
	}
	s.attempts[index].finish(f)
	s.step()
}

func (s *script) reply(index int, problem *pb.Problem) {
	s.t.Helper()
	s.finish(index, &failure{Problem: proto.Clone(problem).(*pb.Problem), isReply: true})
}

func (s *script) expectRunning(attempts int) {
	s.t.Helper()
	if s.isDone || len(s.attempts) != attempts {
		s.t.Fatalf("got %d attempts, ended %v with %v; want a running call with %d", len(s.attempts), s.isDone, s.err, attempts)
	}
}

func (s *script) expectEnded(attempts int, isExpected func(error) bool) {
	s.t.Helper()
	if !s.isDone || len(s.attempts) != attempts || !isExpected(s.err) {
		s.t.Fatalf("got %d attempts (want %d), ended %v with %v", len(s.attempts), attempts, s.isDone, s.err)
	}
}
