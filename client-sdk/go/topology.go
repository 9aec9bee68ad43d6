package seatgrid

import (
	"context"
	"maps"
	"math/rand/v2"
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

type node struct {
	*connection
	pipeline *pipeline
	close    context.CancelFunc
	// A seed is never forgotten, because a DNS name may lead to other nodes later.
	isSeed     bool
	refreshing atomic.Bool
	// isCurrent is set once the node is known to read all request fields; see checkRelease.
	isCurrent atomic.Bool
}

type shard struct {
	leader *node
	term   uint64
	// changed is closed and replaced when the leader changes.
	changed chan struct{}
}

func (s *shard) setLeader(leader *node) {
	if leader != s.leader {
		close(s.changed)
		s.leader, s.changed = leader, make(chan struct{})
	}
}

// A topology is the client's view of the nodes and of each shard's leader.
type topology struct {
	// ctx ends when the client is closed.
	ctx     context.Context
	dialer  *dialer
	options Options
	isStale chan struct{}

	mu        sync.RWMutex
	clusterID string
	// history is the greatest history id that a node has reported.
	history uint64
	// The number of shards does not change after discovery.
	shards []shard
	nodes  map[string]*node
	// members are the nodes in the last response.
	members []*node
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
	var last *failure
	for failures := 1; ; failures++ {
		results, count := t.fetchAll(ctx)
		for range count {
			f := <-results
			if f == nil {
				go t.keepFresh()
				return nil
			}
			// A rejected credential says more than an unreachable node, and that more than a
			// timeout.
			if last == nil || last.retryable() && ctx.Err() == nil {
				last = f
			}
		}
		if !last.retryable() || !sleep(ctx, backoff(failures)) {
			return last
		}
	}
}

// fetchAll asks every known node for its view, and returns one result for each.
func (t *topology) fetchAll(ctx context.Context) (<-chan *failure, int) {
	nodes := t.knownNodes()
	results := make(chan *failure, len(nodes))
	for _, n := range nodes {
		go func() { results <- t.fetch(ctx, n) }()
	}
	return results, len(nodes)
}

func (t *topology) keepFresh() {
	for {
		// Each node is asked separately, so that a silent one does not delay the others.
		for _, n := range t.knownNodes() {
			if n.refreshing.CompareAndSwap(false, true) {
				go t.refreshFrom(n)
			}
		}
		if !sleep(t.ctx, minRefreshInterval) || !sleepOr(t.ctx, refreshInterval, t.isStale) {
			return
		}
	}
}

func (t *topology) refreshSoon() { signal(t.isStale) }

func (t *topology) refreshFrom(n *node) {
	defer n.refreshing.Store(false)
	if t.fetch(t.ctx, n) == nil {
		return
	}
	// The node may come back with another release.
	n.isCurrent.Store(false)
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.Contains(t.members, n) {
		return
	}
	// The node has left the cluster or changed its address.
	for i := range t.shards {
		if s := &t.shards[i]; s.leader == n {
			s.term = 0
			s.setLeader(nil)
		}
	}
	if !n.isSeed && t.nodes[n.address] == n {
		delete(t.nodes, n.address)
		n.close()
	}
}

func (t *topology) fetch(ctx context.Context, n *node) *failure {
	method, view := pb.Cluster_GetTopology_FullMethodName, &pb.GetTopologyResponse{}
	if f := n.ask(ctx, t.options.ConnectTimeout, method, &pb.GetTopologyRequest{}, view); f != nil {
		return f
	}
	return t.merge(view)
}

// merge ignores leaders of older terms.
func (t *topology) merge(view *pb.GetTopologyResponse) *failure {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.shards != nil && (view.ClusterId != t.clusterID || int(view.ShardCount) != len(t.shards)) {
		return failed(pb.Code_CODE_INTERNAL, "a node belongs to another cluster")
	}
	if view.History < t.history {
		return unsent("a node predates a restore or unsafe recovery")
	}
	nodes := map[uint64]*node{}
	for _, info := range view.Nodes {
		if n, f := t.nodeAt(info.Endpoint); f == nil {
			nodes[info.NodeId] = n
		}
	}
	if len(nodes) == 0 || view.ShardCount == 0 || view.ShardCount > maxShards {
		return unsent("a node does not know the cluster yet")
	}
	if t.shards == nil {
		t.clusterID, t.shards = view.ClusterId, make([]shard, view.ShardCount)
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
	t.members = slices.Collect(maps.Values(nodes))
	for _, seen := range view.Shards {
		if leader := nodes[seen.Leader]; leader != nil && seen.Shard < view.ShardCount {
			if s := &t.shards[seen.Shard]; seen.Term >= s.term {
				s.term = seen.Term
				s.setLeader(leader)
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
	conn, f := t.dialer.dial(address)
	if f != nil {
		return nil, f
	}
	ctx, cancel := context.WithCancel(t.ctx)
	context.AfterFunc(ctx, func() { conn.Close() })
	n := &node{connection: conn, pipeline: newPipeline(ctx, address, t.dialer, t.options), close: cancel}
	t.nodes[address] = n
	return n, nil
}

func (t *topology) knownNodes() []*node {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.nodes))
}

func (t *topology) currentMembers() []*node {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.members
}

// leader returns nil if the leader is unknown. The channel is closed when it changes.
func (t *topology) leader(shard uint32) (*node, <-chan struct{}) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.shards[shard].leader, t.shards[shard].changed
}

// route returns the leader, or else any node, which can name it.
func (t *topology) route(shard uint32) *node {
	if leader, _ := t.leader(shard); leader != nil {
		return leader
	}
	members := t.currentMembers()
	return members[rand.N(len(members))]
}

func (t *topology) learn(hint *pb.LeaderHint) {
	if hint == nil || hint.Shard >= uint32(len(t.shards)) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if n, f := t.nodeAt(hint.Endpoint); f == nil {
		t.shards[hint.Shard].setLeader(n)
	}
}
