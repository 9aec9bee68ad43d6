// Books two seats of the sample trip coach-101.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

func main() {
	ctx := context.Background()
	endpoints := cmp.Or(os.Getenv("SEATGRID_ENDPOINTS"), "127.0.0.1:7001")
	client, err := seatgrid.Connect(ctx, strings.Split(endpoints, ","), seatgrid.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	if err := book(ctx, client); err != nil {
		log.Fatal(err)
	}
}

func book(ctx context.Context, client *seatgrid.Client) error {
	trip, id := "coach-101", seatgrid.NewID()
	held, err := client.Hold(ctx, &pb.HoldRequest{TripId: trip, HoldId: id, Seats: []string{"1A", "1B"}})
	var refused *seatgrid.RefusedError
	if errors.As(err, &refused) {
		return fmt.Errorf("%w; try %v", err, refused.Alternatives)
	} else if err != nil {
		return err
	}
	confirmed, err := client.Confirm(ctx, &pb.ConfirmRequest{TripId: trip, HoldId: id})
	if err != nil {
		return err
	}
	seats := held.Seats
	if confirmed.Places != nil { // A vehicle swap may have reseated the hold.
		seats = confirmed.Places.Seats
	}
	fmt.Println("ticket for", seats)
	return nil
}
