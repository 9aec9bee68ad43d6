package seatgrid

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	grpcbackoff "google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

const (
	clusterKey     = "seatgrid-cluster-bin"
	historyKey     = "seatgrid-history"
	noForwardKey   = "seatgrid-no-forward"
	problemKey     = "seatgrid-problem-bin"
	whileClosedKey = "seatgrid-while-closed"
	resentKey      = "seatgrid-resent"
	traceparentKey = "traceparent"

	maxResponseBytes = 33 << 20
)

// A dialer has everything that is needed to connect to a node.
type dialer struct {
	options     Options
	grpcOptions []grpc.DialOption
	metadata    metadata.MD
	isSecure    bool
	// cluster is nil until an endpoint has answered. Every later call names it.
	cluster atomic.Pointer[clusterName]
	// Tests replace the network and the clock.
	network network
	now     func() time.Time
}

func newDialer(options Options) (*dialer, *failure) {
	d := &dialer{
		options: options, network: systemNetwork, now: time.Now,
		metadata: metadata.Pairs("seatgrid-exact-codes", "1", "seatgrid-finality", "1"),
	}
	if options.History != nil {
		d.metadata.Set(historyKey, strconv.FormatUint(*options.History, 10))
	}
	if options.WhileClosed {
		d.metadata.Set(whileClosedKey, "1")
	}
	var security credentials.TransportCredentials = insecure.NewCredentials()
	if files := options.Credentials; files != nil {
		reloading, f := newReloadingTLS(*files)
		if f != nil {
			return nil, f
		}
		security, d.isSecure = reloading, true
		if files.Token != "" {
			token := strings.TrimSpace(files.Token)
			if token == "" || !isHeaderValue(token) {
				return nil, invalid("Token", "is blank or cannot be sent in a header")
			}
			d.metadata.Set("authorization", "Bearer "+token)
		}
	}
	// gRPC's default delays grow to two minutes, during which a restarted node would not be used.
	redial := grpcbackoff.Config{BaseDelay: backoffBase, Multiplier: 2, Jitter: 0.2, MaxDelay: backoffCap}
	d.grpcOptions = []grpc.DialOption{
		grpc.WithTransportCredentials(security),
		grpc.WithNoProxy(),
		grpc.WithDisableRetry(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: redial, MinConnectTimeout: options.ConnectTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: options.ConnectTimeout}),
		grpc.WithInitialWindowSize(1 << 20),
		grpc.WithInitialConnWindowSize(16 << 20),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(codec{}), grpc.MaxCallRecvMsgSize(maxResponseBytes)),
	}
	return d, nil
}

func isHeaderValue(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' })
}

// address returns an endpoint's host and port. Nodes advertise http:// with or without TLS, so the
// scheme does not select it.
func (d *dialer) address(endpoint string) (string, *failure) {
	text := strings.TrimSpace(endpoint)
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	parsed, err := url.Parse(text)
	if err != nil || parsed.Hostname() == "" || parsed.Scheme != "http" && parsed.Scheme != "https" {
		return "", invalid("endpoints", "%q is not a host and port or an HTTP URL", endpoint)
	}
	port := cmp.Or(parsed.Port(), "80")
	if d.isSecure {
		port = cmp.Or(parsed.Port(), "443")
	} else if parsed.Scheme == "https" {
		return "", invalid("endpoints", "%q needs TLS, but no credentials are set", endpoint)
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", invalid("endpoints", "the port of %q is out of range", endpoint)
	}
	return net.JoinHostPort(parsed.Hostname(), port), nil
}

// dial returns a connection that opens on demand, and has one user. It closes when ctx ends.
func (d *dialer) dial(ctx context.Context, n *node) (*connection, *failure) {
	c := &connection{node: n, address: n.address, metadata: d.metadata, createdAt: d.now()}
	connect := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
		result := n.order.dial(ctx, d.network, n.address)
		if result.err == nil {
			c.remote.Store(&result.address)
		}
		return result.conn, result.err
	})
	target := url.URL{Scheme: "passthrough", Path: "/" + n.address}
	channel, err := grpc.NewClient(target.String(), append(slices.Clip(d.grpcOptions), connect)...)
	if err != nil {
		return nil, invalid("endpoints", "%s: %v", n.address, err)
	}
	c.channel = channel
	ctx, c.close = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { channel.Close() })
	c.pipeline = sync.OnceValue(func() *pipeline { return startPipeline(ctx, c, d.options) })
	c.users.Store(1)
	return c, nil
}

// codec sends requests that are already encoded. Each caller encodes its own, so that one invalid
// request cannot break a shared stream. A response can stay encoded too, because a call decodes the
// reply to only one of its attempts.
type codec struct{}

func (codec) Name() string                  { return "proto" }
func (codec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }

func (codec) Unmarshal(data []byte, v any) error {
	if body, ok := v.(*[]byte); ok {
		// gRPC may reuse its buffer.
		*body = slices.Clone(data)
		return nil
	}
	return proto.Unmarshal(data, v.(proto.Message))
}

func encode(request proto.Message) ([]byte, *failure) {
	body, err := proto.Marshal(request)
	if err != nil {
		return nil, invalid("request", "%v", err)
	}
	return body, nil
}

// traceparent returns the W3C trace context in the outgoing metadata of ctx, if there is one.
func traceparent(ctx context.Context) string {
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	if values := outgoing[traceparentKey]; len(values) > 0 && len(values[0]) <= 64 && isHeaderValue(values[0]) {
		return values[0]
	}
	return ""
}
