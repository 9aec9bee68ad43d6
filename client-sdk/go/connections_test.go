package seatgrid_test

import (
	"context"
	"errors"
	"testing"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

// startHold returns the call's result, and a function that interrupts it.
func startHold(t *testing.T, c *seatgrid.Client) (<-chan error, context.CancelFunc) {
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		_, err := c.Hold(ctx, hold("coach", "A"))
		result <- err
	}()
	return result, cancel
}

// overlap returns two open attempts of a hold: the first one, and one that is marked as resent.
func overlap(t *testing.T, n *fakeNode) (first, later *receivedHold) {
	for first == nil || later == nil {
		attempt := receive(t, n.holds)
		if attempt.timeout < testTimeout/2 {
			t.Fatalf("an attempt has only %v of the call's time", attempt.timeout)
		}
		if attempt.isResent {
			later = attempt
		} else {
			first = attempt
		}
	}
	return first, later
}

// grantAll grants the node's holds until a call has ended, and returns its result.
func grantAll(n *fakeNode, result <-chan error) error {
	for {
		select {
		case attempt := <-n.holds:
			attempt.reply(nil)
		case err := <-result:
			return err
		}
	}
}

func TestALateReplyToAnEarlierAttemptCompletesTheCall(t *testing.T) {
	n := startFakeNode(t)
	result, _ := startHold(t, n.connect(t))
	first, later := overlap(t, n)
	for _, attempt := range []*receivedHold{first, later} {
		if got := attempt.headers["seatgrid-finality"]; len(got) != 1 || got[0] != "1" {
			t.Errorf("an attempt has the headers %v", attempt.headers)
		}
	}
	later.reply(&pb.Problem{Code: pb.Code_CODE_SEAT_TAKEN})
	first.reply(nil)
	check(t, receive(t, result))
}

func TestFinalRefusalMarksTheFirstAttempt(t *testing.T) {
	n := startFakeNode(t)
	client := n.connect(t)
	result := make(chan error, 1)
	go func() {
		_, err := client.Hold(t.Context(), hold("coach", "A"), seatgrid.FinalRefusal())
		result <- err
	}()
	attempt := receive(t, n.holds)
	attempt.reply(&pb.Problem{Code: pb.Code_CODE_SEAT_TAKEN, IsFinal: true})
	var refused *seatgrid.RefusedError
	if err := receive(t, result); !attempt.isResent || !errors.As(err, &refused) || !refused.IsFinal {
		t.Errorf("got %v for an attempt that is marked %v", err, attempt.isResent)
	}
}

func TestAClientFollowsItsEndpointToARestoredCluster(t *testing.T) {
	n := startFakeNode(t)
	client := n.connect(t)
	n.uid.Store("b")
	result, _ := startHold(t, client)
	check(t, grantAll(n, result))
}

func TestAClientConnectsToANameWhoseFirstAddressIsDead(t *testing.T) {
	for name, dropsPackets := range map[string]bool{"drops packets": true, "never answers": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startFakeNode(t)
			addresses := []string{listen(t).Addr().String(), n.address}
			options := seatgrid.Options{Timeout: testTimeout}
			dead := ""
			if dropsPackets {
				dead = addresses[0]
				// The client must not need this timeout.
				options.ConnectTimeout = 2 * testTimeout
			}
			client, err := seatgrid.ConnectByName(ctx, "cluster.test:7001", addresses, dead, options)
			check(t, err)
			t.Cleanup(func() { client.Close() })
			result, _ := startHold(t, client)
			check(t, grantAll(n, result))
		})
	}
}

func TestACallThatEndsWithAnOpenAttemptHasAnUnknownOutcome(t *testing.T) {
	n := startFakeNode(t)
	result, interrupt := startHold(t, n.connect(t))
	first, _ := overlap(t, n)
	first.reply(&pb.Problem{Code: pb.Code_CODE_SEAT_TAKEN})
	interrupt()
	if err := receive(t, result); !errors.Is(err, seatgrid.ErrUnknownOutcome) || !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestAnAttemptIsForwardedIfNoLeaderIsNamed(t *testing.T) {
	n := startFakeNode(t)
	result, _ := startHold(t, n.connect(t))
	attempt := receive(t, n.holds)
	for ; !attempt.isForwarded; attempt = receive(t, n.holds) {
		attempt.reply(&pb.Problem{Code: pb.Code_CODE_NOT_LEADER})
	}
	attempt.reply(nil)
	check(t, receive(t, result))
}

func TestConnectingDoesNotWaitForASilentEndpoint(t *testing.T) {
	n := startFakeNode(t)
	n.topologyFailures.Store(2)
	n.connect(t, listen(t).Addr().String())
}

// nextVersion calls Next in the background.
func nextVersion(t *testing.T, watch *seatgrid.Watch) <-chan uint64 {
	version := make(chan uint64, 1)
	go func() {
		event, _ := watch.Next(t.Context())
		version <- event.GetChange().GetVersion()
	}()
	return version
}

func change(version uint64) *pb.WatchResponse {
	return &pb.WatchResponse{Event: &pb.WatchResponse_Change{Change: &pb.Change{Version: version}}}
}

func TestAWatchLeavesItsStream(t *testing.T) {
	for name, cause := range map[string]func(*testing.T, *fakeNode, *seatgrid.Client, *receivedWatch){
		"when the marks stop": func(t *testing.T, _ *fakeNode, _ *seatgrid.Client, stream *receivedWatch) {
			check(t, stream.Send(&pb.WatchResponse{Progress: true}))
		},
		"for a new leader at the same address": func(t *testing.T, n *fakeNode, c *seatgrid.Client, _ *receivedWatch) {
			n.leader.Add(1)
			_, err := c.History(ctx)
			check(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startFakeNode(t)
			client := n.connect(t)
			watch := client.Watch(&pb.WatchRequest{TripId: "coach", FromVersion: 5})
			version, first := nextVersion(t, watch), receive(t, n.watches)
			check(t, first.Send(change(6)))
			if got := receive(t, version); got != 6 || watch.Position().ProgressMs != 0 {
				t.Fatalf("got version %d at %v", got, watch.Position())
			}

			version = nextVersion(t, watch)
			cause(t, n, client, first)
			second := receive(t, n.watches)
			check(t, second.Send(change(7)))
			if got := receive(t, version); got != 7 || second.request.FromVersion != 6 || second.request.ProgressMs == 0 {
				t.Errorf("got version %d for %v", got, second.request)
			}
		})
	}
}
