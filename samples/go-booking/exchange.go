package main

import (
	"context"
	"errors"
	"slices"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

var (
	errNoOrder          = errors.New("there is no such order")
	errNotPaid          = errors.New("the order is not paid")
	errExchangeIDReused = errors.New("this id belongs to another exchange")
)

// beginExchange stores the request to move a paid order to a trip. Repeating it has no effect.
func (s *service) beginExchange(orderID, id, trip string) error {
	defer s.orders.lock(orderID)()
	o, exists := s.orders.get(orderID)
	earlier := slices.IndexFunc(o.Exchanges, func(e exchange) bool { return e.ID == id })
	switch {
	case !exists:
		return errNoOrder
	case earlier >= 0 && o.Exchanges[earlier].Trip != trip:
		return errExchangeIDReused
	case earlier >= 0:
		return nil
	case o.Step != paid && o.Step != issuing:
		return errNotPaid
	}
	o.Exchanges = append(slices.Clip(o.Exchanges), exchange{id, booking{trip, seatgrid.NewID()}})
	o.Step = holdingExchange
	return s.save(o)
}

// takeExchangeStep is like take. The old booking stays valid until the confirm, which books the new
// seat and cancels the old one, or does neither.
func (s *service) takeExchangeStep(ctx context.Context, o *order) (step, error) {
	e := o.Exchanges[len(o.Exchanges)-1]
	// Either booking may have changed meanwhile, so the ticket is issued again in any case.
	done := issuing
	if o.Cancelled {
		done = cancelling
	}
	switch o.Step {
	case holdingExchange:
		seat := &pb.HoldBestRequest{TripId: e.Trip, BuyerId: o.Buyer, Reference: o.ID, Quantity: 1}
		_, err := s.cluster.HoldExchange(ctx, &pb.HoldExchangeRequest{
			BundleId: e.HoldID,
			Parts:    []*pb.BundlePart{{Hold: &pb.BundlePart_Best{Best: seat}}},
			Replaces: []*pb.ReplacedBooking{{TripId: o.Trip, HoldId: o.HoldID}},
		}, seatgrid.FinalRefusal())
		var invalid *seatgrid.InvalidError
		if errors.As(err, &invalid) {
			return done, nil
		}
		return choose(err, chargingFee, done)
	case chargingFee:
		err := s.payments.charge(ctx, feeOf(*o, e))
		if errors.Is(err, errDeclined) {
			return releasingExchange, nil
		}
		return confirmingExchange, err
	case confirmingExchange:
		_, err := s.cluster.ConfirmBundle(ctx, &pb.ConfirmBundleRequest{TripId: e.Trip, BundleId: e.HoldID})
		if err == nil {
			o.moveTo(e.booking)
		}
		if s.bug == keptFee {
			return choose(err, done, done)
		}
		return choose(err, done, refundingFee)
	case releasingExchange:
		_, err := s.cluster.ReleaseBundle(ctx, &pb.ReleaseBundleRequest{TripId: e.Trip, BundleId: e.HoldID})
		return choose(err, done, done)
	default:
		return done, s.payments.refund(ctx, feeOf(*o, e))
	}
}

// followReplacement moves the order to the booking that has replaced its cancelled one, and reports
// whether there is one. Staff cause that when they rebook the passengers of a trip.
func (o *order) followReplacement(cancelled *pb.GetHoldResponse) bool {
	next := cancelled.GetExchange().GetReplacedBy()
	if len(next) > 0 {
		o.moveTo(booking{next[0].TripId, next[0].HoldId})
	}
	return len(next) > 0
}

func (o *order) moveTo(next booking) {
	o.Replaced = append(slices.Clip(o.Replaced), booking{o.Trip, o.HoldID})
	o.Trip, o.HoldID, o.Seats = next.Trip, next.HoldID, nil
}
