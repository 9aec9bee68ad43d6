package seatgrid

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	pb "seatgrid/seatgridpb"
)

const maxBookingsPerRequest = 1000

// LoadBookings books given places at once, after a restore or a move from another system. The
// response has one result for each booking, with a Problem if it was refused. Sale windows, limits
// and selection rules do not apply. It needs the role inventory-admin, and also runs while the
// cluster is closed.
//
// It takes any number of bookings, and each 1,000 get one timeout. After any error, call it again.
func (c *Client) LoadBookings(
	ctx context.Context, request *pb.LoadBookingsRequest, options ...grpc.CallOption,
) (*pb.LoadBookingsResponse, error) {
	if request == nil {
		return nil, invalid("request", "is nil").toError(false)
	}
	all := &pb.LoadBookingsResponse{}
	for bookings := range slices.Chunk(request.Bookings, maxBookingsPerRequest) {
		part := &pb.LoadBookingsRequest{TripId: request.TripId, Bookings: bookings, IfNames: request.IfNames}
		response, err := c.ManagementClient.LoadBookings(ctx, part, options...)
		if err != nil {
			return nil, loadError(err, len(all.Results))
		}
		if len(response.Results) != len(bookings) {
			return nil, fmt.Errorf("%w: the response has the wrong number of results", ErrInternal)
		}
		all.Results = append(all.Results, response.Results...)
		all.Position = response.Position
	}
	return all, nil
}

// loadError keeps a load that has stopped halfway from reporting that nothing was executed.
func loadError(err error, answered int) error {
	if answered == 0 || errors.Is(err, ErrUnknownOutcome) {
		return err
	}
	// The cause is not wrapped, because it would still match as a refusal.
	unknown := fmt.Errorf("%w: the load stopped after %d bookings, and can run again: %v", ErrUnknownOutcome, answered, err)
	for _, interruption := range []error{ErrClosed, context.Canceled, context.DeadlineExceeded} {
		if errors.Is(err, interruption) {
			return withCause(unknown, interruption)
		}
	}
	return unknown
}
