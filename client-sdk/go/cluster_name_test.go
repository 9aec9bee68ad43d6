package seatgrid

import (
	"errors"
	"strings"
	"testing"

	pb "seatgrid/seatgridpb"
)

var otherCluster = &pb.Problem{
	Code: pb.Code_CODE_UNAVAILABLE, OtherCluster: true, Message: "this node belongs to cluster `production`",
}

func (s *script) expectRoute(index int, isForwarded bool) {
	s.t.Helper()
	// Node 1 leads, so the forwarded route avoids it.
	if r := s.attempts[index].route; r.isForwarded != isForwarded || (r.node == s.node(1)) == isForwarded {
		s.t.Fatalf("attempt %d goes to %s, forwarded %v", index, r.node.address, r.isForwarded)
	}
}

func TestACallLeavesAnAddressOfAnotherClusterAtOnce(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.reply(0, otherCluster)
	s.expectRunning(2)
	s.expectRoute(1, true)
	if s.attempts[1].isResent {
		t.Error("the second attempt is marked, although the first has not executed")
	}

	s.prepareCancel().begin().expectRoute(0, true)
	s.answerTopology(1, viewOf("staging", "a", 1, 1))
	s.prepareCancel().begin().expectRoute(0, false)
}

func TestAForeignViewKeepsCallsFromItsAddress(t *testing.T) {
	moreShards := viewOf("staging", "", 1, 9)
	moreShards.ShardCount = 2
	for name, c := range map[string]struct {
		view      *pb.GetTopologyResponse
		isForeign bool
	}{
		"other id":     {viewOf("production", "", 1, 9), true},
		"other uid":    {viewOf("staging", "b", 1, 9), true},
		"other shards": {moreShards, true},
		"no uid":       {viewOf("staging", "", 1, 9), false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			s.answerTopology(1, c.view)
			s.prepareCancel().begin().expectRoute(0, c.isForeign)
		})
	}
}

func TestACallThatNoNodeServesNamesBothClustersAndTheAddress(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.reply(0, otherCluster)
	for !s.isDone {
		// This does nothing to an attempt that has ended.
		s.finish(len(s.attempts)-1, unsent("connection refused"))
		s.sleep(s.wait)
	}
	for _, part := range []string{"`staging`", scriptedAddress(1), "`production`"} {
		if !errors.Is(s.err, ErrUnavailable) || !strings.Contains(s.err.Error(), part) {
			t.Errorf("got %v, want an unavailable cluster and %s", s.err, part)
		}
	}
}

func TestOnlyAConfiguredEndpointTellsTheUID(t *testing.T) {
	s := newScript(t)
	topology := s.session.topology
	topology.setName(clusterName{id: "staging"})
	s.answerTopology(1, viewOf("staging", "b", 1, 1))
	if got := topology.name().header(); got != "/staging" {
		t.Errorf("got %q from an advertised address", got)
	}
	s.answerTopology(2, viewOf("staging", "a", 1, 1))
	if got := topology.name().header(); got != "a/staging" {
		t.Errorf("got %q from the endpoint", got)
	}
}

