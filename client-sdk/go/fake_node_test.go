package seatgrid_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

// This only limits how long a broken client delays a test.
const testTimeout = time.Minute

// A fakeNode is a cluster with one address, whose replies to holds and watches a test chooses.
type fakeNode struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedInventoryServer
	pb.UnimplementedChangesServer

	address string
	// The leader has this node id and this term.
	leader atomic.Uint64
	// uid is that of the node's cluster. It refuses calls that name another.
	uid atomic.Value
	// isTooOld hides a method that every supported release has.
	isTooOld atomic.Bool
	// topologyFailures is the number of topology requests that are yet to fail.
	topologyFailures atomic.Int64
	holds            chan *receivedHold
	watches          chan *receivedWatch
}

type receivedHold struct {
	isForwarded, isResent bool
	headers               metadata.MD
	timeout               time.Duration
	// reply grants the hold if the problem is nil.
	reply func(*pb.Problem)
}

type receivedWatch struct {
	request *pb.WatchRequest
	pb.Changes_WatchServer
}

func listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}

func startFakeNode(t *testing.T) *fakeNode {
	listener, server := listen(t), grpc.NewServer()
	n := &fakeNode{
		address: listener.Addr().String(), holds: make(chan *receivedHold, 100), watches: make(chan *receivedWatch, 100),
	}
	n.leader.Store(1)
	n.uid.Store("a")
	pb.RegisterClusterServer(server, n)
	pb.RegisterInventoryServer(server, n)
	pb.RegisterChangesServer(server, n)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return n
}

func (n *fakeNode) connect(t *testing.T, otherEndpoints ...string) *seatgrid.Client {
	options := seatgrid.Options{Timeout: testTimeout, AttemptTimeout: testTimeout, ConnectTimeout: 2 * testTimeout}
	client, err := seatgrid.Connect(ctx, append(otherEndpoints, n.address), options)
	check(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func (n *fakeNode) GetTopology(context.Context, *pb.GetTopologyRequest) (*pb.GetTopologyResponse, error) {
	if n.topologyFailures.Add(-1) >= 0 {
		return nil, status.Error(codes.Unavailable, "starting")
	}
	leader := n.leader.Load()
	// Every cluster but the first is a restore of it.
	uid := n.uid.Load().(string)
	origin, history := "", uint64(0)
	if uid != "a" && uid != "" {
		origin, history = "a", 1
	}
	return &pb.GetTopologyResponse{
		ClusterId: "fake", ClusterUid: uid, OriginUid: origin, History: history,
		ShardCount: 1, Nodes: []*pb.NodeInfo{{NodeId: leader, Endpoint: n.address}},
		Shards: []*pb.ShardInfo{{Leader: leader, Term: leader}},
	}, nil
}

func refuse(ctx context.Context, problem *pb.Problem) error {
	trailer, _ := proto.Marshal(problem)
	grpc.SetTrailer(ctx, metadata.Pairs("seatgrid-problem-bin", string(trailer)))
	return status.Error(codes.FailedPrecondition, "")
}

func (n *fakeNode) checkCluster(ctx context.Context) error {
	named := metadata.ValueFromIncomingContext(ctx, "seatgrid-cluster-bin")
	if slices.Equal(named, []string{n.uid.Load().(string) + "/fake"}) {
		return nil
	}
	return refuse(ctx, &pb.Problem{Code: pb.Code_CODE_UNAVAILABLE, OtherCluster: true})
}

func (n *fakeNode) Pipeline(stream pb.Inventory_PipelineServer) error {
	var sending sync.Mutex
	headers, _ := metadata.FromIncomingContext(stream.Context())
	if err := n.checkCluster(stream.Context()); err != nil {
		return err
	}
	stream.SendHeader(nil)
	for {
		request, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, command := range request.Commands {
			timeout := time.Duration(command.TimeoutMs) * time.Millisecond
			n.holds <- &receivedHold{isResent: command.Resent, headers: headers, timeout: timeout, reply: func(problem *pb.Problem) {
				reply := &pb.PipelineReply{Tag: command.Tag, Reply: &pb.PipelineReply_Held{Held: &pb.HoldResponse{}}}
				if problem != nil {
					reply.Reply = &pb.PipelineReply_Problem{Problem: problem}
				}
				sending.Lock()
				defer sending.Unlock()
				stream.Send(&pb.PipelineResponse{Replies: []*pb.PipelineReply{reply}})
			}}
		}
	}
}

func (n *fakeNode) Hold(ctx context.Context, _ *pb.HoldRequest) (*pb.HoldResponse, error) {
	headers, _ := metadata.FromIncomingContext(ctx)
	if err := n.checkCluster(ctx); err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	problems := make(chan *pb.Problem, 1)
	n.holds <- &receivedHold{
		isForwarded: headers["seatgrid-no-forward"] == nil, isResent: headers["seatgrid-resent"] != nil,
		headers: headers, timeout: time.Until(deadline), reply: func(problem *pb.Problem) { problems <- problem },
	}
	select {
	case problem := <-problems:
		if problem == nil {
			return &pb.HoldResponse{}, nil
		}
		return nil, refuse(ctx, problem)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (n *fakeNode) Watch(request *pb.WatchRequest, stream pb.Changes_WatchServer) error {
	n.watches <- &receivedWatch{request, stream}
	<-stream.Context().Done()
	return nil
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(testTimeout):
		t.Fatal("timed out")
	}
	return value
}
