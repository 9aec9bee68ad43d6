package seatgrid

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// LastStopLeft returns the index of the last stop that a trip has left at a time, if it does not
// change until then. The last stop counts as left on arrival. It reports false before the
// departure, and for the nil progress of a cluster before version 7.
func LastStopLeft(progress *pb.TripProgress, at time.Time) (uint32, bool) {
	var departed uint32
	for _, leftAt := range progress.GetLeftAtMs() {
		if at.UnixMilli() >= 0 && leftAt <= uint64(at.UnixMilli()) {
			departed++
		}
	}
	if departed == 0 {
		return 0, false
	}
	return departed - 1, true
}

// version7Field returns a field of the request that needs cluster version 7, or an empty string.
func version7Field(request proto.Message) string {
	switch r := request.(type) {
	case *pb.CancelTripRequest:
		if r.NotDeparted {
			return "not_departed"
		}
	case interface{ GetUpdate() *pb.TripUpdate }:
		switch update := r.GetUpdate(); {
		case update != nil && update.DepartedStops != nil:
			return "departed_stops"
		case update.GetKeepPastDepartures():
			return "keep_past_departures"
		case update.GetShortenRides():
			return "shorten_rides"
		}
	}
	return ""
}

// requireVersion7 fails if the request has a field that a node of an earlier release would ignore,
// and the cluster can still have such a node.
func (s *session) requireVersion7(ctx context.Context, request proto.Message, options []grpc.CallOption) error {
	field := version7Field(request)
	if field == "" || s.hasVersion7.Load() {
		return nil
	}
	read := &pb.GetTripRequest{TripId: routingKey(request)}
	trip := &pb.GetTripResponse{}
	err := s.invoke(ctx, pb.Inventory_GetTrip_FullMethodName, read, trip, options, nil)
	var refused *RefusedError
	switch {
	case errors.As(err, &refused) && refused.Code == pb.Code_CODE_TRIP_NOT_FOUND:
		// Only the reply to the request itself tells whether that refusal is final.
		return nil
	case err != nil:
		return err
	case trip.ClusterVersion < 7:
		return invalid(field, "needs cluster version 7").toError(false)
	}
	s.hasVersion7.Store(true)
	return nil
}
