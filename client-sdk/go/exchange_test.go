package seatgrid_test

import (
	"errors"
	"testing"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func exchangeFor(trip, seat string, old *pb.ReplacedBooking) *pb.HoldExchangeRequest {
	part := &pb.BundlePart{Hold: &pb.BundlePart_Seats{Seats: hold(trip, seat)}}
	return &pb.HoldExchangeRequest{Parts: []*pb.BundlePart{part}, Replaces: []*pb.ReplacedBooking{old}, Confirm: true}
}

func anExchangeChecksTheBookingThatWasRead(t *testing.T, c *seatgrid.Client, trip string) {
	expectRefusal := func(request *pb.HoldExchangeRequest, code pb.Code) {
		t.Helper()
		var refused *seatgrid.RefusedError
		if _, err := c.HoldExchange(ctx, request); !errors.As(err, &refused) || refused.Code != code {
			t.Fatalf("got %v, want %v", err, code)
		}
	}
	id := seatgrid.NewID()
	read := func() *pb.ReplacedBooking {
		booking, err := c.GetHold(ctx, &pb.GetHoldRequest{TripId: trip, HoldId: id})
		check(t, err)
		return seatgrid.Replacing(booking)
	}
	_, err := c.Hold(ctx, &pb.HoldRequest{TripId: trip, HoldId: id, Seats: []string{"A", "B"}})
	check(t, err)
	whileHeld := read()
	_, err = c.Confirm(ctx, &pb.ConfirmRequest{TripId: trip, HoldId: id})
	check(t, err)
	whileWhole := read()
	_, err = c.Cancel(ctx, &pb.CancelRequest{TripId: trip, HoldId: id, Seats: []string{"B"}})
	check(t, err)
	expectRefusal(exchangeFor(trip, "B", whileWhole), pb.Code_CODE_VERSION_MISMATCH)

	exchange := exchangeFor(trip, "B", whileHeld)
	booked, err := c.HoldExchange(ctx, exchange)
	check(t, err)
	_, err = c.Swap(ctx, &pb.SwapRequest{TripId: trip, HoldId: exchange.BundleId, Give: []string{"B"}, Take: []string{"A"}})
	check(t, err)
	beforeSwap := seatgrid.Replacing(booked.Bundle.Parts[0])
	// A node checks the revision before the fence.
	beforeSwap.IfRevision = 0
	expectRefusal(exchangeFor(trip, "B", beforeSwap), pb.Code_CODE_HOLD_FENCED)
	// The replay says that the changed booking stands.
	expectRefusal(exchange, pb.Code_CODE_HOLD_CONFIRMED)
}

func anEmptySelectionIsNotEverything(t *testing.T, c *seatgrid.Client, trip string) {
	none := &pb.ReplacedBooking{TripId: trip, HoldId: seatgrid.NewID(), Seats: []string{}}
	_, ofExchange := c.HoldExchange(ctx, exchangeFor(trip, "A", none))
	_, ofRebook := c.Rebook(ctx, &pb.RebookRequest{TripId: trip, HoldIds: [][]byte{}})
	for field, err := range map[string]error{"seats": ofExchange, "hold_ids": ofRebook} {
		var invalid *seatgrid.InvalidError
		if !errors.As(err, &invalid) || invalid.Field != field {
			t.Errorf("an empty %s got %v", field, err)
		}
	}
}
