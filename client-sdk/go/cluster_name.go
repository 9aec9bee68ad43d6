package seatgrid

import (
	"context"
	"fmt"

	pb "seatgrid/seatgridpb"
)

// A clusterName tells a cluster from others, including those with the same configured id.
type clusterName struct {
	id string
	// uid is empty while a node starts.
	uid string
}

func nameOf(view *pb.GetTopologyResponse) clusterName {
	return clusterName{id: view.ClusterId, uid: view.ClusterUid}
}

// header is the value of clusterKey.
func (c clusterName) header() string { return c.uid + "/" + c.id }

func (c clusterName) String() string {
	if c.uid == "" {
		return fmt.Sprintf("`%s`", c.id)
	}
	return fmt.Sprintf("`%s` (%s)", c.id, c.uid)
}

// newClientHint ends the message about a cluster that has the id of the client's.
const newClientHint = "a client follows only a restore of its cluster, " +
	"so create a new client if the change is intended"

// A lineage is what the nodes with the client's uid have reported. A restored node reports its
// history before it has a uid, so topology.history cannot tell whether a cluster is newer.
type lineage struct {
	uid string
	// originUID is empty unless the cluster was restored.
	originUID string
	history   uint64
	isDrill   bool
}

func (l *lineage) learn(view *pb.GetTopologyResponse) {
	l.uid = view.ClusterUid
	if view.OriginUid != "" {
		l.originUID = view.OriginUid
	}
	l.history = max(l.history, view.History)
	l.isDrill = l.isDrill || view.Drill
}

// isRestoredAs reports whether the view's cluster is a later restore of the client's.
func (l *lineage) isRestoredAs(view *pb.GetTopologyResponse) bool {
	// Test sales and real sales must not mix, in either direction.
	if view.Drill || l.isDrill {
		return false
	}
	// The cluster is new, or its backup did not say where it was from.
	if view.OriginUid == "" {
		return false
	}
	isSameLine := view.OriginUid == l.uid || view.OriginUid == l.originUID
	// An earlier restore that is started again lacks the later sales, and is not closed.
	return isSameLine && view.History > l.history
}

// isOtherDrill recognises a drill even before it has a uid. Its history id must not be taken over.
func (l *lineage) isOtherDrill(view *pb.GetTopologyResponse) bool {
	isLive := l.uid != "" && !l.isDrill
	return isLive && view.Drill && view.ClusterUid != l.uid
}

// name is the zero value until an endpoint has answered.
func (t *topology) name() clusterName {
	if name := t.dialer.cluster.Load(); name != nil {
		return *name
	}
	return clusterName{}
}

// setName requires the mutex.
func (t *topology) setName(name clusterName) {
	if old := t.dialer.cluster.Swap(&name); old == nil {
		return
	}
	// A pipeline names its cluster only when it opens.
	for _, n := range t.nodes {
		n.commands.discard()
	}
}

// isForeign reports whether a view proves that its node belongs to another cluster. It requires the
// mutex.
func (t *topology) isForeign(view *pb.GetTopologyResponse) bool {
	if t.shards == nil {
		return false
	}
	return !t.hasSameSettings(view) || t.hasOtherUID(view) || t.lineage.isOtherDrill(view)
}

// describeForeign says which cluster a foreign view belongs to.
func (t *topology) describeForeign(view *pb.GetTopologyResponse) string {
	reason := fmt.Sprintf("it belongs to cluster %v, with %d shards", nameOf(view), view.ShardCount)
	if view.ClusterId == t.name().id {
		return reason + "; " + newClientHint
	}
	return reason
}

func (t *topology) hasSameSettings(view *pb.GetTopologyResponse) bool {
	return view.ClusterId == t.name().id && int(view.ShardCount) == len(t.shards)
}

func (t *topology) hasOtherUID(view *pb.GetTopologyResponse) bool {
	uid := t.name().uid
	return uid != "" && view.ClusterUid != "" && view.ClusterUid != uid
}

