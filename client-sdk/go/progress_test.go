package seatgrid_test

import (
	"testing"
	"time"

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
