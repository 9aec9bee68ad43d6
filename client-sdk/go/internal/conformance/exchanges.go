package main

import (
	"seatgrid"
	pb "seatgrid/seatgridpb"
)

type replacedBooking struct {
	Trip       string
	HoldID     id `json:"hold_id"`
	Seats      []string
	Quantity   uint32
	Fence      uint64
	IfRevision uint64 `json:"if_revision"`
}

func exchanges(c *seatgrid.Client, r *request) (object, error) {
	switch r.Op {
	case "hold_exchange", "exchange":
		return bundleJSON(c.HoldExchange(ctx, &pb.HoldExchangeRequest{
			BundleId: r.BundleID, Confirm: r.Op == "exchange", TakeBlocked: r.TakeBlocked,
			Parts: each(r.Trips, func(trip string) *pb.BundlePart { return seatsPart(trip, r) }),
			Replaces: each(r.Replaces, func(it replacedBooking) *pb.ReplacedBooking {
				return &pb.ReplacedBooking{
					TripId: it.Trip, HoldId: it.HoldID, Seats: it.Seats, Quantity: it.Quantity,
					Fence: it.Fence, IfRevision: it.IfRevision,
				}
			}),
		}, r.callOptions()...))
	case "rebook":
		rebook := &pb.RebookRequest{TripId: r.Trip, ToTripIds: r.ToTrips, All: r.All, DryRun: r.DryRun}
		for _, hold := range r.HoldIDs {
			rebook.HoldIds = append(rebook.HoldIds, hold)
		}
		it, err := c.Rebook(ctx, rebook)
		return object{
			"bookings": each(it.GetBookings(), rebookingJSON), "remaining": it.GetRemaining(),
			"suggestions": each(it.GetSuggestions(), departureJSON),
		}, err
	case "list_departures":
		found := []object{}
		err := pages(func(token string) (string, error) {
			page, err := c.ListDepartures(ctx, &pb.ListDeparturesRequest{
				FromStop: r.FromStop, ToStop: r.ToStop, AfterMs: r.AfterMs, BeforeMs: r.BeforeMs,
				Prefix: r.Prefix, PageToken: token,
			})
			found = append(found, each(page.GetDepartures(), departureJSON)...)
			return page.GetNextPageToken(), err
		})
		return object{"departures": found}, err
	}
	return nil, errUnknownOp
}

func linkJSON(it *pb.BookingLink) object {
	return object{"trip": it.TripId, "hold_id": seatgrid.FormatID(it.HoldId)}
}

func exchangeJSON(it *pb.ExchangeLinks) object {
	if it == nil {
		return nil
	}
	return object{"replaces": each(it.Replaces, linkJSON), "replaced_by": each(it.ReplacedBy, linkJSON), "rebooked": it.Rebooked}
}

func departureJSON(it *pb.Departure) object {
	return object{
		"trip": it.TripId, "title": it.Title, "legs": legsJSON(it.Legs), "from_stop": it.FromStop, "to_stop": it.ToStop,
		"departure_ms": it.DepartureMs, "arrival_ms": it.ArrivalMs, "names_id": namesID(it.NamesId),
	}
}

func rebookingJSON(it *pb.Rebooking) object {
	result := object{
		"hold_id": seatgrid.FormatID(it.HoldId), "buyer": it.BuyerId, "reference": it.Reference, "quantity": it.Quantity,
		"from_stop": it.FromStop, "to_stop": it.ToStop, "left": nil, "new_ride": nil,
	}
	if it.Left == pb.LeftReason_LEFT_REASON_UNSPECIFIED {
		result["new_ride"] = newRideJSON(it)
	} else {
		result["left"] = name(it.Left, "LEFT_REASON_")
	}
	return result
}

func newRideJSON(it *pb.Rebooking) object {
	ride := object{
		"trip": it.ToTripId, "hold_id": nil, "seats": list(it.Places.GetSeats()), "other_zones": list(it.OtherZones),
		"departure_ms": it.DepartureMs, "arrival_ms": it.ArrivalMs, "later_by_ms": it.LaterByMs,
		"missed_trips": list(it.MissedTripIds),
	}
	if len(it.NewHoldId) > 0 {
		ride["hold_id"] = seatgrid.FormatID(it.NewHoldId)
	}
	return ride
}
