package seatgrid

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
)

const (
	// This many failed or silent attempts in a row open a node's circuit breaker.
	breakerThreshold = 5
	// How often calls have the topology refreshed while they avoid a leader.
	breakerProbeInterval = 250 * time.Millisecond
)

// A node is an address of the cluster, with its connections and its health.
type node struct {
	address string
	dialer  *dialer
	// order is for an address whose host name has several IP addresses.
	order addressOrder
	// The pipeline has its own connection, so that a large read cannot delay holds.
	calls, commands link
	close           context.CancelFunc
	// A seed is never forgotten, because a DNS name may lead to other nodes later.
	isSeed bool

	// isVerified is set if the node's last topology was that of the client's cluster and history.
	isVerified atomic.Bool
	// foreign is what calls fail with while the address leads to another cluster, or to a node
	// that is too old.
	foreign atomic.Pointer[failure]
	// isShared is set if the address leads to several nodes, like that of a load balancer.
	isShared atomic.Bool
	// isHealthy is set if the node has answered and has not failed since.
	isHealthy atomic.Bool
	// failures counts the failed or silent attempts since the last reply.
	failures atomic.Int64
	// probedAt is when the open breaker last asked for a refresh.
	probedAt atomic.Pointer[time.Time]
}

func newNode(ctx context.Context, dialer *dialer, address string) (*node, *failure) {
	ctx, cancel := context.WithCancel(ctx)
	n := &node{address: address, dialer: dialer, close: cancel}
	for _, l := range []*link{&n.calls, &n.commands} {
		conn, f := dialer.dial(ctx, n)
		if f != nil {
			cancel()
			return nil, f
		}
		l.ctx = ctx
		l.current = conn
	}
	return n, nil
}

// ask makes one attempt at a call that needs no leader.
func (n *node) ask(ctx context.Context, timeout time.Duration, method string, request, response proto.Message) *failure {
	conn := n.calls.acquire(time.Time{})
	defer conn.release()
	f := conn.ask(ctx, timeout, rpc{method: method}, request, response)
	if f != nil && f.isReply && f.OtherCluster {
		return n.markForeign(describe(f.Problem))
	}
	if f == nil || f.isReply {
		n.recordReply()
	} else if ctx.Err() == nil {
		n.recordFailure()
	}
	return f
}

func (n *node) recordReply() {
	// Nearly every call gets here, and a store would make their cores contend.
	if n.failures.Load() != 0 || !n.isHealthy.Load() {
		n.failures.Store(0)
		n.isHealthy.Store(true)
	}
}

func (n *node) recordFailure() {
	n.failures.Add(1)
	n.isHealthy.Store(false)
}

// recordTopology closes an open breaker. It does not interrupt a shorter series of failures.
func (n *node) recordTopology() {
	if n.isHealthy.Store(true); n.isBreakerOpen() {
		n.failures.Store(0)
	}
}

func (n *node) isBreakerOpen() bool { return n.failures.Load() >= breakerThreshold }

// isProbeDue returns true at most once per breakerProbeInterval.
func (n *node) isProbeDue() bool {
	last := n.probedAt.Load()
	if last != nil && time.Since(*last) < breakerProbeInterval {
		return false
	}
	now := time.Now()
	return n.probedAt.CompareAndSwap(last, &now)
}
