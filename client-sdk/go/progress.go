package seatgrid

import (
	"time"

	pb "seatgrid/seatgridpb"
)

// LastStopLeft returns the index of the last stop that a trip has left at a time, if it does not
// change until then. The last stop counts as left on arrival. It reports false before the
// departure, and for a nil progress.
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