func TestASuccessorIsAdoptedOnlyFromAnEndpointWhenTheClusterIsGone(t *testing.T) {
	known := viewOf("staging", "a", 1, 7)
	known.History = 5
	successor := viewOf("staging", "b", 3, 1)
	successor.OriginUid = "a"
	successor.History = 6
	otherID := viewOf("production", "b", 3, 1)
	otherID.OriginUid = "a"
	otherID.History = 6
	for name, c := range map[string]struct {
		views     map[uint64]*pb.GetTopologyResponse
		isAdopted bool
	}{
		"restored":           {map[uint64]*pb.GetTopologyResponse{2: successor}, true},
		"still there":        {map[uint64]*pb.GetTopologyResponse{2: successor, 3: known}, false},
		"advertised address": {map[uint64]*pb.GetTopologyResponse{1: successor}, false},
		"other id":           {map[uint64]*pb.GetTopologyResponse{2: otherID}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			topology := s.session.topology
			s.answerTopology(2, known)
			pipelined := s.node(3).commands.current
			answers := []answer{{node: s.node(1), failure: unsent("connection refused")}}
			for id, view := range c.views {
				answers = append(answers, answer{node: s.node(id), view: view})
			}
			topology.adoptSuccessor(answers)
			for _, a := range answers {
				topology.accept(a)
			}

			leader, _ := topology.leader(0)
			for fact, isTrue := range map[string]bool{
				"new uid":          topology.name().uid == "b",
				"new leader":       leader == s.node(3),
				"new history":      topology.knownHistory() == 6,
				"another pipeline": pipelined.isDiscarded.Load(),
			} {
				if isTrue != c.isAdopted {
					t.Errorf("%s: got %v", fact, isTrue)
				}
			}
		})
	}
}

func TestAClientFollowsOnlyALaterRestoreOfItsCluster(t *testing.T) {
	for name, c := range map[string]struct {
		origin        string
		history       uint64
		isDrill       bool
		startsOnDrill bool
		isFollowed    bool
	}{
		"a restore of its backup":        {origin: "a", history: 6, isFollowed: true},
		"another restore of its origin":  {origin: "o", history: 6, isFollowed: true},
		"an earlier restore":             {origin: "o", history: 4},
		"a new cluster":                  {},
		"a backup without an identity":   {history: 6},
		"a restore of another cluster":   {origin: "x", history: 6},
		"a drill":                        {origin: "o", history: 6, isDrill: true},
		"the live cluster after a drill": {origin: "o", history: 6, startsOnDrill: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScript(t)
			topology := s.session.topology
			own := viewOf("staging", "a", 1, 1)
			own.OriginUid = "o"
			own.History = 5
			own.Drill = c.startsOnDrill
			s.answerTopology(2, own)
			// A restored node reports its history before it has a uid.
			view := viewOf("staging", "", 2, 1)
			view.OriginUid = c.origin
			view.History = c.history
			view.Drill = c.isDrill
			s.answerTopology(2, view)
			if c.isDrill && topology.knownHistory() != 5 {
				t.Error("the client has taken over the history of a drill")
			}

			view.ClusterUid = "b"
			other := answer{node: s.node(2), view: view}
			topology.adoptSuccessor([]answer{other})
			f := topology.accept(other)
			if (f == nil) != c.isFollowed {
				t.Fatalf("got %v", f)
			}
			if f != nil && !strings.Contains(f.Message, "create a new client") {
				t.Errorf("got the message %q", f.Message)
			}
		})
	}
}

func TestAWatchLeavesANodeOfAnotherCluster(t *testing.T) {
	s := newScript(t)
	stream := &watchStream{route: route{node: s.node(1)}, isAccepted: true}
	w := &Watch{request: &pb.WatchRequest{FromVersion: 5}, stream: stream}
	s.answerTopology(1, viewOf("production", "", 1, 1))
	_, f := w.accept(watchMessage{event: &pb.WatchResponse{Progress: true}})
	if f == nil || !f.retryable() || w.request.FromVersion != 0 {
		t.Errorf("got %v at %v, want another stream that starts with a snapshot", f, w.request)
	}
}

func TestAWatchStartsAgainInARestoredCluster(t *testing.T) {
	w := &Watch{request: &pb.WatchRequest{FromVersion: 5, Incarnation: 10}}
	if w.enterCluster(0) != nil || w.enterHistory(3) != nil || w.request.FromVersion != 5 {
		t.Fatalf("the same cluster must not move the position %v", w.request)
	}
	if w.enterCluster(1) == nil || w.request.FromVersion != 0 || w.enterHistory(0) != nil {
		t.Fatalf("another cluster must reset the position %v and the history", w.request)
	}
}
