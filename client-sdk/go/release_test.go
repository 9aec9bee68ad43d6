package seatgrid_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func (n *fakeNode) Enquire(ctx context.Context, request *pb.EnquireRequest) (*pb.EnquireResponse, error) {
	if n.isTooOld.Load() {
		return n.UnimplementedInventoryServer.Enquire(ctx, request)
	}
	return nil, refuse(ctx, &pb.Problem{Code: pb.Code_CODE_UNAVAILABLE})
}

func TestANodeThatIsTooOldIsRefusedWithTheOldestReleaseThatWorks(t *testing.T) {
	node := startFakeNode(t)
	node.uid.Store("")
	node.isTooOld.Store(true)
	_, err := seatgrid.Connect(t.Context(), []string{node.address}, seatgrid.Options{Timeout: testTimeout})
	var invalid *seatgrid.InvalidError
	want := node.address + " is too old for this client; upgrade it to Seatgrid 0.5.0 or later"
	if !errors.As(err, &invalid) || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestANodeGetsNoCallsWhileItIsTooOld(t *testing.T) {
	node := startFakeNode(t)
	node.uid.Store("")
	client := node.connect(t)
	hold := &pb.HoldRequest{TripId: "coach"}

	node.isTooOld.Store(true)
	if _, err := client.History(t.Context()); err == nil {
		t.Fatal("the node was accepted")
	}
	_, err := client.Hold(t.Context(), hold, seatgrid.CallTimeout(100*time.Millisecond))
	if !errors.Is(err, seatgrid.ErrUnavailable) || len(node.holds) > 0 {
		t.Fatalf("got %v and %d holds", err, len(node.holds))
	}

	node.isTooOld.Store(false)
	_, err = client.History(t.Context())
	check(t, err)
}
