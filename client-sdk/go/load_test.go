package seatgrid_test

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

// A loader accepts a number of requests, and refuses later ones.
type loader struct {
	pb.ManagementClient
	requestsLeft int
}

func (l *loader) LoadBookings(
	_ context.Context, request *pb.LoadBookingsRequest, _ ...grpc.CallOption,
) (*pb.LoadBookingsResponse, error) {
	if l.requestsLeft == 0 || len(request.Bookings) > 1000 {
		return nil, &seatgrid.InvalidError{Problem: &pb.Problem{}}
	}
	l.requestsLeft--
	return &pb.LoadBookingsResponse{Results: make([]*pb.LoadResult, len(request.Bookings))}, nil
}

func TestALoadIsSentInPartsAndDoesNotDenyThoseThatRan(t *testing.T) {
	request := &pb.LoadBookingsRequest{TripId: "trip", Bookings: make([]*pb.BookingToLoad, 1001)}
	client := &seatgrid.Client{ManagementClient: &loader{requestsLeft: 3}}
	response, err := client.LoadBookings(ctx, request)
	check(t, err)
	if len(response.Results) != 1001 {
		t.Errorf("got %d results", len(response.Results))
	}
	if _, err := client.LoadBookings(ctx, request); !errors.Is(err, seatgrid.ErrUnknownOutcome) {
		t.Errorf("a load that stopped halfway got %v", err)
	}
}

func TestWhileClosedMarksCallsAndAClosedClusterIsARefusal(t *testing.T) {
	node := startFakeNode(t)
	options := seatgrid.Options{Timeout: testTimeout, AttemptTimeout: testTimeout, WhileClosed: true}
	client, err := seatgrid.Connect(ctx, []string{node.address}, options)
	check(t, err)
	defer client.Close()
	go func() {
		received := <-node.holds
		if len(received.headers.Get("seatgrid-while-closed")) != 1 {
			t.Errorf("got the headers %v", received.headers)
		}
		received.reply(&pb.Problem{Code: pb.Code_CODE_CLUSTER_CLOSED, IsFinal: true})
	}()
	var refused *seatgrid.RefusedError
	if _, err := client.Hold(ctx, hold("trip", "A")); !errors.As(err, &refused) {
		t.Errorf("got %v", err)
	}
}

func TestAnEmptyListOfSeatsDoesNotCancelTheWholeBooking(t *testing.T) {
	request := &pb.CancelRequest{TripId: "trip", HoldId: seatgrid.NewID(), Seats: []string{}}
	var invalid *seatgrid.InvalidError
	if _, err := startFakeNode(t).connect(t).Cancel(ctx, request); !errors.As(err, &invalid) {
		t.Errorf("got %v", err)
	}
}
