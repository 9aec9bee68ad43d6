package seatgrid

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	pb "seatgrid/seatgridpb"
)

const maxLease = 10 * time.Minute

// ConsumerOptions describe a member of a consumer group.
type ConsumerOptions struct {
	// Group has 1 to 64 ASCII letters, digits, ".", "_" or "-". It is required.
	Group string
	// Start is where a new group begins, such as [FeedEnd]. Default: the oldest retained change.
	Start *pb.FeedCursor
	// Lease is how long a crashed member blocks its shards, from 100 ms to 10 min. Default: 10 s.
	Lease time.Duration
	// MaxChanges limits a delivery, up to 10,000. Default: 1,000.
	MaxChanges uint32
	// LargeLayouts includes layouts of more than 10,000 seats in the changes.
	LargeLayouts bool
}

// A Consumer delivers the changes of its share of the shards, at least once and in order per trip.
// The other members of its group may use any SDK. It is safe for concurrent use.
type Consumer struct {
	client  *Client
	options ConsumerOptions
	name    string
	// ctx ends when Close is called, and stopped is closed once the leases are given up.
	ctx        context.Context
	cancel     context.CancelFunc
	stopped    chan struct{}
	deliveries chan item[*Delivery]
	// Only the goroutine that balances uses leases.
	leases map[uint32]*lease
}

// Consume joins a consumer group. ctx limits only this call.
func (c *Client) Consume(ctx context.Context, options ConsumerOptions) (*Consumer, error) {
	options.Lease = cmp.Or(options.Lease, 10*time.Second)
	if options.Lease < 100*time.Millisecond || options.Lease > maxLease {
		return nil, invalid("Lease", "must be 100ms to %v", maxLease).toError(false)
	}
	consumer := &Consumer{
		client: c, options: options, name: fmt.Sprintf("%d-%s", os.Getpid(), rand.Text()),
		stopped: make(chan struct{}), deliveries: make(chan item[*Delivery]), leases: map[uint32]*lease{},
	}
	consumer.ctx, consumer.cancel = context.WithCancel(c.ctx)
	if err := consumer.balance(ctx); err != nil {
		consumer.cancel()
		consumer.awaitLeases()
		return nil, err
	}
	c.consumers.Store(consumer, nil)
	go consumer.run()
	return consumer, nil
}

// Next returns the next changes of any of its shards. That shard delivers nothing more until they
// are committed or abandoned. It waits through outages. After an error such as a
// [*CursorExpiredError], the other shards continue.
func (c *Consumer) Next(ctx context.Context) (*Delivery, error) {
	for {
		delivery, err := take(ctx, c.deliveries, c.ctx.Done())
		if err != nil || !delivery.Revoked() {
			return delivery, err
		}
	}
}

// Close hands the shards to the other members, which get the uncommitted changes again. A lease
// that cannot be given up runs out. Next then returns [ErrClosed].
func (c *Consumer) Close() error {
	c.cancel()
	<-c.stopped
	return nil
}

func (c *Consumer) run() {
	for sleep(c.ctx, min(time.Second, c.options.Lease/4)) {
		// Close does not interrupt a round, because its claims would be left to expire.
		if err := c.balance(c.client.ctx); Retryable(err) {
			slog.Warn("seatgrid: failed to claim shards", "group", c.options.Group, "error", err)
		} else if err != nil {
			put(c.ctx, c.deliveries, nil, err)
		}
	}
	// A member that is still joining creates the join group again.
	_ = c.endJoin(c.client.ctx)
	c.awaitLeases()
	c.client.consumers.Delete(c)
	close(c.stopped)
}

func (c *Consumer) awaitLeases() {
	for _, l := range c.leases {
		<-l.finished
	}
}

func (c *Consumer) balance(ctx context.Context) error {
	feeds, err := c.client.describeFeeds(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(c.leases, func(_ uint32, l *lease) bool { return l.isFinished() })
	steps := makePlan(feeds, c.options.Group, c.name, slices.Sorted(maps.Keys(c.leases)), time.Now())
	for _, shard := range steps.release {
		c.leases[shard].handOver()
	}

	// One shard without a leader must not delay the others.
	claimed, errs := make([]*lease, len(steps.claim)), make([]error, len(steps.claim))
	var claims sync.WaitGroup
	for i, shard := range steps.claim {
		claims.Add(1)
		go func() {
			defer claims.Done()
			state, err := c.claim(ctx, c.options.Group, shard, c.options.Start)
			if errs[i] = err; state != nil {
				claimed[i] = startLease(c, shard, state)
			}
		}()
	}
	claims.Wait()
	for _, l := range claimed {
		if l != nil {
			c.leases[l.shard] = l
		}
	}

	if steps.join {
		_, err = c.claim(ctx, joinGroup(c.options.Group), 0, FeedEnd())
	} else if steps.endJoin {
		err = c.endJoin(ctx)
	}
	return cmp.Or(append(errs, err)...)
}

// claim returns nil if another member has the lease.
func (c *Consumer) claim(ctx context.Context, group string, shard uint32, start *pb.FeedCursor) (*pb.GroupState, error) {
	response, err := c.client.UpdateGroup(ctx, &pb.UpdateGroupRequest{
		Shard: shard, Group: group, Action: pb.GroupAction_GROUP_ACTION_CLAIM,
		Consumer: c.name, LeaseMs: uint32(c.options.Lease.Milliseconds()), Cursor: start,
	})
	if isRefusal(err, pb.Code_CODE_GROUP_FENCED) {
		return nil, nil
	}
	return response.GetGroup(), err
}

func (c *Consumer) endJoin(ctx context.Context) error {
	request := &pb.UpdateGroupRequest{Group: joinGroup(c.options.Group), Action: pb.GroupAction_GROUP_ACTION_DELETE}
	_, err := c.client.UpdateGroup(ctx, request)
	return err
}

// describeFeeds prefers each shard's leader, because other replicas may lag.
func (c *Client) describeFeeds(ctx context.Context) ([]*pb.ShardFeed, error) {
	leaders, views := make([]*node, c.ShardCount()), map[*node]*pb.DescribeFeedResponse{}
	var calls sync.WaitGroup
	for shard := range leaders {
		leader, _ := c.topology.leader(uint32(shard))
		if leaders[shard] = leader; leader != nil && views[leader] == nil {
			view := &pb.DescribeFeedResponse{}
			views[leader] = view
			calls.Add(1)
			go func() {
				defer calls.Done()
				method := pb.Feed_DescribeFeed_FullMethodName
				if leader.ask(ctx, c.options.AttemptTimeout, method, &pb.DescribeFeedRequest{}, view) != nil {
					view.Reset()
				}
			}()
		}
	}
	calls.Wait()
	feeds := make([]*pb.ShardFeed, len(leaders))
	for n, view := range views {
		for _, feed := range view.Shards {
			if feed.Shard < uint32(len(feeds)) && (feeds[feed.Shard] == nil || leaders[feed.Shard] == n) {
				feeds[feed.Shard] = feed
			}
		}
	}
	if feeds = slices.DeleteFunc(feeds, func(feed *pb.ShardFeed) bool { return feed == nil }); len(feeds) > 0 {
		return feeds, nil
	}
	response, err := c.DescribeFeed(ctx, &pb.DescribeFeedRequest{})
	if err == nil && len(response.Shards) == 0 {
		err = fmt.Errorf("%w: the feed has no shards", ErrInternal)
	}
	return response.GetShards(), err
}
