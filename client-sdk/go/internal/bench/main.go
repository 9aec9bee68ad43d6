// Makes the holds of one "seatgrid bench --driver" trial through the Go SDK. See benches/README.md.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

type trial struct {
	Target       string
	Endpoints    []string
	Callers      int
	Trips, Seats int64
	WarmupMs     int64  `json:"warmup_ms"`
	DurationMs   int64  `json:"duration_ms"`
	TripPrefix   string `json:"trip_prefix"`
	TTLMs        uint64 `json:"ttl_ms"`
}

// A tally has one caller's replies. Only total includes the warm-up.
type tally struct {
	held, taken, failed, total int
	latencies                  []time.Duration
}

func main() {
	var t trial
	if err := json.NewDecoder(os.Stdin).Decode(&t); err != nil {
		log.Fatal(err)
	}
	if t.Target != "seatgrid" {
		log.Fatalf("the Go driver cannot call %q; use it with seatgrid-driver only", t.Target)
	}
	client, err := seatgrid.Connect(context.Background(), t.Endpoints, seatgrid.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	fmt.Println("ready")
	if err := json.NewEncoder(os.Stdout).Encode(t.measure(client)); err != nil {
		log.Fatal(err)
	}
	// The benchmark reads this process's CPU time before it closes stdin.
	io.Copy(io.Discard, os.Stdin)
}

func (t *trial) measure(client *seatgrid.Client) map[string]any {
	start := time.Now().Add(time.Duration(t.WarmupMs) * time.Millisecond)
	end := start.Add(time.Duration(t.DurationMs) * time.Millisecond)
	var next atomic.Int64
	var callers sync.WaitGroup
	tallies := make([]tally, t.Callers)
	for i := range tallies {
		callers.Add(1)
		go func() {
			defer callers.Done()
			tallies[i] = t.call(client, &next, start, end)
		}()
	}
	callers.Wait()
	elapsed := max(min(time.Since(start), end.Sub(start)), 0)

	var sum tally
	for _, it := range tallies {
		sum.held, sum.taken = sum.held+it.held, sum.taken+it.taken
		sum.failed, sum.total = sum.failed+it.failed, sum.total+it.total
		sum.latencies = append(sum.latencies, it.latencies...)
	}
	slices.Sort(sum.latencies)
	at := func(share float64) int64 {
		if len(sum.latencies) == 0 {
			return 0
		}
		return sum.latencies[int(math.Ceil(float64(len(sum.latencies))*share))-1].Microseconds()
	}
	return map[string]any{
		"held": sum.held, "taken": sum.taken, "failed": sum.failed, "total": sum.total,
		"elapsed_ms": elapsed.Seconds() * 1000, "p50_us": at(0.5), "p99_us": at(0.99), "p999_us": at(0.999),
		"client": "seatgrid, " + runtime.Version(),
	}
}

func (t *trial) call(client *seatgrid.Client, next *atomic.Int64, start, end time.Time) (own tally) {
	for sent := time.Now(); sent.Before(end); {
		n := next.Add(1) - 1
		if n >= t.Trips*t.Seats {
			break
		}
		_, err := client.Hold(context.Background(), &pb.HoldRequest{
			TripId:  t.TripPrefix + strconv.FormatInt(n*7919%t.Trips, 10),
			Seats:   []string{strconv.FormatInt(n/t.Trips+1, 10)},
			BuyerId: strconv.FormatInt(n, 10),
			TtlMs:   t.TTLMs,
		})
		now := time.Now()
		own.total++
		if !now.Before(start) && now.Before(end) {
			own.record(err, now.Sub(sent))
		}
		sent = now
	}
	return own
}

func (t *tally) record(err error, latency time.Duration) {
	t.latencies = append(t.latencies, latency)
	if err == nil {
		t.held++
	} else if refused := (*seatgrid.RefusedError)(nil); errors.As(err, &refused) && refused.Code == pb.Code_CODE_SEAT_TAKEN {
		t.taken++
	} else {
		t.failed++
	}
}
