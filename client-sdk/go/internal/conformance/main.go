// The conformance driver of the Go SDK. See client-sdk/conformance/README.md for its protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

type object = map[string]any

// id is a hyphenated UUID in JSON.
type id []byte

func (i *id) UnmarshalText(text []byte) (err error) {
	*i, err = seatgrid.ParseID(string(text))
	return err
}

// namesID is 16 hex digits in JSON.
type namesID uint64

func (n *namesID) UnmarshalText(text []byte) error {
	value, err := strconv.ParseUint(string(text), 16, 64)
	*n = namesID(value)
	return err
}

func (n namesID) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%016x", uint64(n)), nil }

// fileLayout is the path of a layout file in JSON.
type fileLayout struct{ layout *pb.Layout }

func (f *fileLayout) UnmarshalText(path []byte) (err error) {
	f.layout, err = seatgrid.ReadLayout(string(path))
	return err
}

type newBlock struct {
	Seats  []string
	Legs   *[2]uint32
	Reason string
}

type swap struct {
	HoldID     id `json:"hold_id"`
	Give, Take []string
}

// A request has the fields of all operations.
type request struct {
	ID                                            int
	Op, Client, Watch, Tail, Consumer             string
	Trip, Season, Prefix, Group, Start, Token     string
	Buyer, Reference, Zone, Action, Channel, Name string
	Endpoints, Seats, Give, Take, Stops           []string
	Trips, Names                                  []string
	Rows, Units, Holds                            [][]string
	Legs                                          *[2]uint32
	After                                         *[2]uint64
	Offsets                                       [][2]uint64
	Window                                        int
	Quantity, Shard                               uint32
	Standing, Limit, Rank                         *uint32
	Fence, Incarnation                            uint64
	Adjacent                                      bool
	Nested                                        *bool

	HoldID           id     `json:"hold_id"`
	BlockID          id     `json:"block_id"`
	BundleID         id     `json:"bundle_id"`
	CommandID        id     `json:"command_id"`
	DeadlineMs       uint64 `json:"deadline_ms"`
	AttemptTimeoutMs uint64 `json:"attempt_timeout_ms"`
	LeaseMs          uint64 `json:"lease_ms"`
	MaxOutageMs      uint64 `json:"max_outage_ms"`
	TTLMs            uint64 `json:"ttl_ms"`
	FromVersion      uint64 `json:"from_version"`
	MaxChanges       uint32 `json:"max_changes"`
	CAFile           string `json:"ca_file"`
	CertFile         string `json:"cert_file"`
	KeyFile          string `json:"key_file"`
	FromStop         string `json:"from_stop"`
	ToStop           string `json:"to_stop"`
	FareClass        string `json:"fare_class"`
	CheapestClass    bool   `json:"cheapest_class"`
	OverrideRules    bool   `json:"override_rules"`
	SplitSeats       bool   `json:"split_seats"`
	WholeUnits       bool   `json:"whole_units"`
	FinalRefusal     bool   `json:"final_refusal"`
	NoSingleGaps     bool   `json:"no_single_gaps"`

	DeparturesMs       []uint64 `json:"departures_ms"`
	DepartedStops      *uint32  `json:"departed_stops"`
	KeepPastDepartures bool     `json:"keep_past_departures"`
	ShortenRides       bool     `json:"shorten_rides"`
	NotDeparted        bool     `json:"not_departed"`

	Displace, Displaced, Force, Ran bool

	Block       *newBlock
	Unblock     []id
	StopPatches []*pb.StopPatch `json:"stop_patches"`
	OtherZones  [][2]string     `json:"other_zones"`
	IfRevision  uint64          `json:"if_revision"`

	Replaces    []replacedBooking
	Swaps       []swap
	All         bool
	TakeBlocked bool     `json:"take_blocked"`
	ToTrips     []string `json:"to_trips"`
	HoldIDs     []id     `json:"hold_ids"`
	DryRun      bool     `json:"dry_run"`
	AfterMs     uint64   `json:"after_ms"`
	BeforeMs    uint64   `json:"before_ms"`

	IfNames namesID `json:"if_names"`
	NamesID namesID `json:"names_id"`

	FileLayout fileLayout `json:"layout_file"`
}

func (r *request) callOptions() []grpc.CallOption {
	options := []grpc.CallOption{seatgrid.CallTimeout(millis(r.DeadlineMs))}
	if r.FinalRefusal {
		options = append(options, seatgrid.FinalRefusal())
	}
	return options
}

