package seatgrid_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
	"seatgrid/seatgridtest"
)

// The conformance suite covers routing and retries. These tests cover what is particular to Go.
func TestClient(t *testing.T) {
	cluster := seatgridtest.Start(t, seatgridtest.Options{})
	for name, test := range map[string]func(*testing.T, *seatgrid.Client, string){
		"same-request":  sendingARequestAgainIsARetry,
		"bad-requests":  badRequestsDoNotAffectOthers,
		"ended-context": anEndedContextSendsNothing,
		"watch":         aWatchOutlivesTheContextOfNext,
		"close":         closeEndsBlockedCalls,
		"batch":         aBatchMayEndItsOwnHold,
		"final-refusal": aFinalRefusalOutlastsItsCause,
		"names":         aRefusedRideIsTranslated,
		"exchange":      anExchangeChecksTheBookingThatWasRead,
		"selections":    anEmptySelectionIsNotEverything,
		"enquiry":       anItemOfAnEnquiryFailsOnItsOwn,
	} {
		t.Run(name, func(t *testing.T) {
			cluster.OpenTrip(t, name, "A", "B")
			test(t, cluster.Client(t), name)
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func hold(trip, seat string) *pb.HoldRequest {
	return &pb.HoldRequest{TripId: trip, Seats: []string{seat}}
}

func anItemOfAnEnquiryFailsOnItsOwn(t *testing.T, c *seatgrid.Client, trip string) {
	_, err := c.Hold(ctx, hold(trip, "A"))
	check(t, err)
	for _, maxStalenessMs := range []uint32{0, 1000} {
		items := []*pb.Enquiry{{TripId: trip, PartySize: 2}, {TripId: "missing"}}
		response, err := c.Enquire(ctx, &pb.EnquireRequest{Items: items, MaxStalenessMs: maxStalenessMs})
		check(t, err)
		answer, err := seatgrid.AnswerOf(response.Results[0])
		check(t, err)
		zone := answer.Zones[0]
		if answer.Sale != pb.SaleStatus_SALE_STATUS_OPEN || zone.Available != 1 || zone.Together == nil || *zone.Together {
			t.Errorf("got %v", answer)
		}
		var refused *seatgrid.RefusedError
		_, err = seatgrid.AnswerOf(response.Results[1])
		if !errors.As(err, &refused) || refused.Code != pb.Code_CODE_TRIP_NOT_FOUND {
			t.Errorf("the missing trip got %v", err)
		}
	}
}

func sendingARequestAgainIsARetry(t *testing.T, c *seatgrid.Client, trip string) {
	request := hold(trip, "A")
	first, err := c.Hold(ctx, request)
	check(t, err)
	second, err := c.Hold(ctx, request)
	check(t, err)
	if first.Replayed || !second.Replayed || first.Fence != second.Fence {
		t.Errorf("got %v and then %v", first, second)
	}
	var refused *seatgrid.RefusedError
	if _, err := c.Hold(ctx, hold(trip, "A")); !errors.As(err, &refused) || refused.Code != pb.Code_CODE_SEAT_TAKEN {
		t.Errorf("a new request got %v", err)
	}
}

func aFinalRefusalOutlastsItsCause(t *testing.T, c *seatgrid.Client, trip string) {
	rival := hold(trip, "A")
	_, err := c.Hold(ctx, rival)
	check(t, err)
	order := hold(trip, "A")
	order.HoldId = seatgrid.DeriveID("order-17")
	var refused *seatgrid.RefusedError
	if _, err := c.Hold(ctx, order, seatgrid.FinalRefusal()); !errors.As(err, &refused) || !refused.IsFinal {
		t.Fatalf("got %v, want a final refusal", err)
	}
	_, err = c.Release(ctx, &pb.ReleaseRequest{TripId: trip, HoldId: rival.HoldId})
	check(t, err)
	if _, err := c.Hold(ctx, order); !errors.As(err, &refused) || !refused.Replayed {
		t.Errorf("a late request of the order got %v", err)
	}
}

func badRequestsDoNotAffectOthers(t *testing.T, c *seatgrid.Client, trip string) {
	var calls sync.WaitGroup
	for i, request := range []*pb.HoldRequest{nil, {}, hold(trip, "\xff"), hold(trip, strings.Repeat("x", 5<<20))} {
		calls.Add(1)
		go func() {
			defer calls.Done()
			var invalid *seatgrid.InvalidError
			if _, err := c.Hold(ctx, request); !errors.As(err, &invalid) {
				t.Errorf("request %d got %v", i, err)
			}
		}()
	}
	_, err := c.Hold(ctx, hold(trip, "A"))
	calls.Wait()
	check(t, err)
	if _, err := c.Pipeline(ctx); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("Pipeline got %v", err)
	}
}

func anEndedContextSendsNothing(t *testing.T, c *seatgrid.Client, trip string) {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if _, err := c.Hold(ended, hold(trip, "A")); !errors.Is(err, context.Canceled) || errors.Is(err, seatgrid.ErrUnknownOutcome) {
		t.Errorf("got %v", err)
	}
	_, err := c.Hold(ctx, hold(trip, "A"))
	check(t, err)

	brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	read := &pb.ReadFeedRequest{Shard: c.ShardOf(trip), From: seatgrid.FeedEnd(), WaitMs: 30_000}
	if _, err := c.ReadFeed(brief, read); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a call that reached the deadline of its context got %v", err)
	}
}

func aWatchOutlivesTheContextOfNext(t *testing.T, c *seatgrid.Client, trip string) {
	watch := c.Watch(&pb.WatchRequest{TripId: trip})
	first, err := watch.Next(ctx)
	check(t, err)
	brief, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
	defer cancel()
	if _, err := watch.Next(brief); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("got %v", err)
	}
	_, err = c.Hold(ctx, hold(trip, "A"))
	check(t, err)
	next, err := watch.Next(ctx)
	check(t, err)
	if next.GetChange().GetVersion() != first.GetSnapshot().Version+1 {
		t.Errorf("got %v", next)
	}
}

func closeEndsBlockedCalls(t *testing.T, c *seatgrid.Client, trip string) {
	options := seatgrid.ConsumerOptions{Group: "g", Start: seatgrid.FeedEnd(), Lease: 10 * time.Minute}
	consumer, err := c.Consume(ctx, options)
	check(t, err)
	tail, err := c.Tail(ctx, seatgrid.FeedEnd())
	check(t, err)
	watch := c.Watch(&pb.WatchRequest{TripId: trip})
	_, err = watch.Next(ctx)
	check(t, err)

	errs := make(chan error, 4)
	go func() { _, err := consumer.Next(ctx); errs <- err }()
	go func() { _, err := tail.Next(ctx); errs <- err }()
	go func() { _, err := watch.Next(ctx); errs <- err }()
	check(t, c.Close())
	_, err = c.Hold(ctx, hold(trip, "A"))
	errs <- err
	for range cap(errs) {
		if err := <-errs; !errors.Is(err, seatgrid.ErrClosed) || seatgrid.Retryable(err) {
			t.Errorf("got %v", err)
		}
	}
}

func aBatchMayEndItsOwnHold(t *testing.T, c *seatgrid.Client, trip string) {
	brief, kept := hold(trip, "A"), hold(trip, "B")
	brief.HoldId = seatgrid.NewID()
	batch := &pb.BatchRequest{TripId: trip, Commands: []*pb.PipelineCommand{
		{Command: &pb.PipelineCommand_Hold{Hold: brief}},
		{Command: &pb.PipelineCommand_Hold{Hold: kept}},
		{Command: &pb.PipelineCommand_Release{Release: &pb.ReleaseRequest{TripId: trip, HoldId: brief.HoldId}}},
	}}
	for range 2 {
		_, err := c.Batch(ctx, batch)
		check(t, err)
	}
	_, err := c.Release(ctx, &pb.ReleaseRequest{TripId: trip, HoldId: kept.HoldId})
	check(t, err)
	var refused *seatgrid.RefusedError
	if _, err := c.Batch(ctx, batch); !errors.As(err, &refused) || !refused.Superseded {
		t.Errorf("got %v", err)
	}
}

func TestConnectNamesABadSetting(t *testing.T) {
	local := []string{"127.0.0.1:1"}
	for i, c := range []struct {
		field     string
		endpoints []string
		options   seatgrid.Options
	}{
		{"endpoints", nil, seatgrid.Options{}},
		{"endpoints", []string{""}, seatgrid.Options{}},
		{"endpoints", []string{"ftp://127.0.0.1:1"}, seatgrid.Options{}},
		{"endpoints", []string{"127.0.0.1:70000"}, seatgrid.Options{}},
		{"endpoints", []string{"https://127.0.0.1:1"}, seatgrid.Options{}},
		{"Timeout", local, seatgrid.Options{Timeout: -1}},
		{"Window", local, seatgrid.Options{Window: 8193}},
		{"CAFile", local, seatgrid.Options{Credentials: &seatgrid.Credentials{Token: "secret"}}},
		{"CAFile", local, seatgrid.Options{Credentials: &seatgrid.Credentials{CAFile: "go.mod"}}},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			var invalid *seatgrid.InvalidError
			if _, err := seatgrid.Connect(ctx, c.endpoints, c.options); !errors.As(err, &invalid) || invalid.Field != c.field {
				t.Errorf("got %v, want an invalid %s", err, c.field)
			}
		})
	}
}
