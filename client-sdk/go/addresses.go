package seatgrid

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// The time after which the next address of a name is tried beside the earlier ones (RFC 8305).
const nextAddressDelay = 250 * time.Millisecond

// A network resolves names and opens TCP connections.
type network struct {
	// resolve turns "HOST:PORT" into at least one "IP:PORT".
	resolve func(ctx context.Context, address string) ([]string, error)
	connect func(ctx context.Context, address string) (net.Conn, error)
}

var systemNetwork = network{
	resolve: func(ctx context.Context, address string) ([]string, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		addresses, err := net.DefaultResolver.LookupHost(ctx, host)
		for i, ip := range addresses {
			addresses[i] = net.JoinHostPort(ip, port)
		}
		return addresses, err
	},
	connect: func(ctx context.Context, address string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", address)
	},
}

// An addressOrder has the order in which the addresses of one name are tried. Go's own dialer always
// starts with the first one, and a host that drops packets then uses up the connect timeout.
type addressOrder struct {
	mu sync.Mutex
	// failed has the addresses that have not answered, with the most recent failure last.
	failed []string
}

func (o *addressOrder) recordFailure(address string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed = slices.DeleteFunc(o.failed, func(it string) bool { return it == address })
	o.failed = append(o.failed, address)
}

// sorted moves the failed addresses to the end, and forgets those that the name no longer has.
func (o *addressOrder) sorted(addresses []string) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed = slices.DeleteFunc(o.failed, func(it string) bool { return !slices.Contains(addresses, it) })
	others := slices.DeleteFunc(slices.Clone(addresses), func(it string) bool { return slices.Contains(o.failed, it) })
	return append(others, o.failed...)
}

type dialResult struct {
	address string
	conn    net.Conn
	err     error
}

// dial returns the first connection to any address of a name, or else the last error.
func (o *addressOrder) dial(ctx context.Context, via network, name string) dialResult {
	addresses, err := via.resolve(ctx, name)
	if err != nil {
		return dialResult{err: err}
	}
	addresses = o.sorted(addresses)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan dialResult)
	started := 0
	for failures := 0; ; {
		var nextIsDue <-chan time.Time
		if started < len(addresses) {
			if started > 0 {
				// The previous address has failed or is slow.
				o.recordFailure(addresses[started-1])
			}
			go connectTo(ctx, via, addresses[started], results)
			started++
			nextIsDue = time.After(nextAddressDelay)
		}
		select {
		case result := <-results:
			if result.err == nil {
				return result
			}
			failures++
			if failures == len(addresses) {
				return result
			}
		case <-nextIsDue:
		case <-ctx.Done():
			// A call gives up on a connection sooner than nextAddressDelay. Its next one must
			// start elsewhere.
			o.recordFailure(addresses[started-1])
			return dialResult{err: ctx.Err()}
		}
	}
}

// connectTo closes a connection that is no longer needed.
func connectTo(ctx context.Context, via network, address string, results chan<- dialResult) {
	conn, err := via.connect(ctx, address)
	select {
	case results <- dialResult{address, conn, err}:
	case <-ctx.Done():
		if err == nil {
			conn.Close()
		}
	}
}
