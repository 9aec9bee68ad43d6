package seatgrid

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Leader hints that a call follows without backoff. It limits loops between stale hints.
	maxRedirects = 4
	// A shorter attempt would time out, and turn a known outcome into an unknown one.
	minAttemptTime = 20 * time.Millisecond

	retriesPerCall   = 0.1
	retriesPerSecond = 100
	retryBurst       = 2048

	unansweredRetention = 10 * time.Minute
	maxUnanswered       = 1 << 16
)

// retry makes attempts until one has a final result or the time is up.
func (c *Client) retry(ctx context.Context, call *call) error {
	c.budget.calls.Add(1)
	for failures, redirects := 0, 0; ; {
		if cause := c.ended(ctx); cause != nil {
			return withCause(unsent("the call was interrupted").toError(call.inDoubt), cause)
		}
		target := c.topology.route(call.shard)
		f := c.attempt(ctx, target, call)
		if f == nil {
			return nil
		}
		call.inDoubt = call.inDoubt || f.mayHaveExecuted() && !call.isRead
		if !f.retryable() {
			return f.toError(call.inDoubt)
		}
		c.topology.learn(f.Leader)
		leader, _ := c.topology.leader(call.shard)
		hasTime := time.Until(call.deadline) > minAttemptTime
		if leader != nil && leader != target && redirects < maxRedirects && hasTime {
			redirects++
			continue
		}
		c.topology.refreshSoon()
		if !c.backOff(ctx, call, f, failures) {
			return withCause(f.toError(call.inDoubt), c.ended(ctx))
		}
		failures++
	}
}

// backOff waits for a new leader, or for the delay and a retry token. False ends the call.
func (c *Client) backOff(ctx context.Context, call *call, last *failure, failures int) bool {
	leader, changed := c.topology.leader(call.shard)
	for delay := last.retryAfter(); ; delay, failures = 0, failures+1 {
		pause := delay + backoff(failures)
		if pause+minAttemptTime >= time.Until(call.deadline) {
			// Callers expect the error of a context whose deadline ends the call.
			if deadline, ok := ctx.Deadline(); ok && deadline.Equal(call.deadline) {
				select {
				case <-ctx.Done():
				case <-c.ctx.Done():
				}
			}
			return false
		}
		if !sleepOr(ctx, pause, changed) || c.ctx.Err() != nil {
			return false
		}
		var present *node
		present, changed = c.topology.leader(call.shard)
		// The budget protects nodes, so an attempt that reached none is free.
		if present != leader || last.unsent || c.budget.withdraw() {
			return true
		}
	}
}

// ended returns the reason if ctx has ended or the client is closed.
func (c *Client) ended(ctx context.Context) error {
	select {
	case <-c.ctx.Done():
		return ErrClosed
	default:
		return ctx.Err()
	}
}

func withCause(err, cause error) error {
	if cause == nil {
		return err
	}
	return fmt.Errorf("%w (%w)", err, cause)
}

// A retryBudget is a token bucket that keeps retries from multiplying the load during an outage.
type retryBudget struct {
	// calls counts those that have not been credited yet.
	calls atomic.Int64

	mu       sync.Mutex
	tokens   float64
	filledAt time.Time
}

func (b *retryBudget) withdraw() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	earned := now.Sub(b.filledAt).Seconds()*retriesPerSecond + float64(b.calls.Swap(0))*retriesPerCall
	b.tokens, b.filledAt = min(b.tokens+earned, retryBurst), now
	if b.tokens < 1 {
		return false
	}
	b.tokens--
	return true
}

// unanswered has the commands with an unknown outcome, so that a later call can mark them as
// resent. Without the mark, that call could be refused and the delayed original granted afterwards.
type unanswered struct {
	// While hasKeys is false, calls need not compute their key.
	hasKeys atomic.Bool

	mu sync.Mutex
	// The young generation replaces the old one when it is full or has reached the retention.
	young, old map[uint64]bool
	rotatedAt  time.Time
}

func (u *unanswered) has(key uint64) (found bool) {
	u.change(func() { found = u.young[key] || u.old[key] })
	return found
}

func (u *unanswered) add(key uint64) {
	u.change(func() { u.young[key] = true })
}

func (u *unanswered) remove(key uint64) {
	u.change(func() {
		delete(u.young, key)
		delete(u.old, key)
	})
}

func (u *unanswered) change(change func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.young) >= maxUnanswered || time.Since(u.rotatedAt) >= unansweredRetention {
		u.old, u.young, u.rotatedAt = u.young, map[uint64]bool{}, time.Now()
	}
	change()
	u.hasKeys.Store(len(u.young)+len(u.old) > 0)
}