// markForeign keeps calls from an address until it answers a topology request for the client's
// cluster. It returns the failure that they get instead. The reason names the other cluster.
func (n *node) markForeign(reason string) *failure {
	f := unsent("%s does not lead to cluster %v: %s", n.address, n.dialer.cluster.Load(), reason)
	n.exclude(f)
	return f
}

// exclude has calls to the address fail with f, and move on to another one.
func (n *node) exclude(f *failure) {
	f.OtherCluster = true
	n.foreign.Store(f)
	n.isVerified.Store(false)
	// These connections would stay with the same node even after the address has changed hands.
	n.calls.discard()
	n.commands.discard()
}

func (n *node) isForeign() bool { return n.foreign.Load() != nil }

// explainForeign adds an address of another cluster to a failure, because that may be its cause.
func (t *topology) explainForeign(f *failure, shard uint32) *failure {
	leader, _ := t.leader(shard)
	for _, n := range append([]*node{leader}, t.knownNodes()...) {
		if n == nil {
			continue
		}
		foreign := n.foreign.Load()
		if foreign == nil {
			continue
		}
		if f.OtherCluster {
			return foreign
		}
		return failed(f.Code, "%s; %s", describe(f.Problem), foreign.Message)
	}
	return f
}

// An answer is the result of one topology request. It has a view or a failure.
type answer struct {
	node    *node
	view    *pb.GetTopologyResponse
	failure *failure
}

// isNamesakeAtSeed reports whether a configured endpoint has answered for a cluster that only its
// uid tells from the client's. It requires the mutex.
func (t *topology) isNamesakeAtSeed(a answer) bool {
	return a.view != nil && a.node.isSeed && t.hasSameSettings(a.view) && t.hasOtherUID(a.view)
}

// mayBeSuccessor reports whether the answer is that of a restore of the client's cluster. Only the
// application's endpoints say which cluster it means. It requires the mutex.
func (t *topology) mayBeSuccessor(a answer) bool {
	return t.isNamesakeAtSeed(a) && t.lineage.isRestoredAs(a.view)
}

// adoptSuccessor takes the answers of all nodes. It follows a successor only if the known cluster
// is gone, because otherwise one endpoint just leads to the wrong cluster.
func (t *topology) adoptSuccessor(answers []answer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var successor *pb.GetTopologyResponse
	for _, a := range answers {
		if a.view != nil && nameOf(a.view) == t.name() {
			return
		}
		if t.mayBeSuccessor(a) {
			successor = a.view
		}
	}
	if successor == nil {
		return
	}
	t.adoptions.Add(1)
	t.setName(nameOf(successor))
	// The terms and history ids of different clusters are not comparable.
	t.history = 0
	for i := range t.shards {
		t.shards[i].term = 0
		t.shards[i].setLeader(nil, 0)
	}
}

// refreshAll waits for the answer of every node, and fails if none has described the cluster.
func (t *topology) refreshAll(ctx context.Context) *failure {
	nodes := t.knownNodes()
	results := make(chan answer, len(nodes))
	for _, n := range nodes {
		go func() { results <- t.ask(ctx, n) }()
	}
	answers := make([]answer, len(nodes))
	for i := range answers {
		answers[i] = <-results
	}
	// An interrupted request does not show that its node is gone.
	if ctx.Err() == nil {
		t.adoptSuccessor(answers)
	}
	last := t.accept(answers[0])
	for _, a := range answers[1:] {
		if f := t.accept(a); last != nil {
			last = f
		}
	}
	return last
}

// considerSuccessor runs refreshAll, unless it is running for that purpose already.
func (t *topology) considerSuccessor() {
	if t.isConsideringSuccessor.CompareAndSwap(false, true) {
		defer t.isConsideringSuccessor.Store(false)
		// The next periodic refresh repeats this after a failure.
		_ = t.refreshAll(t.ctx)
	}
}
