package seatgrid

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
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
	owner  *handle
	member *member
}

// A member is the part of a consumer that its goroutines refer to.
type member struct {
	session *session
	options ConsumerOptions
	name    string
	// ctx ends when Close is called, and stopped is closed once the leases are given up.
	ctx        context.Context
	cancel     context.CancelFunc
	stopped    chan struct{}
	deliveries chan item[*Delivery]
	delivered  *deliveredOffsets
	// Only the goroutine that balances uses leases.
	leases map[uint32]*lease
}

// Consume joins a consumer group. ctx limits only this call.
func (c *Client) Consume(ctx context.Context, options ConsumerOptions) (*Consumer, error) {
	options.Lease = cmp.Or(options.Lease, 10*time.Second)
	if options.Lease < 100*time.Millisecond || options.Lease > maxLease {
		return nil, invalid("Lease", "must be 100ms to %v", maxLease).toError(false)
	}
	s := c.handle.session
	if !s.calls.begin() {
		return nil, interrupted(ErrClosed, false)
	}
	defer s.calls.end()
	m := &member{
		session: s, options: options, name: fmt.Sprintf("%d-%s", os.Getpid(), rand.Text()),
		stopped: make(chan struct{}), deliveries: make(chan item[*Delivery]), leases: map[uint32]*lease{},
		delivered: newDeliveredOffsets(s),
	}
	m.ctx, m.cancel = context.WithCancel(s.streamsCtx)
	if err := m.balance(ctx); err != nil {
		m.cancel()
		m.awaitLeases()
		return nil, err
	}
	s.members.Add(1)
	go m.run()
	return &Consumer{owner: c.handle, member: m}, nil
}

// Next returns the next changes of any of its shards. That shard delivers nothing more until they
// are committed or abandoned. It waits through outages. After an error such as a
// [*CursorExpiredError], the other shards continue. It also returns that error, once per shard, if a
// restore has lost a change that this consumer has delivered.
func (c *Consumer) Next(ctx context.Context) (*Delivery, error) {
	m := c.member
	// Close also interrupts a check of the delivered offsets.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	for {
		delivery, err := m.next(ctx)
		switch {
		case err != nil && m.ctx.Err() != nil:
			return nil, ErrClosed
		case err != nil:
			return nil, err
		case delivery != nil:
			delivery.owner = c.owner
			return delivery, nil
		}
	}
}

// next handles one event. It returns neither a delivery nor an error if Next has to go on waiting.
func (m *member) next(ctx context.Context) (*Delivery, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-m.delivered.checkIsDue:
		return nil, m.delivered.check(ctx)
	case it := <-m.deliveries:
		var expired *CursorExpiredError
		if errors.As(it.err, &expired) && expired.LostHistory {
			m.delivered.forget(expired.Shard)
		}
		if it.err != nil {
			return nil, it.err
		}
		return m.admit(ctx, it.value)
	}
}

// admit abandons a delivery that must not reach the application now.
func (m *member) admit(ctx context.Context, delivery *Delivery) (*Delivery, error) {
	err := m.delivered.check(ctx)
	if err == nil && !delivery.Revoked() {
		if isRecorded := m.delivered.recordDelivery(delivery.FeedBatch); isRecorded {
			return delivery, nil
		}
	}
	delivery.Abandon()
	return nil, err
}

// Close hands the shards to the other members, which get the uncommitted changes again. A lease
// that cannot be given up runs out. Next then returns [ErrClosed].
func (c *Consumer) Close() error {
	c.member.cancel()
	<-c.member.stopped
	return nil
}

func (m *member) run() {
	for sleep(m.ctx, min(time.Second, m.options.Lease/4)) {
		// Close does not interrupt a round, because its claims would be left to expire.
		if err := m.balance(m.session.ctx); Retryable(err) {
			slog.Warn("seatgrid: failed to claim shards", "group", m.options.Group, "error", err)
		} else if err != nil {
			put(m.ctx, m.deliveries, nil, err)
		}
		m.delivered.wakeIfDue()
	}
	// A member that is still joining creates the join group again.
	_ = m.endJoin(m.session.ctx)
	m.awaitLeases()
	close(m.stopped)
	m.session.members.Done()
}

func (m *member) awaitLeases() {
	for _, l := range m.leases {
		<-l.finished
	}
}

func (m *member) balance(ctx context.Context) error {
	feeds, err := m.session.describeFeeds(ctx)
	if err != nil {
		return err
	}
	maps.DeleteFunc(m.leases, func(_ uint32, l *lease) bool { return isClosed(l.finished) })
	steps := makePlan(feeds, m.options.Group, m.name, slices.Sorted(maps.Keys(m.leases)), time.Now())
	for _, shard := range steps.release {
		m.leases[shard].handOver()
	}

	// One shard without a leader must not delay the others.
	claimed, errs := make([]*lease, len(steps.claim)), make([]error, len(steps.claim))
	var claims sync.WaitGroup
	for i, shard := range steps.claim {
		claims.Add(1)
		go func() {
			defer claims.Done()
			state, err := m.claim(ctx, m.options.Group, shard, m.options.Start)
			if errs[i] = err; state != nil {
				claimed[i] = startLease(m, shard, state)
			}
		}()
	}
	claims.Wait()
	for _, l := range claimed {
		if l != nil {
			m.leases[l.shard] = l
		}
	}

	if steps.join {
		_, err = m.claim(ctx, joinGroup(m.options.Group), 0, FeedEnd())
	} else if steps.endJoin {
		err = m.endJoin(ctx)
	}
	return cmp.Or(append(errs, err)...)
}

// claim returns nil if another member has the lease.
func (m *member) claim(ctx context.Context, group string, shard uint32, start *pb.FeedCursor) (*pb.GroupState, error) {
	response, err := m.session.feed.UpdateGroup(ctx, &pb.UpdateGroupRequest{
		Shard: shard, Group: group, Action: pb.GroupAction_GROUP_ACTION_CLAIM,
		Consumer: m.name, LeaseMs: uint32(m.options.Lease.Milliseconds()), Cursor: start,
	})
	if isRefusal(err, pb.Code_CODE_GROUP_FENCED) {
		return nil, nil
	}
	return response.GetGroup(), err
}

func (m *member) endJoin(ctx context.Context) error {
	request := &pb.UpdateGroupRequest{Group: joinGroup(m.options.Group), Action: pb.GroupAction_GROUP_ACTION_DELETE}
	_, err := m.session.feed.UpdateGroup(ctx, request)
	return err
}

// describeFeeds prefers each shard's leader, because other replicas may lag. Another node stands
// in for a leader that cannot be reached.
func (s *session) describeFeeds(ctx context.Context) ([]*pb.ShardFeed, error) {
	leaders, views := make([]*node, len(s.topology.shards)), map[*node]*pb.DescribeFeedResponse{}
	var calls sync.WaitGroup
	for shard := range leaders {
		leader := s.topology.route(uint32(shard), routePlan{}).node
		if leaders[shard] = leader; views[leader] == nil {
			view := &pb.DescribeFeedResponse{}
			views[leader] = view
			calls.Add(1)
			go func() {
				defer calls.Done()
				method := pb.Feed_DescribeFeed_FullMethodName
				if leader.ask(ctx, s.options.AttemptTimeout, method, &pb.DescribeFeedRequest{}, view) != nil {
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
	response, err := s.feed.DescribeFeed(ctx, &pb.DescribeFeedRequest{})
	if err == nil && len(response.Shards) == 0 {
		err = fmt.Errorf("%w: the feed has no shards", ErrInternal)
	}
	return response.GetShards(), err
}
