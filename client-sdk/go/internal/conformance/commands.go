package main

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func holds(c *seatgrid.Client, r *request) (object, error) {
	switch r.Op {
	case "hold":
		hold := &pb.HoldRequest{
			TripId: r.Trip, HoldId: r.HoldID, Seats: r.Seats, BuyerId: r.Buyer, TtlMs: r.TTLMs,
			Reference: r.Reference, FromStop: r.FromStop, ToStop: r.ToStop,
			FareClass: r.FareClass, CheapestClass: r.CheapestClass, OverrideRules: r.OverrideRules,
			IfNames: uint64(r.IfNames), Legs: legsOf(r.Legs),
		}
		held, err := c.Hold(ctx, hold, r.callOptions()...)
		return heldJSON(hold.HoldId, held), err
	case "hold_best":
		hold := &pb.HoldBestRequest{
			TripId: r.Trip, HoldId: r.HoldID, Quantity: r.Quantity, Adjacent: r.Adjacent, SplitSeats: r.SplitSeats,
			FareClass: r.FareClass, CheapestClass: r.CheapestClass, OverrideRules: r.OverrideRules,
			IfNames: uint64(r.IfNames),
		}
		it, err := c.HoldBest(ctx, hold, r.callOptions()...)
		return heldJSON(hold.HoldId, it.GetHeld()), err
	case "hold_quantity":
		hold := &pb.HoldQuantityRequest{
			TripId: r.Trip, HoldId: r.HoldID, Zone: r.Zone, Quantity: r.Quantity,
			FareClass: r.FareClass, CheapestClass: r.CheapestClass, OverrideRules: r.OverrideRules,
			IfNames: uint64(r.IfNames),
		}
		it, err := c.HoldQuantity(ctx, hold, r.callOptions()...)
		return heldJSON(hold.HoldId, it.GetHeld()), err
	case "batch":
		commands := each(r.Holds, func(seats []string) *pb.PipelineCommand {
			return &pb.PipelineCommand{Command: &pb.PipelineCommand_Hold{Hold: &pb.HoldRequest{TripId: r.Trip, Seats: seats}}}
		})
		for _, it := range r.Swaps {
			swap := &pb.SwapRequest{TripId: r.Trip, HoldId: it.HoldID, Give: it.Give, Take: it.Take}
			commands = append(commands, &pb.PipelineCommand{Command: &pb.PipelineCommand_Swap{Swap: swap}})
		}
		it, err := c.Batch(ctx, &pb.BatchRequest{TripId: r.Trip, CommandId: r.CommandID, Commands: commands})
		fence := func(it *pb.PipelineReply) uint64 { return cmp.Or(it.GetHeld().GetFence(), it.GetSwapped().GetFence()) }
		return object{"fences": each(it.GetReplies(), fence)}, err
	case "join_waitlist":
		it, err := c.JoinWaitlist(ctx, &pb.JoinWaitlistRequest{
			TripId: r.Trip, HoldId: r.HoldID, Quantity: r.Quantity, IfNames: uint64(r.IfNames),
		}, r.callOptions()...)
		return object{"queue_position": it.GetQueuePosition()}, err
	}
	return onHold(c, r)
}

