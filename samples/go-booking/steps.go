package main

import (
	"context"
	"errors"
	"fmt"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

// take executes an order's step and returns the next one. After an error the step is repeated.
func (s *service) take(ctx context.Context, o *order) (step, error) {
	if o.Step.exchanging() {
		return s.takeExchangeStep(ctx, o)
	}
	switch o.Step {
	case holding:
		return s.hold(ctx, o)
	case pinning:
		// This keeps the hold from expiring during a payment of normal length.
		_, err := s.cluster.BeginPayment(ctx, &pb.BeginPaymentRequest{
			TripId: o.Trip, HoldId: o.HoldID, CommandId: seatgrid.DeriveID(o.ID + "/payment"),
		})
		return choose(err, charging, releasing)
	case charging:
		err := s.payments.charge(ctx, fareOf(*o))
		if errors.Is(err, errDeclined) {
			return releasing, nil
		}
		return confirming, err
	case confirming:
		_, err := s.cluster.Confirm(ctx, &pb.ConfirmRequest{TripId: o.Trip, HoldId: o.HoldID})
		if s.bug == ignoredConfirm {
			return choose(err, issuing, paid)
		}
		return choose(err, issuing, refunding)
	case issuing:
		return s.issue(ctx, o)
	case releasing:
		// A refusal means that the hold has already ended.
		_, err := s.cluster.Release(ctx, &pb.ReleaseRequest{TripId: o.Trip, HoldId: o.HoldID})
		return choose(err, unpaid, unpaid)
	case cancelling:
		return s.cancel(ctx, o)
	case refunding:
		return refunded, s.payments.refund(ctx, fareOf(*o))
	}
	return o.Step, fmt.Errorf("unknown step %q", o.Step)
}

func (s *service) hold(ctx context.Context, o *order) (step, error) {
	if s.bug == newIDPerRetry {
		o.HoldID = seatgrid.NewID()
	}
	// A request from before a crash may still be on its way. It must not get a seat once the order
	// has ended as unpaid.
	reply, err := s.cluster.HoldBest(ctx, &pb.HoldBestRequest{
		TripId: o.Trip, HoldId: o.HoldID, BuyerId: o.Buyer, Reference: o.ID, Quantity: 1,
	}, seatgrid.FinalRefusal())
	var invalid *seatgrid.InvalidError
	if errors.As(err, &invalid) {
		return unpaid, nil
	}
	o.Seats = reply.GetHeld().GetSeats()
	return choose(err, pinning, unpaid)
}

// issue makes the ticket from the booking as it is now, which may be on other seats than the hold.
func (s *service) issue(ctx context.Context, o *order) (step, error) {
	if s.bug == ignoredReseating {
		return paid, nil
	}
	booking, err := s.cluster.GetHold(ctx, &pb.GetHoldRequest{TripId: o.Trip, HoldId: o.HoldID})
	var refused *seatgrid.RefusedError
	if errors.As(err, &refused) && refused.Code == pb.Code_CODE_TRIP_NOT_FOUND {
		// The trip was archived after its run, with its bookings.
		return paid, nil
	}
	// A restored cluster can lack the booking, or have only its hold, until it has been loaded. So a
	// read is no reason for a refund. The confirm decides, and it waits for the cluster to reopen.
	if err != nil {
		return choose(err, issuing, confirming)
	}
	if booking.State == pb.HoldState_HOLD_STATE_CANCELLED {
		if o.followReplacement(booking) {
			return issuing, nil
		}
		return refunding, nil
	}
	if booking.State == pb.HoldState_HOLD_STATE_PAYING && len(o.Replaced) > 0 {
		// The old booking can be seen cancelled shortly before the new one is confirmed.
		return issuing, errors.New("the new booking is being confirmed")
	}
	if booking.State != pb.HoldState_HOLD_STATE_CONFIRMED {
		return confirming, nil
	}
	o.Seats = booking.Seats
	return paid, nil
}

func (s *service) cancel(ctx context.Context, o *order) (step, error) {
	_, err := s.cluster.Cancel(ctx, &pb.CancelRequest{TripId: o.Trip, HoldId: o.HoldID})
	if s.bug == lostRelease {
		return refunding, nil
	}
	var refused *seatgrid.RefusedError
	if errors.As(err, &refused) && refused.Code == pb.Code_CODE_HOLD_CANCELLED {
		// If it was replaced, the new booking must be cancelled instead.
		var booking *pb.GetHoldResponse
		booking, err = s.cluster.GetHold(ctx, &pb.GetHoldRequest{TripId: o.Trip, HoldId: o.HoldID})
		if o.followReplacement(booking) {
			return cancelling, nil
		}
	}
	return choose(err, refunding, refunding)
}

// choose picks the next step from the result of a call. Only a refusal is a definite no: after any
// other error the command may have been executed, so the error is returned for a retry.
func choose(err error, ifDone, ifRefused step) (step, error) {
	var refused *seatgrid.RefusedError
	switch {
	case !errors.As(err, &refused):
		return ifDone, err
	case refused.Code == pb.Code_CODE_CLUSTER_CLOSED:
		// This says nothing about the order: its booking may stand. The step is repeated until an
		// operator has reopened the restored cluster.
		return ifDone, err
	case refused.Code == pb.Code_CODE_HOLD_CONFIRMED,
		refused.Code == pb.Code_CODE_HOLD_FENCED && refused.Superseded:
		// An earlier attempt succeeded and still stands, perhaps on other seats.
		return ifDone, nil
	}
	return ifRefused, nil
}
