package seatgrid

import (
	"testing"

	pb "seatgrid/seatgridpb"
)

func TestAnUpdateIsMarkedIfAnOlderNodeWouldIgnoreAPart(t *testing.T) {
	for _, c := range []struct {
		update *pb.TripUpdate
		want   uint32
	}{
		{&pb.TripUpdate{ShortenRides: true}, 0},
		{&pb.TripUpdate{RuleFields: []string{"whole_units"}}, newerFields},
		{&pb.TripUpdate{StopPatches: []*pb.StopPatch{{Stop: "Ash"}}}, newerFields},
		{&pb.TripUpdate{Unblock: [][]byte{NewID()}}, newerFields},
		{&pb.TripUpdate{OtherZones: []*pb.ZoneMapping{{NewZone: "Deck"}}}, newerFields},
		{&pb.TripUpdate{Suspend: []*pb.Suspension{{Owner: "works"}}}, newerFields},
		{&pb.TripUpdate{Resume: []string{"works"}}, newerFields},
		{&pb.TripUpdate{Block: &pb.NewBlock{}, Rules: &pb.SaleRules{Entitlements: 4}}, newerFields | 4},
	} {
		request := &pb.UpdateTripRequest{Update: c.update, Displace: true, Force: true}
		complete(request, NewID)
		if c.update.GetRules().GetEntitlements() != c.want || request.Force {
			t.Errorf("got %v, want the entitlements %d and no force", request, c.want)
		}
	}
}

func TestTheClientAppliesTheDisplacedFilterToo(t *testing.T) {
	for displaced, want := range map[bool]int{false: 3, true: 1} {
		holds := []*pb.GetHoldResponse{{}, {Ride: &pb.Ride{Shortened: true}}, {Ride: &pb.Ride{Displaced: true}}}
		page := &pb.ListHoldsResponse{Holds: holds}
		applyFilter(&pb.ListHoldsRequest{Displaced: displaced}, page)
		if len(page.Holds) != want {
			t.Errorf("displaced %v: got %v", displaced, page.Holds)
		}
	}
}
