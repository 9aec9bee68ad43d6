package seatgrid

import (
	"cmp"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

const maxWindow = 8192

// Options are a client's settings. A zero field selects its default, which suits a booking service
// near its cluster.
type Options struct {
	// Timeout limits a call with all its retries. Its context can end it earlier, and
	// [CallTimeout] replaces it for one call. Default: 5 s.
	Timeout time.Duration
	// AttemptTimeout is the longest time without a reply before a call sends another attempt with
	// the same id. The earlier attempt stays open. Updates, bundles and seasons get at least half
	// of Timeout. Default: 1 s.
	AttemptTimeout time.Duration
	// ConnectTimeout is the time to open a connection and get its first response. Default: 2 s.
	ConnectTimeout time.Duration
	// Window is the number of commands in flight on the stream to a node, up to 8,192. Further ones
	// wait. Default: 2,048.
	Window int
	// History limits calls to this result of [Client.History]. After a restore they are refused
	// with CODE_HISTORY_CHANGED.
	History *uint64
	// WhileClosed lets an inventory-admin hold, confirm and cancel while a restored cluster is
	// closed. Other clients are refused with CODE_CLUSTER_CLOSED.
	WhileClosed bool
	// Credentials make every connection use TLS 1.3.
	Credentials *Credentials
}

// Credentials are for a secure cluster. The files are PEM, and are read for each new connection, so
// they can be replaced while the client runs.
type Credentials struct {
	// CAFile has the certificates that the nodes are verified with. It is required.
	CAFile string
	// CertFile has the client's certificate.
	CertFile string
	// KeyFile is not needed if CertFile also has the key.
	KeyFile string
	// Token is a bearer token. It takes precedence over the certificate.
	Token string
}

// FinalRefusal is an option for a call whose hold or bundle id the caller has chosen. It makes the
// cluster store a refusal under that id, so that a delayed request from another process cannot be
// granted afterwards. That costs a log write. The error's IsFinal is false if the cluster cannot
// store the refusal, as for a trip that does not exist.
func FinalRefusal() grpc.CallOption { return finalRefusal{} }

type finalRefusal struct{ grpc.EmptyCallOption }

// CallTimeout is an option that replaces [Options.Timeout] for one call. Unlike a context's
// deadline, it can also give the call more time. Zero selects the client's timeout.
func CallTimeout(timeout time.Duration) grpc.CallOption { return callTimeout{timeout: timeout} }

type callTimeout struct {
	grpc.EmptyCallOption
	timeout time.Duration
}

// callOptions are the settings of one call.
type callOptions struct {
	timeout           time.Duration
	wantsFinalRefusal bool
}

// forCall ignores gRPC's own options.
func (o Options) forCall(request proto.Message, options []grpc.CallOption) (callOptions, *failure) {
	defaultTimeout := o.Timeout
	if _, isRebook := request.(*pb.RebookRequest); isRebook {
		defaultTimeout = max(defaultTimeout, minRebookTimeout)
	}
	settings := callOptions{timeout: defaultTimeout}
	for _, option := range options {
		switch option := option.(type) {
		case finalRefusal:
			settings.wantsFinalRefusal = true
		case callTimeout:
			if option.timeout < 0 {
				return settings, invalid("CallTimeout", "must not be negative")
			}
			settings.timeout = cmp.Or(option.timeout, defaultTimeout)
		}
	}
	return settings, nil
}

func (o Options) withDefaults() (Options, *failure) {
	switch {
	case o.Timeout < 0:
		return o, invalid("Timeout", "must not be negative")
	case o.AttemptTimeout < 0:
		return o, invalid("AttemptTimeout", "must not be negative")
	case o.ConnectTimeout < 0:
		return o, invalid("ConnectTimeout", "must not be negative")
	case o.Window < 0 || o.Window > maxWindow:
		return o, invalid("Window", "must be 1 to %d", maxWindow)
	}
	o.Timeout = cmp.Or(o.Timeout, 5*time.Second)
	o.AttemptTimeout = cmp.Or(o.AttemptTimeout, time.Second)
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, 2*time.Second)
	o.Window = cmp.Or(o.Window, 2048)
	return o, nil
}
