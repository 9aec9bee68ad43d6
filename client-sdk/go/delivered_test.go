package seatgrid

import (
	"context"
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc"

	pb "seatgrid/seatgridpb"
)

// A scriptedFeed answers every read with one error, and records the offsets.
type scriptedFeed struct {
	pb.FeedClient
	err   error
	reads []uint64
}

func (f *scriptedFeed) ReadFeed(_ context.Context, request *pb.ReadFeedRequest, _ ...grpc.CallOption) (*pb.ReadFeedResponse, error) {
	f.reads = append(f.reads, request.From.GetOffset())
	return &pb.ReadFeedResponse{}, f.err
}

func batchAt(shard uint32, offset uint64) FeedBatch {
	return FeedBatch{Shard: shard, Changes: []*pb.FeedChange{{Offset: offset}}, NextOffset: offset + 5}
}

// afterDelivery has delivered the change 18 of shard 0.
func afterDelivery(t *testing.T) (*script, *deliveredOffsets, *scriptedFeed) {
	s := newScript(t)
	feed := &scriptedFeed{}
	s.session.feed = feed
	delivered := newDeliveredOffsets(s.session)
	delivered.recordClaim(&lease{shard: 0, handOver: func() {}})
	delivered.recordDelivery(batchAt(0, 18))
	if err := delivered.check(t.Context()); err != nil || len(feed.reads) > 0 {
		t.Fatalf("got %v and the reads %v without a reason for a check", err, feed.reads)
	}
	return s, delivered, feed
}

func TestALostChangeIsReportedOnce(t *testing.T) {
	restored := viewOf("staging", "a", 1, 1)
	restored.History = 1
	for name, cause := range map[string]func(*script, *deliveredOffsets){
		"after a claim of another shard": func(_ *script, d *deliveredOffsets) { d.recordClaim(&lease{shard: 1}) },
		"in a new history":               func(s *script, _ *deliveredOffsets) { s.answerTopology(2, restored) },
	} {
		t.Run(name, func(t *testing.T) {
			s, delivered, feed := afterDelivery(t)
			feed.err = &CursorExpiredError{LostHistory: true}
			cause(s, delivered)
			if err := delivered.check(t.Context()); !errors.Is(err, feed.err) {
				t.Fatalf("got %v", err)
			}
			delivered.recordClaim(&lease{shard: 0})
			if err := delivered.check(t.Context()); err != nil || !slices.Equal(feed.reads, []uint64{19}) {
				t.Errorf("got %v and the reads %v", err, feed.reads)
			}
		})
	}
}

func TestAnOffsetThatIsNoLongerRetainedIsForgotten(t *testing.T) {
	_, delivered, feed := afterDelivery(t)
	feed.err = &CursorExpiredError{FirstOffset: 100}
	for range 2 {
		delivered.recordClaim(&lease{shard: 0})
		if err := delivered.check(t.Context()); err != nil || len(feed.reads) != 1 {
			t.Fatalf("got %v and the reads %v", err, feed.reads)
		}
	}
}

func TestAFailedCheckIsRepeatedAndDelaysOnlyItsShard(t *testing.T) {
	_, delivered, feed := afterDelivery(t)
	feed.err = ErrUnavailable
	delivered.recordClaim(&lease{shard: 1})
	if err := delivered.check(t.Context()); err != nil {
		t.Fatal(err)
	}
	if delivered.recordDelivery(batchAt(0, 1000)) || !delivered.recordDelivery(batchAt(1, 7)) {
		t.Fatal("only the unchecked shard must wait")
	}
	feed.err = nil
	if err := delivered.check(t.Context()); err != nil || !slices.Equal(feed.reads, []uint64{19, 19}) {
		t.Fatalf("got %v and the reads %v", err, feed.reads)
	}
	if !delivered.recordDelivery(batchAt(0, 1000)) {
		t.Error("the checked shard still waits")
	}
}
