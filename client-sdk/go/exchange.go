package seatgrid

import (
	"time"

	pb "seatgrid/seatgridpb"
)

// It replaces a shorter [Options.Timeout], because one call of Rebook moves thousands of bookings.
const minRebookTimeout = time.Minute

// Replacing names a booking for the Replaces of a HoldExchange. It takes a result of GetHold or
// ListHolds, or a part of a bundle. The exchange then fails with HOLD_FENCED or VERSION_MISMATCH if
// the booking has changed since. To replace only some places, set Seats or Quantity in the result.
func Replacing(booking *pb.GetHoldResponse) *pb.ReplacedBooking {
	replaced := &pb.ReplacedBooking{TripId: booking.GetTripId(), HoldId: booking.GetHoldId(), Fence: booking.GetFence()}
	if len(booking.GetSplitOf()) > 0 {
		// A listed segment stands for its booking.
		replaced.HoldId = booking.SplitOf
	}
	// A revision from before the confirm could never match, because the confirm raises it.
	if booking.GetState() == pb.HoldState_HOLD_STATE_CONFIRMED {
		replaced.IfRevision = booking.Revision
	}
	return replaced
}
