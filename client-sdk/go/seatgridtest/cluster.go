// Package seatgridtest runs a real Seatgrid cluster for a test.
//
// It starts "seatgrid dev --ephemeral", which takes free ports and a temporary directory, and stops
// when the test process ends. The program is the one in SEATGRID_BIN, or else "seatgrid" on the
// PATH.
package seatgridtest

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

// These only limit how long a broken cluster delays a test.
const (
	startTimeout = 2 * time.Minute
	callTimeout  = time.Minute
	stopTimeout  = 30 * time.Second
)

// Options describe a cluster. The zero value is one node without trips.
type Options struct {
	// Nodes defaults to 1.
	Nodes int
	// Edge also starts the HTTP edge.
	Edge bool
	// Samples opens the sample trips.
	Samples bool
	// Faults enables fault injection.
	Faults bool
}

func (o Options) arguments() []string {
	arguments := []string{"dev", "--ephemeral", "--nodes", strconv.Itoa(cmp.Or(o.Nodes, 1))}
	if !o.Edge {
		arguments = append(arguments, "--no-edge")
	}
	if !o.Samples {
		arguments = append(arguments, "--no-samples")
	}
	if o.Faults {
		arguments = append(arguments, "--faults")
	}
	return arguments
}

// A Cluster is running, and every shard has a leader.
type Cluster struct {
	// Endpoints are for [seatgrid.Connect].
	Endpoints []string `json:"endpoints"`
	// Dir has the data and logs. It is removed when the cluster stops.
	Dir string `json:"dir"`
	// Description is the JSON object that the program has printed, with all its addresses.
	Description json.RawMessage `json:"-"`

	program string
	stop    context.CancelFunc
	// exited is closed once err is set.
	exited chan struct{}
	err    error
}

// Start starts a cluster that stops at the end of the test.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	cluster, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
	})
	return cluster
}

// New starts a cluster that several tests can share, for example from TestMain. Close it
// afterwards.
func New(options Options) (*Cluster, error) {
	program, err := exec.LookPath(cmp.Or(os.Getenv("SEATGRID_BIN"), "seatgrid"))
	if err != nil {
		return nil, fmt.Errorf("seatgridtest: set SEATGRID_BIN, or put seatgrid on the PATH: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	c := &Cluster{program: program, stop: stop, exited: make(chan struct{})}
	stdout, stdoutWriter := io.Pipe()
	var stderr bytes.Buffer
	process := c.command(ctx, options.arguments()...)
	process.Stdout, process.Stderr = stdoutWriter, &stderr
	go func() {
		// Run reports the end of ctx even if the program has stopped cleanly.
		if err := process.Run(); err != nil && !errors.Is(err, context.Canceled) {
			c.err = fmt.Errorf("seatgridtest: %s: %w\n%s", process, err, &stderr)
		}
		stdoutWriter.Close()
		close(c.exited)
	}()

	defer time.AfterFunc(startTimeout, stop).Stop()
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	go io.Copy(io.Discard, stdout)
	if err != nil || json.Unmarshal(line, c) != nil || len(c.Endpoints) == 0 {
		return nil, cmp.Or(c.Close(), fmt.Errorf("seatgridtest: %s printed no endpoints: %q", process, line))
	}
	c.Description = bytes.TrimSpace(line)
	return c, nil
}

// command ignores the user's SEATGRID_ settings, which may be meant for another cluster.
func (c *Cluster) command(ctx context.Context, arguments ...string) *exec.Cmd {
	process := exec.CommandContext(ctx, c.program, arguments...)
	isSetting := func(variable string) bool { return strings.HasPrefix(variable, "SEATGRID_") }
	process.Env = slices.DeleteFunc(os.Environ(), isSetting)
	process.Cancel = func() error { return process.Process.Signal(syscall.SIGTERM) }
	process.WaitDelay = stopTimeout
	return process
}

// Close stops the cluster. It fails if the program has crashed.
func (c *Cluster) Close() error {
	c.stop()
	<-c.exited
	return c.err
}

// Client returns a new client that is closed at the end of the test. Its timeouts allow for a busy
// machine.
func (c *Cluster) Client(t testing.TB) *seatgrid.Client {
	t.Helper()
	options := seatgrid.Options{Timeout: callTimeout, AttemptTimeout: callTimeout / 4}
	client, err := seatgrid.Connect(context.Background(), c.Endpoints, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// OpenTrip opens a trip that has one leg and one row of seats.
func (c *Cluster) OpenTrip(t testing.TB, trip string, seats ...string) {
	t.Helper()
	row := &pb.Row{}
	for _, seat := range seats {
		row.Places = append(row.Places, &pb.Place{Seat: seat})
	}
	layout := &pb.Layout{Zones: []*pb.Zone{{Name: "Standard"}}, Rows: []*pb.Row{row}}
	client := c.Client(t)
	defer client.Close()
	if _, err := client.OpenTrip(context.Background(), &pb.OpenTripRequest{TripId: trip, Layout: layout}); err != nil {
		t.Fatal(err)
	}
}

// Advance moves the time of the whole cluster forward, and returns once due holds have expired.
func (c *Cluster) Advance(t testing.TB, by time.Duration) {
	t.Helper()
	if by < 0 {
		t.Fatalf("seatgridtest: cannot move the clock back by %v", -by)
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	process := c.command(ctx, "clock", "advance", fmt.Sprintf("%dms", by.Milliseconds()))
	process.Env = append(process.Env, "SEATGRID_ENDPOINTS="+strings.Join(c.Endpoints, ","))
	if output, err := process.CombinedOutput(); err != nil {
		t.Fatalf("seatgridtest: %s: %v\n%s", process, err, output)
	}
}
