// Times reads through the Go SDK and over HTTP, for benches/tools/sdk-reads.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

const pageSize = 1000

type settings struct{ Endpoints, API, Key string }

type read struct {
	Way, Call, Path, Body string
	Trips                 []string
	Shard                 uint32
	Seconds               float64
}

var web = &http.Client{Transport: &http.Transport{DisableCompression: true}}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var s settings
	check(input.Decode(&s))
	ctx := context.Background()
	client, err := seatgrid.Connect(ctx, strings.Split(s.Endpoints, ","), seatgrid.Options{})
	check(err)
	defer client.Close()
	check(output.Encode([]string{"call", "json"}))
	for input.More() {
		var r read
		check(input.Decode(&r))
		var times []float64
		for began := time.Now(); time.Since(began).Seconds() < r.Seconds; {
			start := time.Now()
			if r.Way == "call" {
				check(r.call(ctx, client))
			} else {
				check(r.fetch(s))
			}
			times = append(times, time.Since(start).Seconds()*1000)
		}
		check(output.Encode(times))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (r read) call(ctx context.Context, client *seatgrid.Client) (err error) {
	switch r.Call {
	case "enquire":
		request := &pb.EnquireRequest{}
		for _, trip := range r.Trips {
			request.Items = append(request.Items, &pb.Enquiry{TripId: trip, Legs: &pb.Legs{From: 2, To: 9}})
		}
		_, err = client.Enquire(ctx, request)
	case "seat_map":
		_, err = client.GetTrip(ctx, &pb.GetTripRequest{TripId: r.Trips[0], Seats: true})
	case "manifest":
		err = manifest(ctx, client, r.Trips[0])
	case "feed":
		_, err = client.ReadFeed(ctx, &pb.ReadFeedRequest{Shard: r.Shard, MaxChanges: pageSize})
	case "list_trips":
		_, err = client.ListTrips(ctx, &pb.ListTripsRequest{PageSize: pageSize})
	case "list_holds":
		_, err = client.ListHolds(ctx, &pb.ListHoldsRequest{TripId: r.Trips[0], PageSize: pageSize})
	default:
		err = fmt.Errorf("unknown call %q", r.Call)
	}
	return err
}

// manifest makes the calls of the other SDKs' manifest, which this SDK does not have.
func manifest(ctx context.Context, client *seatgrid.Client, trip string) error {
	_, before := client.GetTrip(ctx, &pb.GetTripRequest{TripId: trip})
	confirmed := []pb.HoldState{pb.HoldState_HOLD_STATE_CONFIRMED}
	request := &pb.ListHoldsRequest{TripId: trip, States: confirmed, PageSize: pageSize}
	for {
		page, err := client.ListHolds(ctx, request)
		if err != nil {
			return err
		}
		if page.NextPageToken == "" {
			break
		}
		request.PageToken = page.NextPageToken
	}
	_, after := client.GetTrip(ctx, &pb.GetTripRequest{TripId: trip})
	return cmp.Or(before, after)
}

func (r read) fetch(s settings) error {
	method := http.MethodGet
	if r.Body != "" {
		method = http.MethodPost
	}
	request, err := http.NewRequest(method, s.API+r.Path, strings.NewReader(r.Body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+s.Key)
	request.Header.Set("Content-Type", "application/json")
	response, err := web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", r.Path, body)
	}
	var parsed any
	return json.Unmarshal(body, &parsed)
}
