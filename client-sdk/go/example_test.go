package seatgrid_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

var (
	ctx    = context.Background()
	client *seatgrid.Client
)

func ExampleDeriveID() {
	fmt.Println(seatgrid.FormatID(seatgrid.DeriveID("00000000-0000-0000-0000-000000000001/2")))
	// Output: 1c62ebb8-b42d-829c-9f42-563c2cebd6a3
}

func ExampleRetryable() {
	request := &pb.HoldBestRequest{TripId: "coach-101", HoldId: seatgrid.DeriveID("order-17"), Quantity: 2}
	best, err := client.HoldBest(ctx, request, seatgrid.FinalRefusal())
	for seatgrid.Retryable(err) && ctx.Err() == nil {
		best, err = client.HoldBest(ctx, request, seatgrid.FinalRefusal())
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(best.Held.Seats)
}

func ExampleClient_bundle() {
	part := func(trip string) *pb.BundlePart {
		return &pb.BundlePart{Hold: &pb.BundlePart_Best{Best: &pb.HoldBestRequest{TripId: trip, Quantity: 1}}}
	}
	hold := &pb.HoldBundleRequest{Parts: []*pb.BundlePart{part("outward"), part("return")}}
	if _, err := client.HoldBundle(ctx, hold); err != nil {
		log.Fatal(err)
	}
	booked, err := client.ConfirmBundle(ctx, &pb.ConfirmBundleRequest{TripId: "outward", BundleId: hold.BundleId})
	if err != nil {
		log.Fatal(err)
	}
	for _, part := range booked.Bundle.Parts {
		fmt.Println(part.TripId, part.Seats)
	}
}

func ExampleReplacing() {
	booking, err := client.GetHold(ctx, &pb.GetHoldRequest{TripId: "coach-101", HoldId: seatgrid.DeriveID("order-17")})
	if err != nil {
		log.Fatal(err)
	}
	later := &pb.HoldBestRequest{TripId: "coach-102", Quantity: 2}
	booked, err := client.HoldExchange(ctx, &pb.HoldExchangeRequest{
		Parts:    []*pb.BundlePart{{Hold: &pb.BundlePart_Best{Best: later}}},
		Replaces: []*pb.ReplacedBooking{seatgrid.Replacing(booking)},
		Confirm:  true,
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(booked.Bundle.Parts[0].Seats)
}

func ExampleClient_Watch() {
	watch := client.Watch(&pb.WatchRequest{TripId: "coach-101"})
	defer watch.Close()
	for {
		event, err := watch.Next(ctx)
		if err != nil {
			log.Fatal(err)
		}
		if snapshot := event.GetSnapshot(); snapshot != nil {
			fmt.Println(snapshot.Totals.Free, "places are free")
		} else {
			fmt.Println(event.GetChange().Kind, event.GetChange().Seats)
		}
	}
}

func ExampleClient_Consume() {
	consumer, err := client.Consume(ctx, seatgrid.ConsumerOptions{Group: "tickets"})
	if err != nil {
		log.Fatal(err)
	}
	defer consumer.Close()
	for {
		delivery, err := consumer.Next(ctx)
		if errors.Is(err, context.Canceled) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		for _, it := range delivery.Changes {
			fmt.Println(it.TripId, it.Change.Kind, it.SeatNames)
		}
		if err := delivery.Commit(ctx); err != nil {
			log.Println("these changes may be delivered again:", err)
		}
	}
}
