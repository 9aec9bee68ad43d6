package seatgrid

import (
	"context"
	"runtime"
	"sync"
	"time"

	pb "seatgrid/seatgridpb"
)

// A Delivery has changes of one shard. Call Commit or Abandon; a deferred Abandon covers every
// path that does not commit.
type Delivery struct {
	FeedBatch
	// owner is set when Next returns the delivery.
	owner *handle
	lease *lease
	// settled receives the outcome once.
	settled chan outcome

	mu      sync.Mutex
	outcome outcome
}

type outcome int

const (
	pending outcome = iota
	committed
	abandoned
	commitFailed
)

// Commit records that the changes are processed. It is refused with CODE_GROUP_FENCED if the lease
// is lost. After any error the consumer keeps working, and the changes may be delivered again.
func (d *Delivery) Commit(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.outcome == committed {
		return nil
	}
	defer runtime.KeepAlive(d.owner)
	calls := &d.lease.member.session.calls
	if d.outcome != pending || d.Revoked() || !calls.begin() {
		return failed(pb.Code_CODE_GROUP_FENCED, "the delivery was abandoned or its lease is lost").toError(false)
	}
	defer calls.end()
	err := d.lease.commit(ctx, d.NextOffset, d.lease.member.options.Lease)
	if d.outcome = committed; err != nil {
		d.outcome = commitFailed
	}
	d.settled <- d.outcome
	return err
}

// Abandon has the changes delivered again. It does nothing after Commit.
func (d *Delivery) Abandon() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.outcome == pending {
		d.outcome = abandoned
		d.settled <- d.outcome
	}
}

// Revoked reports whether the lease has ended. Another member may then be processing these changes.
func (d *Delivery) Revoked() bool { return d.lease.ctx.Err() != nil }

// A lease serves one shard of a consumer group.
type lease struct {
	member *member
	shard  uint32
	// Offsets never go back, so committing the offset of the claim changes only the lease.
	claimed *pb.GroupState
	// ctx ends with the lease.
	ctx context.Context
	end context.CancelFunc
	// handOver gives the shard up once its delivery is settled.
	handOver context.CancelFunc
	finished chan struct{}
}

func startLease(member *member, shard uint32, claimed *pb.GroupState) *lease {
	l := &lease{member: member, shard: shard, claimed: claimed, finished: make(chan struct{})}
	l.ctx, l.end = context.WithCancel(member.ctx)
	var reading context.Context
	reading, l.handOver = context.WithCancel(l.ctx)
	member.delivered.recordClaim(l)
	go func() {
		l.deliver(reading)
		l.end()
	}()
	go func() {
		defer close(l.finished)
		if l.keepRenewed() {
			// If this fails, the lease runs out.
			_ = l.commit(member.session.ctx, claimed.Offset, 0)
		}
		l.end()
	}()
	return l
}

func (l *lease) deliver(reading context.Context) {
	options, deliveries := l.member.options, l.member.deliveries
	request := &pb.ReadFeedRequest{Shard: l.shard, MaxChanges: options.MaxChanges, LargeLayouts: options.LargeLayouts}
	for offset := l.claimed.Offset; reading.Err() == nil; {
		batch, err := l.member.session.poll(reading, request, offset)
		if err != nil {
			put(reading, deliveries, nil, err)
			return
		}
		// Waiting must not refer to the delivery, which would keep a forgotten client alive.
		settled := make(chan outcome, 1)
		delivery := &Delivery{FeedBatch: *batch, lease: l, settled: settled}
		if len(batch.Changes) == 0 {
			// The group has to pass other tenants' changes, or it would fall behind retention.
			_ = delivery.Commit(l.ctx)
		} else if !put(reading, deliveries, delivery, nil) {
			return
		}
		select {
		case outcome := <-settled:
			switch outcome {
			case committed:
				offset = batch.NextOffset
			case abandoned:
				// This keeps a handler that always fails from spinning.
				sleep(reading, backoffCap)
			default:
				return
			}
		case <-l.ctx.Done():
		}
	}
}

// keepRenewed returns true when the lease is to be given up, and false when it has been revoked or
// has run out.
func (l *lease) keepRenewed() bool {
	duration := l.member.options.Lease
	for until := time.Now().Add(duration); sleep(l.ctx, min(duration/4, time.Until(until))); {
		// An interrupted renewal could take effect after the lease was given up, so l.ctx is not
		// used.
		ctx, cancel := context.WithDeadline(l.member.session.ctx, until)
		sentAt := time.Now()
		err := l.commit(ctx, l.claimed.Offset, duration)
		cancel()
		if err == nil {
			until = sentAt.Add(duration)
		} else if !Retryable(err) || !time.Now().Before(until) {
			return false
		}
	}
	return true
}

// commit renews the lease for a duration. 0 gives it up.
func (l *lease) commit(ctx context.Context, offset uint64, duration time.Duration) error {
	_, err := l.member.session.feed.UpdateGroup(ctx, &pb.UpdateGroupRequest{
		Shard: l.shard, Group: l.member.options.Group, Action: pb.GroupAction_GROUP_ACTION_COMMIT,
		LeaseMs: uint32(duration.Milliseconds()), Epoch: l.claimed.Epoch, Cursor: atOffset(offset),
	})
	return err
}
