package seatgrid

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	pb "seatgrid/seatgridpb"
)

const (
	maxShards       = 4096
	refreshInterval = 10 * time.Second
	// A burst of failures triggers only one refresh.
	minRefreshInterval = 50 * time.Millisecond
)

// shardOf is jump consistent hash (Lamping and Veach, 2014), exactly as the nodes compute it.
func shardOf(trip string, shards int) uint32 {
	key, shard := xxh3.HashString(trip), int64(0)
	for next := int64(0); next < int64(shards); {
		shard = next
		key = key*2862933555777941757 + 1
		next = int64(float64(shard+1) * (float64(1<<31) / float64(key>>33+1)))
	}
	return uint32(shard)
}

type shard struct {
	// Behind a load balancer, leaders differ only in their node id.
	leader   *node
	leaderID uint64
	term     uint64
	// changed is closed and replaced when the leader changes.
	changed chan struct{}
}

func (s *shard) setLeader(leader *node, id uint64) {
	if leader != s.leader || id != s.leaderID {
		close(s.changed)
		s.leader, s.leaderID, s.changed = leader, id, make(chan struct{})
	}
}

// A topology is the client's view of the nodes and of each shard's leader.
type topology struct {
	// ctx ends when the client is closed.
	ctx     context.Context
	dialer  *dialer
	options Options
	isStale chan struct{}
	// pollers counts the calls and watches that need a refresh every minRefreshInterval.
	pollers atomic.Int64
	// rotation spreads forwarded attempts over the nodes.
	rotation atomic.Uint64
	// adoptions counts the restored clusters that the client has moved to.
	adoptions              atomic.Uint64
	isConsideringSuccessor atomic.Bool

	mu sync.RWMutex
	// history is the greatest history id that a node has reported.
	history uint64
	// The number of shards does not change after discovery.
	shards []shard
	nodes  map[string]*node
	// members are the nodes in the last response.
	members []*node
	lineage lineage
}

// discover waits until one of the endpoints has described the cluster.
func (t *topology) discover(ctx context.Context, endpoints []string) *failure {
	if len(endpoints) == 0 {
		return invalid("endpoints", "at least one is required")
	}
	for _, endpoint := range endpoints {
		seed, f := t.nodeAt(endpoint)
		if f != nil {
			return f
		}
		seed.isSeed = true
	}
	ctx, cancel := context.WithTimeout(ctx, t.options.Timeout)
	defer cancel()
	seeds, results := t.knownNodes(), make(chan seedResult)
	for _, seed := range seeds {
		go t.askUntilAnswered(ctx, seed, results)
	}
	last, hasFailed := unsent("no endpoint has responded in time"), map[*node]bool{}
	for last.retryable() || len(hasFailed) < len(seeds) {
		select {
		case result := <-results:
			if result.failure == nil {
				go t.keepFresh()
				return nil
			}
			// A rejected credential says more than an unreachable node.
			if hasFailed[result.seed] = true; last.retryable() {
				last = result.failure
			}
		case <-ctx.Done():
			return last
		}
	}
	return last
}

type seedResult struct {
	seed    *node
	failure *failure
}

// askUntilAnswered does not wait for the other seeds, which may be silent.
func (t *topology) askUntilAnswered(ctx context.Context, seed *node, results chan<- seedResult) {
	for failures := 1; ctx.Err() == nil; failures++ {
		f := t.accept(t.ask(ctx, seed))
		if ctx.Err() != nil {
			return
		}
		select {
		case results <- seedResult{seed, f}:
		case <-ctx.Done():
		}
		if f == nil || !f.retryable() {
			return
		}
		sleep(ctx, backoff(failures))
	}
}

func (t *topology) knownHistory() uint64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.history
}

func (t *topology) keepFresh() {
	for {
		// Each connection is asked separately, so that a silent one does not delay the others.
		for _, n := range t.knownNodes() {
			if conn := n.calls.acquireEvenIfSilent(); conn.isRefreshing.CompareAndSwap(false, true) {
				go t.refreshFrom(n, conn)
			} else {
				conn.release()
			}
		}
		if !sleep(t.ctx, minRefreshInterval) {
			return
		}
		if t.pollers.Load() == 0 && !sleepOr(t.ctx, refreshInterval, t.isStale) {
			return
		}
	}
}

func (t *topology) refreshSoon() { signal(t.isStale) }

// startPolling refreshes the view as often as allowed, until the matching stopPolling.
func (t *topology) startPolling() {
	t.pollers.Add(1)
	t.refreshSoon()
}

func (t *topology) stopPolling() { t.pollers.Add(-1) }