func onHold(c *seatgrid.Client, r *request) (object, error) {
	trip, hold, key, revision := r.Trip, r.HoldID, r.CommandID, r.IfRevision
	switch r.Op {
	case "extend":
		it, err := c.Extend(ctx, &pb.ExtendRequest{TripId: trip, HoldId: hold, CommandId: key, TtlMs: r.TTLMs, IfRevision: revision})
		return object{"expires_at_ms": it.GetExpiresAtMs()}, err
	case "begin_payment":
		it, err := c.BeginPayment(ctx, &pb.BeginPaymentRequest{TripId: trip, HoldId: hold, CommandId: key, IfRevision: revision})
		return object{"pinned_until_ms": it.GetPinnedUntilMs()}, err
	case "confirm":
		it, err := c.Confirm(ctx, &pb.ConfirmRequest{TripId: trip, HoldId: hold, CommandId: key, Fence: r.Fence, IfRevision: revision})
		result := object{"fence": it.GetFence(), "position": positionJSON(it.GetPosition())}
		if places := it.GetPlaces(); places != nil {
			result["places"] = object{"seats": list(places.Seats), "legs": legsJSON(places.Legs), "moved": places.Moved}
			result["ride"] = rideJSON(places.Ride)
		}
		return result, err
	case "release":
		_, err := c.Release(ctx, &pb.ReleaseRequest{TripId: trip, HoldId: hold, CommandId: key, IfRevision: revision})
		return nil, err
	case "cancel":
		it, err := c.Cancel(ctx, &pb.CancelRequest{
			TripId: trip, HoldId: hold, CommandId: key, Seats: r.Seats, Quantity: r.Quantity, Fence: r.Fence,
			IfNames: uint64(r.IfNames), IfRevision: revision,
		})
		return object{"left": it.GetLeft()}, err
	case "swap":
		it, err := c.Swap(ctx, &pb.SwapRequest{
			TripId: trip, HoldId: hold, CommandId: key, Give: r.Give, Take: r.Take, IfNames: uint64(r.IfNames),
			IfRevision: revision,
		})
		return object{"fence": it.GetFence()}, err
	case "transfer":
		it, err := c.Transfer(ctx, &pb.TransferRequest{TripId: trip, HoldId: hold, CommandId: key, BuyerId: r.Buyer, IfRevision: revision})
		return object{"fence": it.GetFence()}, err
	case "load_bookings":
		booking := &pb.BookingToLoad{HoldId: hold, Seats: r.Seats, BuyerId: r.Buyer}
		it, err := c.LoadBookings(ctx, &pb.LoadBookingsRequest{TripId: trip, Bookings: []*pb.BookingToLoad{booking}})
		if err != nil {
			return nil, err
		}
		result := it.Results[0]
		return object{"loaded": result.Problem == nil, "fence": result.Fence, "existed": result.Existed}, nil
	case "leave_waitlist":
		return receiptJSON(c.LeaveWaitlist(ctx, &pb.LeaveWaitlistRequest{TripId: trip, HoldId: hold, CommandId: key}))
	}
	return nil, errUnknownOp
}

func trips(c *seatgrid.Client, r *request) (object, error) {
	trip, key, names := r.Trip, r.CommandID, uint64(r.IfNames)
	switch r.Op {
	case "open_trip":
		it, err := c.OpenTrip(ctx, &pb.OpenTripRequest{
			TripId: trip, CommandId: key, Layout: layout(r),
			Stops: each(r.Stops, func(name string) *pb.Stop { return &pb.Stop{Name: name} }),
			Rules: &pb.SaleRules{WholeUnits: r.WholeUnits, NoSingleGaps: r.NoSingleGaps},
		})
		return object{"places": it.GetPlaces(), "legs": it.GetLegs()}, err
	case "read_layout":
		it, err := c.InspectLayout(ctx, layout(r))
		return layoutJSON(it), err
	case "block":
		block := &pb.BlockRequest{TripId: trip, CommandId: key, Seats: r.Seats, IfNames: names}
		_, err := c.Block(ctx, block)
		return object{"block_id": seatgrid.FormatID(block.CommandId)}, err
	case "unblock":
		it, err := c.Unblock(ctx, &pb.UnblockRequest{TripId: trip, CommandId: key, BlockId: r.BlockID, Seats: r.Seats, IfNames: names})
		return object{"left": it.GetLeft()}, err
	case "set_sale":
		action := pb.SaleAction(pb.SaleAction_value["SALE_ACTION_"+r.Action])
		_, err := c.SetSale(ctx, &pb.SetSaleRequest{TripId: trip, CommandId: key, Action: action})
		return nil, err
	case "update_trip":
		return receiptJSON(c.UpdateTrip(ctx, &pb.UpdateTripRequest{
			TripId: trip, CommandId: key, Update: update(r), IfNames: names, Displace: r.Displace, Force: r.Force,
		}))
	case "preview_update":
		it, err := c.PreviewUpdate(ctx, &pb.PreviewUpdateRequest{TripId: trip, Update: update(r)})
		return planJSON(it), err
	case "cancel_trip":
		cancel := &pb.CancelTripRequest{TripId: trip, CommandId: key, NotDeparted: r.NotDeparted, Ran: r.Ran}
		if r.Displace {
			return receiptJSON(c.DisplaceTrip(ctx, cancel))
		}
		return receiptJSON(c.CancelTrip(ctx, cancel))
	case "delete_trip":
		return receiptJSON(c.DeleteTrip(ctx, &pb.DeleteTripRequest{TripId: trip, CommandId: key}))
	case "set_channel":
		channel := &pb.Channel{Name: r.Channel, Seats: r.Seats}
		return receiptJSON(c.SetChannel(ctx, &pb.SetChannelRequest{TripId: trip, CommandId: key, Channel: channel, IfNames: names}))
	case "set_class":
		return receiptJSON(c.SetClass(ctx, &pb.SetClassRequest{
			TripId: trip, CommandId: key, Name: r.Name, Limit: r.Limit, Rank: r.Rank, Nested: r.Nested, IfNames: names,
		}))
	case "set_classes":
		changes := each(r.Names, func(name string) *pb.SetClassRequest {
			return &pb.SetClassRequest{Name: name, Limit: proto.Uint32(1)}
		})
		return receiptJSON(c.SetClasses(ctx, &pb.SetClassesRequest{TripId: trip, CommandId: key, Changes: changes, IfNames: names}))
	}
	return nil, errUnknownOp
}

