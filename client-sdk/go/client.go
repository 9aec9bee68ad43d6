package seatgrid

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A Client calls one cluster. It is safe for concurrent use; create one per process.
//
// Its methods include the unary calls of the embedded services, such as Hold, Confirm, HoldBundle
// and ListHolds. They ignore gRPC call options, and all outgoing metadata but "traceparent". The
// client itself uses Pipeline and OpenTripStream where they apply, and they cannot be called.
type Client struct {
	pb.InventoryClient
	pb.ManagementClient
	pb.WaitlistClient
	pb.BundlesClient
	pb.SeasonsClient
	pb.FeedClient

	// ctx ends when the client is closed.
	ctx        context.Context
	cancel     context.CancelFunc
	options    Options
	topology   *topology
	budget     retryBudget
	unanswered unanswered
	// consumers has the open consumers as its keys.
	consumers sync.Map
}

// Connect returns a client once one of the endpoints has described the cluster. An endpoint is
// "HOST:PORT" or an HTTP URL. The client must be able to reach every node. ctx limits only this
// call.
func Connect(ctx context.Context, endpoints []string, options Options) (*Client, error) {
	options, f := options.withDefaults()
	if f != nil {
		return nil, f.toError(false)
	}
	dialer, f := newDialer(options)
	if f != nil {
		return nil, f.toError(false)
	}
	c := &Client{options: options}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.topology = &topology{
		ctx: c.ctx, dialer: dialer, options: options,
		isStale: make(chan struct{}, 1), nodes: map[string]*node{},
	}
	if f := c.topology.discover(ctx, endpoints); f != nil {
		c.cancel()
		return nil, withCause(f.toError(false), ctx.Err())
	}
	routed := router{c}
	c.InventoryClient, c.ManagementClient = pb.NewInventoryClient(routed), pb.NewManagementClient(routed)
	c.WaitlistClient, c.BundlesClient = pb.NewWaitlistClient(routed), pb.NewBundlesClient(routed)
	c.SeasonsClient, c.FeedClient = pb.NewSeasonsClient(routed), pb.NewFeedClient(routed)
	return c, nil
}

// Close closes the client's consumers, tails, watches and connections. Calls in progress fail.
func (c *Client) Close() error {
	var errs []error
	for consumer := range c.consumers.Range {
		errs = append(errs, consumer.(*Consumer).Close())
	}
	c.cancel()
	return errors.Join(errs...)
}

// ShardCount returns the number of shards, which is fixed when a cluster is created.
func (c *Client) ShardCount() int { return len(c.topology.shards) }

// ShardOf returns the shard of a trip.
func (c *Client) ShardOf(trip string) uint32 { return shardOf(trip, c.ShardCount()) }

// History asks all nodes for the history id. It is 0 at first, and greater after each restore or
// unsafe recovery.
func (c *Client) History(ctx context.Context) (uint64, error) {
	var last *failure
	results, count := c.topology.fetchAll(ctx)
	answered := count
	for range count {
		if f := <-results; f != nil {
			last, answered = f, answered-1
		}
	}
	if answered == 0 {
		return 0, withCause(last.toError(false), c.ended(ctx))
	}
	c.topology.mu.RLock()
	defer c.topology.mu.RUnlock()
	return c.topology.history, nil
}

// router connects the generated clients to the retrying call.
type router struct{ client *Client }

func (r router) Invoke(ctx context.Context, method string, request, response any, _ ...grpc.CallOption) error {
	return r.client.invoke(ctx, method, request.(proto.Message), response.(proto.Message))
}

func (router) NewStream(
	_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, fmt.Errorf("seatgrid: %s: %w; use the unary calls", method, errors.ErrUnsupported)
}
