package seatgrid_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"seatgrid"
	pb "seatgrid/seatgridpb"
)

const nodeConfig = `
cluster = { id = "test", shards = 1, nodes = [{ id = 1, client = %q, peer = %q, admin = %q }] }
storage = { segment_mib = 10 }
memory = { reserve_mib = 0 }
`

// A node keeps its address across a restore, which a test cluster cannot.
type node struct {
	t            *testing.T
	dir, address string
	process      *exec.Cmd
}

func startNode(t *testing.T) *node {
	var listeners []net.Listener
	for range 3 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		listeners = append(listeners, listener)
	}
	var addresses []any
	for _, listener := range listeners {
		addresses = append(addresses, listener.Addr().String())
		listener.Close()
	}
	n := &node{t: t, dir: t.TempDir(), address: addresses[0].(string)}
	check(t, os.WriteFile(filepath.Join(n.dir, "cluster.toml"), fmt.Appendf(nil, nodeConfig, addresses...), 0o600))
	n.start("data")
	t.Cleanup(n.kill)
	return n
}

func (n *node) command(arguments ...string) *exec.Cmd {
	command := exec.Command(cmp.Or(os.Getenv("SEATGRID_BIN"), "seatgrid"), arguments...)
	command.Dir = n.dir
	return command
}

func (n *node) run(arguments ...string) {
	if output, err := n.command(arguments...).CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %v\n%s", arguments, err, output)
	}
}

func (n *node) start(data string) {
	n.process = n.command("node", "--config=cluster.toml", "--id=1", "--workers=1", "--data-dir="+data)
	check(n.t, n.process.Start())
}

func (n *node) kill() {
	n.process.Process.Kill()
	n.process.Wait()
}

func (n *node) connect(history *uint64) *seatgrid.Client {
	options := seatgrid.Options{Timeout: time.Minute, AttemptTimeout: 20 * time.Second, History: history}
	client, err := seatgrid.Connect(ctx, []string{n.address}, options)
	check(n.t, err)
	n.t.Cleanup(func() { client.Close() })
	return client
}

// openTripAndBackUp opens the trip "coach" with the seats A and B.
func (n *node) openTripAndBackUp(ctx context.Context, client *seatgrid.Client) {
	row := &pb.Row{Places: []*pb.Place{{Seat: "A"}, {Seat: "B"}}}
	layout := &pb.Layout{Zones: []*pb.Zone{{Name: "Standard"}}, Rows: []*pb.Row{row}}
	_, err := client.OpenTrip(ctx, &pb.OpenTripRequest{TripId: "coach", Layout: layout})
	check(n.t, err)
	// A new cluster starts at version 1, which has no feed.
	for {
		state, err := client.GetTrip(ctx, &pb.GetTripRequest{TripId: "coach"})
		check(n.t, err)
		if state.ClusterVersion >= 4 {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	n.run("--endpoints="+n.address, "--timeout=60s", "backup", "create", "copy")
}

func (n *node) restore() {
	n.run("backup", "restore", "copy", "--config=cluster.toml", "--id=1", "--data-dir=restored")
	n.start("restored")
	n.run("--endpoints="+n.address, "--timeout=60s", "cluster", "reopen")
}

func TestAConsumerWhoseLeaseRanOutIsToldOfALostChange(t *testing.T) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	n := startNode(t)
	client := n.connect(nil)
	n.openTripAndBackUp(ctx, client)
	options := seatgrid.ConsumerOptions{Group: "g", Start: seatgrid.FeedEnd(), Lease: time.Second}
	consumer, err := client.Consume(ctx, options)
	check(t, err)
	_, err = client.Hold(ctx, hold("coach", "A"))
	check(t, err)
	// Until this is committed, the consumer does not read, and so cannot see the restore that way.
	lost, err := consumer.Next(ctx)
	check(t, err)

	n.kill()
	for !lost.Revoked() {
		check(t, ctx.Err())
		time.Sleep(20 * time.Millisecond)
	}
	n.restore()

	var expired *seatgrid.CursorExpiredError
	if _, err := consumer.Next(ctx); !errors.As(err, &expired) || !expired.LostHistory {
		t.Fatalf("got %v, want a lost history", err)
	}
	reset := &pb.UpdateGroupRequest{Group: "g", Action: pb.GroupAction_GROUP_ACTION_RESET, Cursor: seatgrid.FeedEnd()}
	_, err = client.UpdateGroup(ctx, reset)
	check(t, err)
	_, err = client.Hold(ctx, hold("coach", "B"))
	check(t, err)
	next, err := consumer.Next(ctx)
	check(t, err)
	if seats := next.Changes[0].SeatNames; len(seats) != 1 || seats[0] != "B" {
		t.Errorf("the consumer went on with %v", next.Changes)
	}
}

func TestAClientThatOutlivesARestoreMissesNothingSilently(t *testing.T) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	n := startNode(t)
	client := n.connect(nil)
	n.openTripAndBackUp(ctx, client)
	history, err := client.History(ctx)
	check(t, err)
	pinned := n.connect(&history)
	for _, seat := range []string{"A", "B"} {
		_, err = pinned.Hold(ctx, hold("coach", seat))
		check(t, err)
	}
	lost, err := client.ReadFeed(ctx, &pb.ReadFeedRequest{From: seatgrid.FeedEnd()})
	check(t, err)
	watch := client.Watch(&pb.WatchRequest{TripId: "coach"})
	before, err := watch.Next(ctx)
	check(t, err)

	n.kill()
	n.restore()

	_, err = client.Hold(ctx, hold("coach", "A"))
	check(t, err)
	after, err := watch.Next(ctx)
	check(t, err)
	if after.GetSnapshot() == nil || after.GetSnapshot().Version >= before.GetSnapshot().Version {
		t.Errorf("the watch got %v, want a snapshot with a lower version", after)
	}
	if present, err := client.History(ctx); err != nil || present <= history {
		t.Errorf("got history %d and %v, want more than %d", present, err, history)
	}
	var refused *seatgrid.RefusedError
	if _, err := pinned.Hold(ctx, hold("coach", "B")); !errors.As(err, &refused) || refused.Code != pb.Code_CODE_HISTORY_CHANGED {
		t.Errorf("the limited client got %v", err)
	}
	tail, err := client.ResumeTail(map[uint32]uint64{0: lost.NextOffset})
	check(t, err)
	var expired *seatgrid.CursorExpiredError
	if _, err := tail.Next(ctx); !errors.As(err, &expired) || !expired.LostHistory {
		t.Errorf("the tail got %v", err)
	}
}
