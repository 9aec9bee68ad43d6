package seatgrid

import (
	"context"

	pb "seatgrid/seatgridpb"
)

// Nodes of an earlier release would ignore fields of this client's requests.
const oldestRelease = "0.5.0"

// checkRelease fails unless the node that has sent the view is known to be supported. It keeps
// calls from a node that is too old.
func (t *topology) checkRelease(ctx context.Context, conn *connection, view *pb.GetTopologyResponse) *failure {
	if view.ClusterUid != "" {
		return nil
	}
	// A supported node lacks the uid only while it starts. It then still knows Enquire, which came
	// with the same release. Its status would say more, but booking credentials cannot read that.
	call := rpc{method: pb.Inventory_Enquire_FullMethodName, isDiscovery: true}
	f := conn.ask(ctx, t.options.ConnectTimeout, call, &pb.EnquireRequest{}, &pb.EnquireResponse{})
	if f == nil || f.isReply {
		return nil
	}
	if !f.unimplemented {
		return f
	}
	const reason = "the node at %s is too old for this client; upgrade it to Seatgrid %s or later"
	conn.node.exclude(unsent(reason, conn.address, oldestRelease))
	return invalid("endpoints", reason, conn.address, oldestRelease)
}
