package seatgrid

import (
	"context"
	"net"
)

// Released returns a channel that is closed when the client closes its connections. It does not
// keep the client alive.
func Released(c *Client) <-chan struct{} { return c.handle.ctx.Done() }

// ConnectByName is Connect for a name that has these addresses. Connecting to the dead one never
// ends, as with a host that drops packets.
func ConnectByName(ctx context.Context, name string, addresses []string, dead string, options Options) (*Client, error) {
	s, f := newSession(options)
	if f != nil {
		return nil, f.toError(false)
	}
	s.topology.dialer.network = network{
		resolve: func(context.Context, string) ([]string, error) { return addresses, nil },
		connect: func(ctx context.Context, address string) (net.Conn, error) {
			if address == dead {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return systemNetwork.connect(ctx, address)
		},
	}
	return s.connect(ctx, []string{name})
}