var (
	ctx = context.Background()
	// named has the clients, watches, tails, consumers and deliveries.
	named sync.Map

	errUnknownOp = errors.New("unknown operation")
)

func get[T any](name string) T {
	value, _ := named.Load(name)
	return value.(T)
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var writing sync.Mutex
	for {
		r := &request{}
		if err := input.Decode(r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go func() {
			result, err := run(r)
			response := object{"id": r.ID, "ok": result}
			if err != nil {
				response = object{"id": r.ID, "error": errorJSON(err)}
			}
			writing.Lock()
			defer writing.Unlock()
			if err := output.Encode(response); err != nil {
				log.Fatal(err)
			}
		}()
	}
}

func run(r *request) (object, error) {
	if r.Op == "connect" {
		return connect(r)
	}
	if r.Op == "discard" {
		named.Delete(r.Client)
		runtime.GC()
		return nil, nil
	}
	client := get[*seatgrid.Client](r.Client)
	if r.Op == "close" {
		return nil, client.Close()
	}
	for _, family := range []func(*seatgrid.Client, *request) (object, error){
		holds, trips, bundles, exchanges, seasons, queries, watches, feeds,
	} {
		if result, err := family(client, r); err != errUnknownOp {
			return result, err
		}
	}
	return nil, fmt.Errorf("%w %s", errUnknownOp, r.Op)
}

func connect(r *request) (object, error) {
	options := seatgrid.Options{
		Timeout: millis(r.DeadlineMs), AttemptTimeout: millis(r.AttemptTimeoutMs), Window: r.Window,
	}
	if r.CAFile != "" {
		options.Credentials = &seatgrid.Credentials{
			CAFile: r.CAFile, CertFile: r.CertFile, KeyFile: r.KeyFile, Token: r.Token,
		}
	}
	client, err := seatgrid.Connect(ctx, r.Endpoints, options)
	if err != nil {
		return nil, err
	}
	named.Store(r.Client, client)
	return object{"shard_count": client.ShardCount()}, nil
}

func errorJSON(err error) object {
	var refused *seatgrid.RefusedError
	var invalid *seatgrid.InvalidError
	var expired *seatgrid.CursorExpiredError
	kind, problem := "driver", &pb.Problem{}
	switch {
	case errors.As(err, &refused):
		kind, problem = "refused", refused.Problem
	case errors.As(err, &invalid):
		kind, problem = "invalid", invalid.Problem
	case errors.As(err, &expired):
		kind, problem.Code = "cursor_expired", pb.Code_CODE_CURSOR_EXPIRED
	case errors.Is(err, seatgrid.ErrUnknownOutcome):
		kind, problem.Code = "unknown", pb.Code_CODE_UNKNOWN_OUTCOME
	case errors.Is(err, seatgrid.ErrUnavailable):
		kind, problem.Code = "unavailable", pb.Code_CODE_UNAVAILABLE
	case errors.Is(err, seatgrid.ErrOverloaded):
		kind, problem.Code = "overloaded", pb.Code_CODE_OVERLOADED
	case errors.Is(err, seatgrid.ErrInternal):
		kind, problem.Code = "internal", pb.Code_CODE_INTERNAL
	}
	return object{
		"kind": kind, "code": name(problem.Code, "CODE_"), "message": err.Error(),
		"field": problem.Field, "replayed": problem.Replayed, "is_final": problem.IsFinal,
		"superseded": refused != nil && refused.Superseded,
		"blocking":   each(problem.Blocking, (*pb.BlockingSeat).GetSeat), "alternatives": list(problem.Alternatives),
		"requested": problem.Requested, "available": problem.Available,
		"next_class": problem.NextClass, "trip": problem.TripId,
		"line": problem.LayoutFile.GetLine(), "column": problem.LayoutFile.GetColumn(), "path": problem.LayoutFile.GetPath(),
	}
}

func millis(count uint64) time.Duration { return time.Duration(count) * time.Millisecond }

func name(value fmt.Stringer, prefix string) string {
	return strings.TrimPrefix(value.String(), prefix)
}

// list and each never return nil, which would be null in JSON.
func list[T any](items []T) []T { return append([]T{}, items...) }

func each[T, U any](items []T, convert func(T) U) []U {
	converted := []U{}
	for _, item := range items {
		converted = append(converted, convert(item))
	}
	return converted
}

// pages calls fetch with the token of each page.
func pages(fetch func(token string) (next string, err error)) error {
	token, err := fetch("")
	for token != "" && err == nil {
		token, err = fetch(token)
	}
	return err
}
