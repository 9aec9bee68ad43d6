package main

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
	"seatgrid/seatgridtest"
)

type testProvider struct {
	onCharge func() error
	refunds  int
}

func (p *testProvider) charge(context.Context, item) error { return p.onCharge() }

func (p *testProvider) refund(context.Context, item) error {
	p.refunds++
	return nil
}

func TestPaymentDecidesTheOrder(t *testing.T) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	client := cluster.Client(t)
	slowPayment := func() error {
		cluster.Advance(t, 20*time.Minute)
		return nil
	}
	for _, c := range []struct {
		name     string
		onCharge func() error
		step     step
		hold     pb.HoldState
		refunds  int
	}{
		{"accepted", func() error { return nil }, paid, pb.HoldState_HOLD_STATE_CONFIRMED, 0},
		{"declined", func() error { return errDeclined }, unpaid, pb.HoldState_HOLD_STATE_RELEASED, 0},
		{"too-slow", slowPayment, refunded, pb.HoldState_HOLD_STATE_EXPIRED, 1},
	} {
		cluster.OpenTrip(t, c.name, "1A")
		orders, err := openStore(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		payments := &testProvider{onCharge: c.onCharge}
		s := &service{cluster: client, orders: orders, payments: payments}
		if err := s.create(c.name, c.name, "buyer", "card"); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		s.finish(ctx, c.name)

		o, _ := orders.get(c.name)
		hold, err := client.GetHold(ctx, &pb.GetHoldRequest{TripId: o.Trip, HoldId: o.HoldID})
		if o.Step != c.step || hold.GetState() != c.hold || payments.refunds != c.refunds {
			t.Errorf("%s: order %s, hold %s (%v), %d refunds",
				c.name, o.Step, hold.GetState(), err, payments.refunds)
		}
	}
}

func TestADelayedHoldCannotTakeASeatForARefusedOrder(t *testing.T) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	cluster.OpenTrip(t, "coach", "1A")
	client := cluster.Client(t)
	rival := &pb.HoldRequest{TripId: "coach", Seats: []string{"1A"}}
	if _, err := client.Hold(t.Context(), rival); err != nil {
		t.Fatal(err)
	}
	s := &service{cluster: client}
	o := &order{ID: "order", Trip: "coach", Buyer: "buyer", HoldID: seatgrid.NewID()}
	if next, err := s.hold(t.Context(), o); next != unpaid || err != nil {
		t.Fatalf("got step %s and %v", next, err)
	}
	if _, err := client.Release(t.Context(), &pb.ReleaseRequest{TripId: "coach", HoldId: rival.HoldId}); err != nil {
		t.Fatal(err)
	}

	delayed := &pb.HoldBestRequest{TripId: o.Trip, HoldId: o.HoldID, BuyerId: o.Buyer, Reference: o.ID, Quantity: 1}
	var refused *seatgrid.RefusedError
	if _, err := client.HoldBest(t.Context(), delayed); !errors.As(err, &refused) {
		t.Errorf("the delayed hold got %v", err)
	}
}

func TestADisplacedOrderStaysPaidAndGetsItsSeatBack(t *testing.T) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	cluster.OpenTrip(t, "coach", "1A")
	client := cluster.Client(t)
	orders, err := openStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	s := &service{cluster: client, orders: orders, payments: &testProvider{onCharge: func() error { return nil }}}
	if err := s.create("order", "coach", "buyer", "card"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s.finish(ctx, "order")
	go s.followFeed(ctx)
	update := func(update *pb.TripUpdate, wantSeats ...string) *pb.Receipt {
		reply, err := client.UpdateTrip(ctx, &pb.UpdateTripRequest{TripId: "coach", Update: update, Displace: true})
		if err != nil {
			t.Fatal(err)
		}
		for ; ; time.Sleep(10 * time.Millisecond) {
			o, _ := orders.get("order")
			if o.Step == paid && slices.Equal(o.Seats, wantSeats) {
				return reply.Receipt
			} else if ctx.Err() != nil {
				t.Fatalf("the order is %s with %v, want %v", o.Step, o.Seats, wantSeats)
			}
		}
	}

	block := update(&pb.TripUpdate{Block: &pb.NewBlock{Seats: []string{"1A"}}}).BlockId
	update(&pb.TripUpdate{Unblock: [][]byte{block}}, "1A")
}

