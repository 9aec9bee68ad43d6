package main

import (
	"context"
	"errors"
	"log"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

const feedGroup = "go-booking"

// followFeed issues a ticket again when its booking is reseated, displaced or replaced, and refunds it
// when the booking is cancelled. A change may be delivered twice, which has no further effect.
func (s *service) followFeed(ctx context.Context) {
	for ctx.Err() == nil {
		err := s.consume(ctx)
		var expired *seatgrid.CursorExpiredError
		if errors.As(err, &expired) {
			err = errors.Join(err, s.resynchronise(ctx, expired.Shard))
		}
		log.Printf("change feed: %v; retrying", err)
		time.Sleep(retryPause)
	}
}

func (s *service) consume(ctx context.Context) error {
	consumer, err := s.cluster.Consume(ctx, seatgrid.ConsumerOptions{Group: feedGroup})
	if err != nil {
		return err
	}
	defer consumer.Close()
	for {
		delivery, err := consumer.Next(ctx)
		if err != nil {
			return err
		}
		for _, change := range delivery.Changes {
			switch change.GetChange().GetKind() {
			case pb.ChangeKind_CHANGE_KIND_SWAPPED_IN:
				err = s.reissue(ctx, change.Reference)
			case pb.ChangeKind_CHANGE_KIND_SWAPPED_OUT:
				// The booking stays valid without a seat, so no SWAPPED_IN follows yet.
				if change.FormerPlaces {
					err = s.reissue(ctx, change.Reference)
				}
			case pb.ChangeKind_CHANGE_KIND_CANCELLED:
				if len(change.GetExchange().GetReplacedBy()) > 0 {
					// The buyer has another seat, and is owed no refund.
					err = s.reissue(ctx, change.Reference)
				} else {
					// Reading the booking would not do: a deleted trip looks like an archived one.
					err = s.noteCancel(ctx, change.Reference)
				}
			}
			if err != nil {
				return err
			}
		}
		// The orders are stored first, so that a crash loses no change.
		if err := delivery.Commit(ctx); err != nil {
			return err
		}
	}
}

// resynchronise checks every ticket after changes were missed, and moves the group past the gap.
func (s *service) resynchronise(ctx context.Context, shard uint32) error {
	end, err := s.cluster.ReadFeed(ctx, &pb.ReadFeedRequest{
		Shard: shard, From: &pb.FeedCursor{At: &pb.FeedCursor_End{End: true}},
	})
	if err != nil {
		return err
	}
	for _, o := range s.orders.all() {
		if err := s.reissue(ctx, o.ID); err != nil {
			return err
		}
	}
	_, err = s.cluster.UpdateGroup(ctx, &pb.UpdateGroupRequest{
		Shard: shard, Group: feedGroup, Action: pb.GroupAction_GROUP_ACTION_RESET,
		Cursor: &pb.FeedCursor{At: &pb.FeedCursor_Offset{Offset: end.NextOffset}},
	})
	return err
}

// noteCancel refunds an order. One that is being exchanged first settles its fee.
func (s *service) noteCancel(ctx context.Context, id string) error {
	defer s.orders.lock(id)()
	o, _ := s.orders.get(id)
	switch {
	case o.Step.exchanging():
		o.Cancelled = true
	case o.Step == paid || o.Step == issuing:
		o.Step = cancelling
	default:
		return nil
	}
	go s.finish(ctx, id)
	return s.save(o)
}

// reissue skips an order that is not confirmed yet or is being exchanged, because it has still
// to read its booking.
func (s *service) reissue(ctx context.Context, id string) error {
	reopened, err := s.reopen(id, issuing)
	if reopened {
		go s.finish(ctx, id)
	}
	return err
}