func update(r *request) *pb.TripUpdate {
	update := &pb.TripUpdate{
		DepartedStops: r.DepartedStops, KeepPastDepartures: r.KeepPastDepartures, ShortenRides: r.ShortenRides,
		StopPatches: r.StopPatches,
		Unblock:     each(r.Unblock, func(block id) []byte { return block }),
		OtherZones: each(r.OtherZones, func(pair [2]string) *pb.ZoneMapping {
			return &pb.ZoneMapping{OldZone: pair[0], NewZone: pair[1]}
		}),
	}
	if r.Block != nil {
		update.Block = &pb.NewBlock{Seats: r.Block.Seats, Legs: legsOf(r.Block.Legs), Reason: r.Block.Reason}
	}
	if r.Rows != nil || r.FileLayout.layout != nil {
		update.Layout = layout(r)
	}
	for i, name := range r.Stops {
		stop := &pb.Stop{Name: name}
		if i < len(r.DeparturesMs) {
			stop.DepartureMs = r.DeparturesMs[i]
		}
		update.Stops = append(update.Stops, stop)
	}
	return update
}

func bundles(c *seatgrid.Client, r *request) (object, error) {
	trip, bundle, key := r.Trip, r.BundleID, r.CommandID
	switch r.Op {
	case "hold_bundle":
		parts := each(r.Trips, func(trip string) *pb.BundlePart { return seatsPart(trip, r) })
		return bundleJSON(c.HoldBundle(ctx, &pb.HoldBundleRequest{BundleId: bundle, Parts: parts}, r.callOptions()...))
	case "extend_bundle":
		return bundleJSON(c.ExtendBundle(ctx, &pb.ExtendBundleRequest{TripId: trip, BundleId: bundle, CommandId: key, TtlMs: r.TTLMs}))
	case "begin_bundle_payment":
		return bundleJSON(c.BeginBundlePayment(ctx, &pb.BeginBundlePaymentRequest{TripId: trip, BundleId: bundle, CommandId: key}))
	case "confirm_bundle":
		return bundleJSON(c.ConfirmBundle(ctx, &pb.ConfirmBundleRequest{TripId: trip, BundleId: bundle}))
	case "release_bundle":
		return bundleJSON(c.ReleaseBundle(ctx, &pb.ReleaseBundleRequest{TripId: trip, BundleId: bundle}))
	case "cancel_bundle":
		return bundleJSON(c.CancelBundle(ctx, &pb.CancelBundleRequest{TripId: trip, BundleId: bundle}))
	case "get_bundle":
		return bundleJSON(c.GetBundle(ctx, &pb.GetBundleRequest{TripId: trip, BundleId: bundle}))
	}
	return nil, errUnknownOp
}

func seasons(c *seatgrid.Client, r *request) (object, error) {
	switch r.Op {
	case "set_season":
		_, err := c.SetSeason(ctx, &pb.SetSeasonRequest{Season: &pb.Season{Name: r.Season, TripIds: r.Trips}})
		return nil, err
	case "delete_season":
		_, err := c.DeleteSeason(ctx, &pb.DeleteSeasonRequest{Name: r.Season})
		return nil, err
	case "get_season":
		it, err := c.GetSeason(ctx, &pb.GetSeasonRequest{Name: r.Season, Seats: true})
		return object{
			"trips": list(it.GetSeason().GetTripIds()), "free_seats": list(it.GetFreeSeats()),
			"names_id": namesID(it.GetNamesId()),
		}, err
	case "hold_season":
		places := seatsPart("", r)
		if r.Seats == nil {
			places.Hold = &pb.BundlePart_Best{Best: &pb.HoldBestRequest{Quantity: r.Quantity, IfNames: uint64(r.IfNames)}}
		}
		hold := &pb.HoldSeasonRequest{Name: r.Season, BundleId: r.BundleID, Places: places}
		it, err := c.HoldSeason(ctx, hold, r.callOptions()...)
		return bundleJSON(it.GetHeld(), err)
	case "extend_season":
		served, unserved := uint32(0), []string{}
		err := pages(func(token string) (string, error) {
			page, err := c.AddSeasonTrip(ctx, &pb.AddSeasonTripRequest{Name: r.Season, TripId: r.Trip, PageToken: token})
			served += page.GetServed()
			for _, ticket := range page.GetUnserved() {
				unserved = append(unserved, name(ticket.Code, "CODE_"))
			}
			return page.GetNextPageToken(), err
		})
		return object{"served": served, "unserved": unserved}, err
	}
	return nil, errUnknownOp
}