// paidOrder buys the only seat of the trip "early". The trip "late" has another.
func paidOrder(t *testing.T) (context.Context, *seatgridtest.Cluster, *service, *testProvider) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	cluster.OpenTrip(t, "early", "1A")
	cluster.OpenTrip(t, "late", "2B")
	orders, err := openStore(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	payments := &testProvider{onCharge: func() error { return nil }}
	s := &service{cluster: cluster.Client(t), orders: orders, payments: payments}
	if err := s.create("order", "early", "buyer", "card"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	s.finish(ctx, "order")
	return ctx, cluster, s, payments
}

func TestTheFeeDecidesAnExchange(t *testing.T) {
	ctx, cluster, s, payments := paidOrder(t)
	slowPayment := func() error {
		cluster.Advance(t, 20*time.Minute)
		return nil
	}
	for _, c := range []struct {
		id         string
		onCharge   func() error
		trip, seat string
		refunds    int
	}{
		{"declined", func() error { return errDeclined }, "early", "1A", 0},
		{"too-slow", slowPayment, "early", "1A", 1},
		{"accepted", func() error { return nil }, "late", "2B", 1},
		{"accepted", func() error { panic("a repeated request was charged") }, "late", "2B", 1},
	} {
		payments.onCharge = c.onCharge
		if err := s.beginExchange("order", c.id, "late"); err != nil {
			t.Fatal(err)
		}
		s.finish(ctx, "order")
		o, _ := s.orders.get("order")
		if o.Step != paid || o.Trip != c.trip || !slices.Equal(o.Seats, []string{c.seat}) || payments.refunds != c.refunds {
			t.Errorf("%s: the order is %s with %v on %s, %d refunds", c.id, o.Step, o.Seats, o.Trip, payments.refunds)
		}
	}
	o, _ := s.orders.get("order")
	if lines := linesOf(o); len(lines) != 2 || !lines[0].Cancelled || lines[1].Cancelled {
		t.Errorf("a restored cluster would load %+v", lines)
	}
}

func TestAnOrderFollowsABookingThatOthersHaveReplaced(t *testing.T) {
	ctx, _, s, payments := paidOrder(t)
	replace := func(trip string) []byte {
		o, _ := s.orders.get("order")
		seat := &pb.HoldBestRequest{TripId: trip, Reference: o.ID, Quantity: 1}
		reply, err := s.cluster.HoldExchange(ctx, &pb.HoldExchangeRequest{
			Parts:    []*pb.BundlePart{{Hold: &pb.BundlePart_Best{Best: seat}}},
			Replaces: []*pb.ReplacedBooking{{TripId: o.Trip, HoldId: o.HoldID}},
			Confirm:  true,
		})
		if err != nil {
			t.Fatal(err)
		}
		return reply.Bundle.BundleId
	}

	replace("late")
	feed, stopFeed := context.WithCancel(ctx)
	go s.followFeed(feed)
	for o, _ := s.orders.get("order"); o.Step != paid || o.Trip != "late"; o, _ = s.orders.get("order") {
		if o.Step == refunded || ctx.Err() != nil {
			t.Fatalf("the order is %s on %s", o.Step, o.Trip)
		}
		time.Sleep(10 * time.Millisecond)
	}
	stopFeed()

	// This refund begins before the service has heard of the new booking.
	id := replace("early")
	if _, err := s.reopen("order", cancelling); err != nil {
		t.Fatal(err)
	}
	s.finish(ctx, "order")
	booking, err := s.cluster.GetHold(ctx, &pb.GetHoldRequest{TripId: "early", HoldId: id})
	if booking.GetState() != pb.HoldState_HOLD_STATE_CANCELLED || payments.refunds != 1 {
		t.Errorf("the new booking is %s (%v) after %d refunds", booking.GetState(), err, payments.refunds)
	}
}
