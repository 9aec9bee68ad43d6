package seatgrid

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	retriesPerCall   = 0.1
	retriesPerSecond = 100
	retryBurst       = 2048

	minHedgeDelay = 100 * time.Millisecond
	// The hedge delay is this multiple of the average latency.
	hedgeFactor = 4
	// The average latency follows about this many replies.
	latencySamples = 16
)

// A retryBudget is a token bucket that keeps retries from multiplying the load during an outage.
type retryBudget struct {
	// calls counts those that have not been credited yet.
	calls atomic.Int64

	mu       sync.Mutex
	tokens   float64
	filledAt time.Time
}

func (b *retryBudget) withdraw(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	earned := now.Sub(b.filledAt).Seconds()*retriesPerSecond + float64(b.calls.Swap(0))*retriesPerCall
	b.tokens, b.filledAt = min(b.tokens+earned, retryBurst), now
	if b.tokens < 1 {
		return false
	}
	b.tokens--
	return true
}

// averageLatency is an exponential moving average. It can lose one of two concurrent samples.
type averageLatency struct{ nanoseconds atomic.Int64 }

func (l *averageLatency) record(sample time.Duration) {
	average := l.nanoseconds.Load()
	l.nanoseconds.Store(average + (int64(sample)-average)/latencySamples)
}

// hedgeDelay is the time without a reply after which an attempt is overdue.
func (l *averageLatency) hedgeDelay(earlierAttempts int, limit time.Duration) time.Duration {
	delay := max(hedgeFactor*time.Duration(l.nanoseconds.Load()), minHedgeDelay)
	return min(delay<<min(earlierAttempts, 16), limit)
}
