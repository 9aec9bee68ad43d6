package seatgrid

import (
	"context"

	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A Client calls one cluster. It is safe for concurrent use; create one per process.
//
// Its methods include the unary calls of the embedded services, such as Hold, Confirm, HoldBundle
// and ListHolds. They ignore all call options but [FinalRefusal] and [CallTimeout], and all outgoing
// metadata but "traceparent". The client itself uses the streams Pipeline, OpenTripStream and
// ReadLayout where they apply, and they cannot be called.
type Client struct {
	pb.InventoryClient
	pb.ManagementClient
	pb.WaitlistClient
	pb.BundlesClient
	pb.SeasonsClient
	pb.FeedClient

	handle *handle
}

// Connect returns a client once one of the endpoints has described the cluster. An endpoint is
// "HOST:PORT" or an HTTP URL. One reachable node or load balancer is enough, but calls are faster
// if the client can reach every node. ctx limits only this call.
func Connect(ctx context.Context, endpoints []string, options Options) (*Client, error) {
	s, f := newSession(options)
	if f != nil {
		return nil, f.toError(false)
	}
	return s.connect(ctx, endpoints)
}

func (s *session) connect(ctx context.Context, endpoints []string) (*Client, error) {
	if f := s.topology.discover(ctx, endpoints); f != nil {
		s.close()
		return nil, withCause(f.toError(false), ctx.Err())
	}
	h := newHandle(s)
	return &Client{
		InventoryClient: pb.NewInventoryClient(h), ManagementClient: pb.NewManagementClient(h),
		WaitlistClient: pb.NewWaitlistClient(h), BundlesClient: pb.NewBundlesClient(h),
		SeasonsClient: pb.NewSeasonsClient(h), FeedClient: pb.NewFeedClient(h),
		handle: h,
	}, nil
}

// Close refuses new calls, and ends the client's consumers, tails and watches. It waits for the
// calls in progress, up to their deadlines, and then closes the connections. To end a call earlier,
// cancel its context.
//
// The garbage collector closes a client once the program refers neither to it nor to one of its
// watches, tails, consumers or deliveries.
func (c *Client) Close() error {
	c.handle.close()
	return nil
}

// ShardCount returns the number of shards, which is fixed when a cluster is created.
func (c *Client) ShardCount() int { return len(c.handle.topology.shards) }

// ShardOf returns the shard of a trip.
func (c *Client) ShardOf(trip string) uint32 { return shardOf(trip, c.ShardCount()) }

// History asks all nodes for the history id. It is 0 at first, and greater after each restore or
// unsafe recovery.
func (c *Client) History(ctx context.Context) (uint64, error) {
	if !c.handle.calls.begin() {
		return 0, interrupted(ErrClosed, false)
	}
	defer c.handle.calls.end()
	if f := c.handle.topology.refreshAll(ctx); f != nil {
		return 0, withCause(f.toError(false), ctx.Err())
	}
	return c.handle.topology.knownHistory(), nil
}

// GetTripAfter reads a state of the trip that includes the command with this Position. Any replica
// that has applied the command may answer, so later commands can be missing. The position must be
// one of the trip's shard. With nil, this is GetTrip.
func (c *Client) GetTripAfter(
	ctx context.Context, request *pb.GetTripRequest, after *pb.Position,
) (*pb.GetTripResponse, error) {
	if request != nil && after != nil {
		if err := c.checkPosition(request.TripId, after); err != nil {
			return nil, err
		}
		request = proto.Clone(request).(*pb.GetTripRequest)
		request.Mode, request.MinPosition = pb.ReadMode_READ_MODE_LINEARIZABLE, after.Index
	}
	return c.GetTrip(ctx, request)
}

// GetHoldAfter is like [Client.GetTripAfter], for a hold.
func (c *Client) GetHoldAfter(
	ctx context.Context, request *pb.GetHoldRequest, after *pb.Position,
) (*pb.GetHoldResponse, error) {
	if request != nil && after != nil {
		if err := c.checkPosition(request.TripId, after); err != nil {
			return nil, err
		}
		request = proto.Clone(request).(*pb.GetHoldRequest)
		request.Mode, request.MinPosition = pb.ReadMode_READ_MODE_LINEARIZABLE, after.Index
	}
	return c.GetHold(ctx, request)
}

func (c *Client) checkPosition(trip string, position *pb.Position) error {
	if shard := c.ShardOf(trip); position.Shard != shard {
		return invalid("after", "is a position of shard %d, but the trip is on shard %d", position.Shard, shard).toError(false)
	}
	return nil
}
