package seatgrid

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	grpcbackoff "google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

const (
	historyKey     = "seatgrid-history"
	problemKey     = "seatgrid-problem-bin"
	resentKey      = "seatgrid-resent"
	traceparentKey = "traceparent"

	maxResponseBytes = 33 << 20
)

// A dialer has everything that is needed to connect to a node.
type dialer struct {
	options  []grpc.DialOption
	metadata metadata.MD
	isSecure bool
}

func newDialer(options Options) (*dialer, *failure) {
	// The client learns leaders from NOT_LEADER replies, which forwarding would hide.
	d := &dialer{metadata: metadata.Pairs("seatgrid-no-forward", "1", "seatgrid-exact-codes", "1")}
	if options.History != nil {
		d.metadata.Set(historyKey, strconv.FormatUint(*options.History, 10))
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
	d.options = []grpc.DialOption{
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

// dial returns a connection that opens on demand.
func (d *dialer) dial(address string) (*connection, *failure) {
	target := url.URL{Scheme: "passthrough", Path: "/" + address}
	conn, err := grpc.NewClient(target.String(), d.options...)
	if err != nil {
		return nil, invalid("endpoints", "%s: %v", address, err)
	}
	return &connection{ClientConn: conn, address: address, metadata: d.metadata}, nil
}

// codec sends requests that are already encoded. Each caller encodes its own, so that one invalid
// request cannot break a shared stream.
type codec struct{}

func (codec) Name() string                       { return "proto" }
func (codec) Marshal(v any) ([]byte, error)      { return v.([]byte), nil }
func (codec) Unmarshal(data []byte, v any) error { return proto.Unmarshal(data, v.(proto.Message)) }

func encode(request proto.Message) ([]byte, *failure) {
	body, err := proto.Marshal(request)
	if err != nil {
		return nil, invalid("request", "%v", err)
	}
	return body, nil
}

type connection struct {
	*grpc.ClientConn
	address  string
	metadata metadata.MD
}

// open starts a call. It replaces the metadata of ctx with the client's and these pairs.
func (c *connection) open(
	ctx context.Context, method string, kind *grpc.StreamDesc, pairs ...string,
) (grpc.ClientStream, *failure) {
	ctx = metadata.AppendToOutgoingContext(metadata.NewOutgoingContext(ctx, c.metadata), pairs...)
	stream, err := c.NewStream(ctx, kind, method)
	if err != nil {
		return nil, unsent("%s: %s", c.address, status.Convert(err).Message())
	}
	return stream, nil
}

// exchange sends encoded requests and reads one response. Unlike Invoke, it tells whether a failed
// call was sent.
func (c *connection) exchange(
	ctx context.Context, until time.Time, method string, requests [][]byte, response proto.Message,
	pairs ...string,
) *failure {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	stream, f := c.open(ctx, method, &grpc.StreamDesc{ClientStreams: len(requests) > 1}, pairs...)
	if f != nil {
		return f
	}
	for _, request := range requests {
		// RecvMsg returns the cause.
		if stream.SendMsg(request) != nil {
			break
		}
	}
	_ = stream.CloseSend()
	return c.receive(stream, response)
}

// ask makes one attempt at a call that needs no leader.
func (c *connection) ask(
	ctx context.Context, timeout time.Duration, method string, request, response proto.Message,
) *failure {
	body, f := encode(request)
	if f != nil {
		return f
	}
	return c.exchange(ctx, time.Now().Add(timeout), method, [][]byte{body}, response)
}

// accepted waits for the response headers of a stream.
func (c *connection) accepted(stream grpc.ClientStream) (metadata.MD, *failure) {
	if header, err := stream.Header(); err == nil && header != nil {
		return header, nil
	}
	// The stream has ended, so this only reads its status.
	return nil, cmp.Or(c.receive(stream, &pb.Problem{}), lost("%s sent no headers", c.address))
}

// For a status without a Problem, such as a proxy's. Any other one counts as a lost reply,
// including those that gRPC also uses for a broken stream.
var codesByStatus = map[codes.Code]pb.Code{
	codes.InvalidArgument:  pb.Code_CODE_INVALID_ARGUMENT,
	codes.OutOfRange:       pb.Code_CODE_TOO_LARGE,
	codes.PermissionDenied: pb.Code_CODE_PERMISSION_DENIED,
	codes.Unauthenticated:  pb.Code_CODE_UNAUTHENTICATED,
	codes.Unimplemented:    pb.Code_CODE_INTERNAL,
}

func (c *connection) receive(stream grpc.ClientStream, response proto.Message) *failure {
	err := stream.RecvMsg(response)
	if err == nil {
		return nil
	}
	if err == io.EOF {
		return lost("%s ended the call", c.address)
	}
	problem, trailers := &pb.Problem{}, stream.Trailer().Get(problemKey)
	if len(trailers) > 0 && proto.Unmarshal([]byte(trailers[0]), problem) == nil {
		return &failure{Problem: problem}
	}
	reason := status.Convert(err)
	code := cmp.Or(codesByStatus[reason.Code()], pb.Code_CODE_UNKNOWN_OUTCOME)
	f := failed(code, "%s: %s", c.address, cmp.Or(reason.Message(), reason.Code().String()))
	f.unimplemented = reason.Code() == codes.Unimplemented
	return f
}

// traceparent returns the W3C trace context in the outgoing metadata of ctx, if there is one.
func traceparent(ctx context.Context) string {
	outgoing, _ := metadata.FromOutgoingContext(ctx)
	if values := outgoing[traceparentKey]; len(values) > 0 && len(values[0]) <= 64 && isHeaderValue(values[0]) {
		return values[0]
	}
	return ""
}
