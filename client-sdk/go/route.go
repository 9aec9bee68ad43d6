package seatgrid

import (
	"cmp"
	"slices"
	"time"

	pb "seatgrid/seatgridpb"
)

// A route is where one attempt or stream goes.
type route struct {
	shard uint32
	node  *node
	// isForwarded lets the node pass the request to the leader.
	isForwarded bool
	// leaderChanged is closed once the shard has another leader than when the route was chosen.
	leaderChanged <-chan struct{}
}

func (r route) isOutdated() bool { return isClosed(r.leaderChanged) }

// A routePlan is what an attempt or stream has shown about the next route. The zero value is for
// the first one.
type routePlan struct {
	previous route
	// forward is set if the next route should avoid the leader, unless there is a new one.
	forward bool
	// repeat is set if the previous route should be taken again, unless there is a new leader.
	repeat bool
	// connectedSince rules out older connections. One that was dropped silently is rarely the only
	// one, and trying the others in turn would take too long for a slow call or a watch.
	connectedSince time.Time
}

// route returns the direct route if it can work, and otherwise a forwarded one.
func (t *topology) route(shard uint32, plan routePlan) route {
	if plan.repeat && !plan.previous.isOutdated() {
		return plan.previous
	}
	leader, changed := t.leader(shard)
	r := route{shard: shard, node: leader, leaderChanged: changed}
	avoided := leader
	switch {
	case leader == nil:
		t.refreshSoon()
	case leader.isShared.Load() && !leader.isForeign():
		avoided = nil
	case leader.isBreakerOpen() || leader.isForeign():
		// The leader's answer can end either state, and another node's can name a new leader.
		if leader.isProbeDue() {
			t.refreshSoon()
		}
	case !plan.forward || plan.previous.isOutdated():
		return r
	}
	r.node, r.isForwarded = t.choose(avoided, plan.previous.node), true
	return r
}

// routeToAnyNode is for a read that needs no leader.
func (t *topology) routeToAnyNode(shard uint32, plan routePlan) route {
	_, changed := t.leader(shard)
	return route{shard: shard, node: t.choose(nil, plan.previous.node), isForwarded: true, leaderChanged: changed}
}

// choose takes the most promising nodes in turn. The avoided one is the last resort. An address of
// another cluster is chosen only if there is no other, and the attempt then fails without being sent.
func (t *topology) choose(avoided, previous *node) *node {
	var best []*node
	var bestRank int
	for _, n := range t.usableNodes() {
		rank := 0
		switch {
		case n.isForeign():
			rank = 8
		case n == avoided:
			rank = 6
		case !n.isVerified.Load():
			rank = 4
		case !n.isHealthy.Load():
			rank = 2
		}
		if n == previous {
			rank++
		}
		if best == nil || rank < bestRank {
			best, bestRank = append(best[:0], n), rank
		} else if rank == bestRank {
			best = append(best, n)
		}
	}
	return best[t.rotation.Add(1)%uint64(len(best))]
}

// usableNodes returns the members, and the seeds that are known to belong to the cluster, in a
// stable order. There is at least one.
func (t *topology) usableNodes() []*node {
	t.mu.RLock()
	defer t.mu.RUnlock()
	nodes := slices.Clone(t.members)
	for _, n := range t.nodes {
		if n.isSeed && n.isVerified.Load() && !slices.Contains(t.members, n) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *node) int { return cmp.Compare(a.address, b.address) })
	return nodes
}

// suspectConnections has each node's connection for unary calls replaced, unless it delivers a reply
// first. A connection that was dropped silently is rarely the only one.
func (t *topology) suspectConnections() {
	for _, n := range t.knownNodes() {
		conn := n.calls.acquireEvenIfSilent()
		conn.reportSilence(conn.replies.Load())
		conn.release()
	}
}

// planAfterFailure updates the client's view with a retryable failure on a route.
func (t *topology) planAfterFailure(r route, conn *connection, f *failure) routePlan {
	defer t.refreshSoon()
	if f.OtherCluster {
		if f.isReply {
			r.node.markForeign(describe(f.Problem))
		}
		return routePlan{previous: r, forward: true}
	}
	if !f.isReply {
		r.node.recordFailure()
		return routePlan{previous: r, forward: !r.isForwarded}
	}
	named := t.learn(r, f.Leader)
	if f.Code != pb.Code_CODE_NOT_LEADER {
		return routePlan{previous: r}
	}
	if named == r.node {
		// The next topology corrects this if a node has only named itself.
		r.node.isShared.Store(true)
	}
	if r.isForwarded {
		// Behind a load balancer, a new connection can lead to a node that has a leader.
		conn.discard()
		r.node.isHealthy.Store(false)
	}
	return routePlan{previous: r, forward: named == nil || named == r.node}
}