func layoutJSON(read *pb.ReadLayoutResponse) object {
	seats := func(row *pb.Row) []string {
		isGap := func(seat string) bool { return seat == "" }
		return slices.DeleteFunc(each(row.Places, (*pb.Place).GetSeat), isGap)
	}
	parsed := read.GetLayout()
	return object{
		"name": parsed.GetName(), "zones": each(parsed.GetZones(), (*pb.Zone).GetName),
		"rows": each(parsed.GetRows(), seats), "warnings": list(read.GetWarnings()),
	}
}

func layout(r *request) *pb.Layout {
	if r.FileLayout.layout != nil {
		return r.FileLayout.layout
	}
	zones := []*pb.Zone{{Name: "Standard"}}
	if r.Standing != nil {
		zones = append(zones, &pb.Zone{Name: "Standing", GeneralAdmissionCapacity: r.Standing})
	}
	units := map[string]uint32{}
	for i, unit := range r.Units {
		for _, seat := range unit {
			units[seat] = uint32(i + 1)
		}
	}
	place := func(seat string) *pb.Place { return &pb.Place{Seat: seat, Unit: units[seat]} }
	rows := each(r.Rows, func(seats []string) *pb.Row { return &pb.Row{Places: each(seats, place)} })
	return &pb.Layout{Zones: zones, Rows: rows}
}

func seatsPart(trip string, r *request) *pb.BundlePart {
	hold := &pb.HoldRequest{TripId: trip, Seats: r.Seats, IfNames: uint64(r.IfNames)}
	return &pb.BundlePart{Hold: &pb.BundlePart_Seats{Seats: hold}}
}

func heldJSON(hold []byte, it *pb.HoldResponse) object {
	return object{
		"hold_id": seatgrid.FormatID(hold), "fence": it.GetFence(), "expires_at_ms": it.GetExpiresAtMs(),
		"seats": list(it.GetSeats()), "fare_class": it.GetFareClass(),
		"segments": each(it.GetPlaces().GetSegments(), segmentJSON), "position": positionJSON(it.GetPosition()),
	}
}

func positionJSON(it *pb.Position) []uint64 { return []uint64{uint64(it.GetShard()), it.GetIndex()} }

func segmentJSON(it *pb.SeatSegment) object {
	segment := object{"seats": list(it.Seats), "legs": legsJSON(it.Legs)}
	if it.Quantity > 0 {
		segment["zone"], segment["quantity"] = it.Zone, it.Quantity
	}
	return segment
}

func legsOf(pair *[2]uint32) *pb.Legs {
	if pair == nil {
		return nil
	}
	return &pb.Legs{From: pair[0], To: pair[1]}
}

func legsJSON(legs *pb.Legs) []uint32 { return []uint32{legs.GetFrom(), legs.GetTo()} }

func receiptJSON(it interface{ GetReceipt() *pb.Receipt }, err error) (object, error) {
	receipt, block := it.GetReceipt(), ""
	if len(receipt.GetBlockId()) > 0 {
		block = seatgrid.FormatID(receipt.BlockId)
	}
	return object{
		"moved": receipt.GetMoved(), "ended": receipt.GetEnded(),
		"shortened": receipt.GetShortened(), "rides_over": receipt.GetRidesOver(),
		"displaced": receipt.GetDisplaced(), "seated": receipt.GetSeated(), "block_id": block,
	}, err
}

func bundleJSON(it interface{ GetBundle() *pb.Bundle }, err error) (object, error) {
	bundle, parts := it.GetBundle(), object{}
	for _, part := range bundle.GetParts() {
		parts[part.TripId] = list(part.Seats)
	}
	return object{
		"bundle_id": seatgrid.FormatID(bundle.GetBundleId()), "state": name(bundle.GetState(), "HOLD_STATE_"),
		"expires_at_ms": bundle.GetExpiresAtMs(), "parts": parts, "replaces": each(bundle.GetReplaces(), linkJSON),
	}, err
}
