package main

import (
	"context"
	"fmt"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func queries(c *seatgrid.Client, r *request) (object, error) {
	found := []string{}
	switch r.Op {
	case "shard_of":
		return object{"shard": c.ShardOf(r.Trip)}, nil
	case "get_trip":
		it, err := getTrip(c, r)
		seats, classes, totals := object{}, object{}, it.GetTotals()
		for _, seat := range it.GetSeats() {
			seats[seat.Name] = name(seat.State, "SEAT_STATE_")
		}
		for _, class := range it.GetClasses() {
			classes[class.Name] = class.Available
		}
		return object{
			"version": it.GetVersion(), "seats": seats, "classes": classes, "names_id": namesID(it.GetNamesId()),
			"free": totals.GetFree(), "held": totals.GetHeld(), "sold": totals.GetSold(),
			"departed_stops": it.GetProgress().GetDepartedStops(),
			"displaced":      []uint32{it.GetDisplaced().GetBookings(), it.GetDisplaced().GetPassengers()},
		}, err
	case "get_hold":
		it, err := c.GetHoldAfter(ctx, &pb.GetHoldRequest{TripId: r.Trip, HoldId: r.HoldID}, after(r))
		return object{
			"state": name(it.GetState(), "HOLD_STATE_"), "seats": list(it.GetSeats()), "buyer": it.GetBuyerId(),
			"reference": it.GetReference(), "fence": it.GetFence(), "fare_class": it.GetFareClass(),
			"segments": each(it.GetSegments(), segmentJSON), "booked_to_stop": it.GetBookedToStop(),
			"former_places": it.GetFormerPlaces(), "ride": rideJSON(it.GetRide()), "revision": it.GetRevision(),
			"exchange": exchangeJSON(it.GetExchange()),
		}, err
	case "map_names":
		it, err := c.MapNames(ctx, &pb.MapNamesRequest{TripId: r.Trip, NamesId: uint64(r.NamesID)})
		result := object{"names_id": namesID(it.GetNamesId()), "legs": nil, "zone": nil}
		if legs, ok := seatgrid.MapLegs(it, &pb.Legs{From: r.Legs[0], To: r.Legs[1]}); ok {
			result["legs"] = legsJSON(legs)
		}
		if zone, ok := seatgrid.MapZone(it, r.Zone); ok {
			result["zone"] = zone
		}
		return result, err
	case "list_trips":
		err := pages(func(token string) (string, error) {
			page, err := c.ListTrips(ctx, &pb.ListTripsRequest{Prefix: r.Prefix, PageToken: token})
			found = append(found, each(page.GetTrips(), (*pb.TripSummary).GetTripId)...)
			return page.GetNextPageToken(), err
		})
		return object{"trips": found}, err
	case "list_holds":
		err := pages(func(token string) (string, error) {
			page, err := c.ListHolds(ctx, &pb.ListHoldsRequest{TripId: r.Trip, Displaced: r.Displaced, PageToken: token})
			for _, hold := range page.GetHolds() {
				found = append(found, seatgrid.FormatID(hold.HoldId))
			}
			return page.GetNextPageToken(), err
		})
		return object{"hold_ids": found}, err
	case "list_seasons":
		err := pages(func(token string) (string, error) {
			page, err := c.ListSeasons(ctx, &pb.ListSeasonsRequest{Prefix: r.Prefix, PageToken: token})
			found = append(found, each(page.GetSeasons(), (*pb.Season).GetName)...)
			return page.GetNextPageToken(), err
		})
		return object{"seasons": found}, err
	}
	return nil, errUnknownOp
}

func getTrip(c *seatgrid.Client, r *request) (*pb.GetTripResponse, error) {
	read := &pb.GetTripRequest{TripId: r.Trip, Seats: true}
	if r.After == nil {
		return c.GetTrip(ctx, read, r.callOptions()...)
	}
	if r.DeadlineMs == 0 {
		return c.GetTripAfter(ctx, read, after(r))
	}
	limited, cancel := context.WithTimeout(ctx, millis(r.DeadlineMs))
	defer cancel()
	return c.GetTripAfter(limited, read, after(r))
}

func after(r *request) *pb.Position {
	if r.After == nil {
		return nil
	}
	return &pb.Position{Shard: uint32(r.After[0]), Index: r.After[1]}
}

func watches(c *seatgrid.Client, r *request) (object, error) {
	switch r.Op {
	case "watch_open":
		watch := &pb.WatchRequest{TripId: r.Trip, FromVersion: r.FromVersion, Incarnation: r.Incarnation}
		named.Store(r.Watch, c.WatchWithOptions(watch, seatgrid.WatchOptions{MaxOutage: millis(r.MaxOutageMs)}))
		return nil, nil
	case "watch_next":
		watch, kind := get[*seatgrid.Watch](r.Watch), "SNAPSHOT"
		event, err := watch.Next(ctx)
		version := event.GetSnapshot().GetVersion()
		if change := event.GetChange(); change != nil {
			kind, version = name(change.Kind, "CHANGE_KIND_"), change.Version
		}
		return object{
			"kind": kind, "version": version, "incarnation": watch.Position().Incarnation,
			"names_id": namesID(event.GetSnapshot().GetNamesId()), "ride": rideJSON(event.GetChange().GetRide()),
		}, err
	case "watch_close":
		return nil, get[*seatgrid.Watch](r.Watch).Close()
	}
	return nil, errUnknownOp
}

func feeds(c *seatgrid.Client, r *request) (object, error) {
	var start *pb.FeedCursor
	if r.Start == "end" {
		start = seatgrid.FeedEnd()
	}
	switch r.Op {
	case "reset_group":
		reset := &pb.UpdateGroupRequest{Shard: r.Shard, Group: r.Group, Action: pb.GroupAction_GROUP_ACTION_RESET, Cursor: start}
		it, err := c.UpdateGroup(ctx, reset)
		return object{"offset": it.GetGroup().GetOffset()}, err
	case "delete_group":
		for shard := range uint32(c.ShardCount()) {
			deletion := &pb.UpdateGroupRequest{Shard: shard, Group: r.Group, Action: pb.GroupAction_GROUP_ACTION_DELETE}
			if _, err := c.UpdateGroup(ctx, deletion); err != nil {
				return nil, err
			}
		}
		return nil, nil
	case "tail_open":
		tail, err := openTail(c, r, start)
		named.Store(r.Tail, tail)
		return nil, err
	case "tail_next":
		tail := get[*seatgrid.Tail](r.Tail)
		batch, err := tail.Next(ctx)
		if err != nil {
			return nil, err
		}
		var offsets [][]uint64
		for shard, offset := range tail.Offsets() {
			offsets = append(offsets, []uint64{uint64(shard), offset})
		}
		return object{"shard": batch.Shard, "changes": each(batch.Changes, changeJSON), "offsets": offsets}, nil
	case "tail_close":
		return nil, get[*seatgrid.Tail](r.Tail).Close()
	case "consumer_open":
		options := seatgrid.ConsumerOptions{Group: r.Group, Start: start, Lease: millis(r.LeaseMs), MaxChanges: r.MaxChanges}
		consumer, err := c.Consume(ctx, options)
		named.Store(r.Consumer, consumer)
		return nil, err
	case "consumer_next":
		delivery, err := get[*seatgrid.Consumer](r.Consumer).Next(ctx)
		if err != nil {
			return nil, err
		}
		named.Store(deliveryName(r, delivery.Shard), delivery)
		return object{"shard": delivery.Shard, "changes": each(delivery.Changes, changeJSON)}, nil
	case "consumer_commit":
		return nil, get[*seatgrid.Delivery](deliveryName(r, r.Shard)).Commit(ctx)
	case "consumer_abandon":
		get[*seatgrid.Delivery](deliveryName(r, r.Shard)).Abandon()
		return nil, nil
	case "consumer_close":
		return nil, get[*seatgrid.Consumer](r.Consumer).Close()
	}
	return nil, errUnknownOp
}

func openTail(c *seatgrid.Client, r *request, start *pb.FeedCursor) (*seatgrid.Tail, error) {
	if r.Offsets == nil {
		return c.Tail(ctx, start)
	}
	offsets := map[uint32]uint64{}
	for _, pair := range r.Offsets {
		offsets[uint32(pair[0])] = pair[1]
	}
	return c.ResumeTail(offsets)
}

func deliveryName(r *request, shard uint32) string { return fmt.Sprintf("%s/%d", r.Consumer, shard) }

func changeJSON(it *pb.FeedChange) object {
	return object{
		"offset": it.Offset, "trip": it.TripId, "seats": list(it.SeatNames),
		"kind": name(it.Change.Kind, "CHANGE_KIND_"), "version": it.Change.Version,
		"ride": rideJSON(it.Change.Ride), "exchange": exchangeJSON(it.Exchange),
	}
}
