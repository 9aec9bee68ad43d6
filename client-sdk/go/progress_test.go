package seatgrid_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func TestLastStopLeft(t *testing.T) {
	progress := &pb.TripProgress{LeftAtMs: []uint64{1000, 2000, 2000}}
	for atMs, want := range map[int64]int{-1: -1, 999: -1, 1000: 0, 1999: 0, 2000: 2} {
		stop, hasDeparted := seatgrid.LastStopLeft(progress, time.UnixMilli(atMs))
		if hasDeparted != (want >= 0) || hasDeparted && int(stop) != want {
			t.Errorf("at %d: got %d and %v, want %d", atMs, stop, hasDeparted, want)
		}
	}
	if _, hasDeparted := seatgrid.LastStopLeft(nil, time.Now()); hasDeparted {
		t.Error("a trip without a progress has departed")
	}
}

func (*fakeNode) GetTrip(context.Context, *pb.GetTripRequest) (*pb.GetTripResponse, error) {
	return &pb.GetTripResponse{ClusterVersion: 6}, nil
}

// The fake node has none of these methods, so a request that reaches it fails in another way.
func TestAnOlderClusterGetsNoFieldThatItsNodesCouldIgnore(t *testing.T) {
	client := startFakeNode(t).connect(t)
	expectInvalid := func(field string, err error) {
		t.Helper()
		var invalid *seatgrid.InvalidError
		if !errors.As(err, &invalid) || invalid.Field != field {
			t.Errorf("got %v, want an invalid %s", err, field)
		}
	}
	for field, update := range map[string]*pb.TripUpdate{
		"departed_stops":       {DepartedStops: proto.Uint32(0)},
		"keep_past_departures": {KeepPastDepartures: true},
		"shorten_rides":        {ShortenRides: true},
	} {
		_, err := client.UpdateTrip(t.Context(), &pb.UpdateTripRequest{TripId: "coach", Update: update})
		expectInvalid(field, err)
		_, err = client.PreviewUpdate(t.Context(), &pb.PreviewUpdateRequest{TripId: "coach", Update: update})
		expectInvalid(field, err)
	}
	_, err := client.CancelTrip(t.Context(), &pb.CancelTripRequest{TripId: "coach", NotDeparted: true})
	expectInvalid("not_departed", err)
}