// refreshFrom releases the connection.
func (t *topology) refreshFrom(n *node, conn *connection) {
	defer conn.release()
	defer conn.isRefreshing.Store(false)
	a := t.askOn(t.ctx, conn)
	if f := t.accept(a); f == nil {
		return
	}
	n.isHealthy.Store(false)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mayBeSuccessor(a) {
		go t.considerSuccessor()
	}
	if slices.Contains(t.members, n) {
		return
	}
	// The node has left the cluster or changed its address.
	for i := range t.shards {
		if s := &t.shards[i]; s.leader == n {
			s.term = 0
			s.setLeader(nil, 0)
		}
	}
	if !n.isSeed && t.nodes[n.address] == n {
		delete(t.nodes, n.address)
		n.close()
	}
}

func (t *topology) ask(ctx context.Context, n *node) answer {
	conn := n.calls.acquire(time.Time{})
	defer conn.release()
	return t.askOn(ctx, conn)
}

func (t *topology) askOn(ctx context.Context, conn *connection) answer {
	call := rpc{method: pb.Cluster_GetTopology_FullMethodName, isDiscovery: true}
	view := &pb.GetTopologyResponse{}
	if f := conn.ask(ctx, t.options.ConnectTimeout, call, &pb.GetTopologyRequest{}, view); f != nil {
		return answer{node: conn.node, failure: f}
	}
	if f := t.checkRelease(ctx, conn, view); f != nil {
		return answer{node: conn.node, failure: f}
	}
	return answer{node: conn.node, view: view}
}

// accept updates the client's view with an answer. It fails if that does not describe the cluster.
func (t *topology) accept(a answer) *failure {
	if a.failure != nil {
		return a.failure
	}
	f := t.merge(a.node, a.view)
	a.node.isVerified.Store(f == nil)
	if f == nil {
		a.node.recordTopology()
	}
	return f
}

// merge ignores leaders of older terms.
func (t *topology) merge(from *node, view *pb.GetTopologyResponse) *failure {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isForeign(view) {
		return from.markForeign(t.describeForeign(view))
	}
	from.foreign.Store(nil)
	if view.History < t.history {
		return unsent("a node predates a restore or unsafe recovery")
	}
	nodes, idsAt := map[uint64]*node{}, map[*node]int{}
	for _, info := range view.Nodes {
		if n, f := t.nodeAt(info.Endpoint); f == nil {
			nodes[info.NodeId] = n
			idsAt[n]++
		}
	}
	if len(nodes) == 0 || view.ShardCount == 0 || view.ShardCount > maxShards {
		return unsent("a node does not know the cluster yet")
	}
	// An advertised address can lead to another cluster with the same id, so only a configured
	// endpoint can tell the uid. The first view is always from one.
	learnsUID := from.isSeed && t.name().uid == "" && view.ClusterUid != ""
	if t.shards == nil || learnsUID {
		t.setName(nameOf(view))
	}
	if view.ClusterUid != "" && view.ClusterUid == t.name().uid {
		t.lineage.learn(view)
	}
	if t.shards == nil {
		t.shards = make([]shard, view.ShardCount)
		for i := range t.shards {
			t.shards[i].changed = make(chan struct{})
		}
	}
	if view.History > t.history {
		t.history = view.History
		// Terms of different histories are not comparable.
		for i := range t.shards {
			t.shards[i].term = 0
		}
	}
	t.members = slices.Collect(maps.Keys(idsAt))
	for n, ids := range idsAt {
		n.isShared.Store(ids > 1)
	}
	for _, seen := range view.Shards {
		if leader := nodes[seen.Leader]; leader != nil && seen.Shard < view.ShardCount {
			if s := &t.shards[seen.Shard]; seen.Term >= s.term {
				s.term = seen.Term
				s.setLeader(leader, seen.Leader)
			}
		}
	}
	return nil
}

// nodeAt finds or adds a node. After discovery has started, the caller must hold the mutex.
func (t *topology) nodeAt(endpoint string) (*node, *failure) {
	address, f := t.dialer.address(endpoint)
	if n := t.nodes[address]; n != nil || f != nil {
		return n, f
	}
	n, f := newNode(t.ctx, t.dialer, address)
	if f == nil {
		t.nodes[address] = n
	}
	return n, f
}

func (t *topology) knownNodes() []*node {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.nodes))
}

// leader returns nil if the leader is unknown. The channel is closed when it changes.
func (t *topology) leader(shard uint32) (*node, <-chan struct{}) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.shards[shard].leader, t.shards[shard].changed
}

// learn returns the node that the reply on a route names as the leader of that shard, or nil.
func (t *topology) learn(r route, hint *pb.LeaderHint) *node {
	if hint == nil || r.node.isForeign() || hint.Shard >= uint32(len(t.shards)) {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	n, f := t.nodeAt(hint.Endpoint)
	if f != nil {
		return nil
	}
	// A hint has no term, and a late one can be older than what the client has learned since.
	if !r.isOutdated() {
		t.shards[hint.Shard].setLeader(n, hint.NodeId)
	}
	if hint.Shard != r.shard {
		return nil
	}
	return n
}
