package seatgridtest_test

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
	"seatgrid/seatgridtest"
)

func TestAnExpiredHoldIsNotConfirmed(t *testing.T) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	cluster.OpenTrip(t, "coach", "1A", "1B")
	client := cluster.Client(t)
	hold := &pb.HoldRequest{TripId: "coach", Seats: []string{"1A"}, TtlMs: 600_000}
	if _, err := client.Hold(t.Context(), hold); err != nil {
		t.Fatal(err)
	}

	cluster.Advance(t, 10*time.Minute)

	_, err := client.Confirm(t.Context(), &pb.ConfirmRequest{TripId: "coach", HoldId: hold.HoldId})
	var refused *seatgrid.RefusedError
	if !errors.As(err, &refused) || refused.Code != pb.Code_CODE_HOLD_EXPIRED {
		t.Fatalf("got %v, want an expired hold", err)
	}
}

func TestCloseRemovesTheDirectory(t *testing.T) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	if _, err := os.Stat(cluster.Dir); err != nil {
		t.Fatal(err)
	}
	if err := cluster.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(cluster.Dir); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s: got %v, want no directory", cluster.Dir, err)
	}
}

func TestAFailedStartNamesItsCause(t *testing.T) {
	if _, err := seatgridtest.New(seatgridtest.Options{Nodes: 100_000}); err == nil || !strings.Contains(err.Error(), "\nerror") {
		t.Errorf("got %v, want the program's error", err)
	}
	t.Setenv("SEATGRID_BIN", t.TempDir()+"/missing")
	if _, err := seatgridtest.New(seatgridtest.Options{}); err == nil || !strings.Contains(err.Error(), "SEATGRID_BIN") {
		t.Errorf("got %v, want a hint", err)
	}
}
