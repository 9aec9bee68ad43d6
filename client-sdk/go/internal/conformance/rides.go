package main

import (
	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func rideJSON(it *pb.Ride) object {
	if it == nil {
		return nil
	}
	group := func(it *pb.RideGroup) []any { return []any{it.Zone, it.Quantity} }
	gap := func(it *pb.MissingPlaces) []any { return []any{legsJSON(it.Legs), it.Quantity} }
	ride := object{
		"from_stop": it.FromStop, "to_stop": it.ToStop, "legs": nil, "shortened": it.Shortened,
		"quantity": it.Quantity, "groups": each(it.Groups, group), "missing": each(it.Missing, gap),
		"displaced": it.Displaced, "other_zones": list(it.OtherZones),
	}
	if it.Legs != nil {
		ride["legs"] = legsJSON(it.Legs)
	}
	return ride
}

func planJSON(it *pb.PreviewUpdateResponse) object {
	move := func(it *pb.Move) object {
		return object{
			"hold_id": seatgrid.FormatID(it.Hold.HoldId), "is_kept": it.IsKept, "ends_if_forced": it.EndsIfForced,
			"new_ride": rideJSON(it.NewRide), "new_segments": each(it.NewSegments, segmentJSON),
		}
	}
	return object{
		"displaced": it.GetDisplaced(), "seated": it.GetSeated(), "ends_if_forced": it.GetEndsIfForced(),
		"only_shortened": it.GetOnlyShortened(), "moves": each(it.GetMoves(), move),
	}
}
