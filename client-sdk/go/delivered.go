package seatgrid

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	pb "seatgrid/seatgridpb"
)

// deliveredOffsets finds out whether a consumer has delivered a change that a restore has lost. The
// group's offset cannot show that, because the restore has moved it back too.
type deliveredOffsets struct {
	session *session
	// checkIsDue wakes a waiting Next.
	checkIsDue chan struct{}
	// turn is held during a check, so that a concurrent Next does not deliver before its result.
	turn chan struct{}

	mu sync.Mutex
	// offsets has the offset after each shard's last delivered change, also after its lease.
	offsets map[uint32]uint64
	// unchecked has the shards whose offset must be checked before the next delivery.
	unchecked map[uint32]bool
	// leases has each shard's latest lease.
	leases map[uint32]*lease
	// history is the id under which the other offsets were read or checked.
	history uint64
}

func newDeliveredOffsets(s *session) *deliveredOffsets {
	return &deliveredOffsets{
		session: s, checkIsDue: make(chan struct{}, 1), turn: make(chan struct{}, 1),
		offsets: map[uint32]uint64{}, unchecked: map[uint32]bool{}, leases: map[uint32]*lease{},
		history: s.topology.knownHistory(),
	}
}

// recordClaim has all offsets checked, because the claim may follow a restore.
func (d *deliveredOffsets) recordClaim(l *lease) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leases[l.shard] = l
	d.markAllUnchecked()
}

func (d *deliveredOffsets) markAllUnchecked() {
	for shard := range d.offsets {
		d.unchecked[shard] = true
	}
}

// dueShards also notices a new history, which is all that a member without shards can see.
func (d *deliveredOffsets) dueShards() []uint32 {
	history := d.session.topology.knownHistory()
	d.mu.Lock()
	defer d.mu.Unlock()
	if history != d.history {
		d.history = history
		d.markAllUnchecked()
	}
	return slices.Sorted(maps.Keys(d.unchecked))
}

func (d *deliveredOffsets) wakeIfDue() {
	if len(d.dueShards()) > 0 {
		signal(d.checkIsDue)
	}
}

// check returns the error for the first offset that belongs to a lost history. An offset that
// cannot be checked stays due.
func (d *deliveredOffsets) check(ctx context.Context) error {
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, shard := range d.dueShards() {
		if err := d.checkShard(ctx, shard); err != nil {
			return err
		}
	}
	return nil
}

func (d *deliveredOffsets) checkShard(ctx context.Context, shard uint32) error {
	d.mu.Lock()
	offset, isKnown := d.offsets[shard]
	current := d.leases[shard]
	// A claim during the read makes the shard due again.
	delete(d.unchecked, shard)
	d.mu.Unlock()
	if !isKnown {
		return nil
	}

	_, err := d.session.feed.ReadFeed(ctx, &pb.ReadFeedRequest{Shard: shard, From: atOffset(offset), MaxChanges: 1})
	var expired *CursorExpiredError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &expired):
		d.markUnchecked(shard)
		if ctx.Err() == nil {
			slog.Warn("seatgrid: failed to check a delivered offset", "shard", shard, "error", err)
		}
		return ctx.Err()
	}
	d.forget(shard)
	if !expired.LostHistory {
		return nil
	}
	// As after a failed read, the shard is claimed again, at the offset that the group has then.
	current.handOver()
	return err
}

func (d *deliveredOffsets) markUnchecked(shard uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, isKnown := d.offsets[shard]; isKnown {
		d.unchecked[shard] = true
	}
}

// forget lets the consumer go on after the application has been told of an expired offset.
func (d *deliveredOffsets) forget(shard uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.offsets, shard)
	delete(d.unchecked, shard)
}

// recordDelivery returns false if the batch has to wait, because its offset would replace one that
// is still unchecked.
func (d *deliveredOffsets) recordDelivery(batch FeedBatch) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.unchecked[batch.Shard] {
		return false
	}
	d.offsets[batch.Shard] = batch.Changes[len(batch.Changes)-1].Offset + 1
	return true
}
