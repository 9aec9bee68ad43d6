package seatgrid

import (
	"path"

	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// A class says what a late copy of a request can do, and so when the client may send another one.
type class int

const (
	// classOnce would execute again, so it is never sent while an attempt can still arrive. It is
	// the zero value, because it is safe for any method.
	classOnce class = iota
	// classRead changes nothing, so a lost reply leaves no doubt.
	classRead
	// classID is recognised as a retry by its id, given or derived.
	classID
	// classPrecondition is refused or has no effect when it arrives late.
	classPrecondition
)

// methodsByClass has the methods that a Client calls. A test compares it with the nodes' table.
var methodsByClass = map[class][]string{
	classRead: {
		"GetTrip", "GetHold", "ListTrips", "ExplainSeat", "MapNames", "Enquire",
		"PreviewUpdate", "ListHolds", "ListBlocks",
		"GetWaitlistEntry", "ListWaitlist",
		"GetBundle", "ListSeasons", "GetSeason",
		"ReadFeed", "DescribeFeed",
	},
	classID: {
		"OpenTrip", "Hold", "HoldBest", "HoldQuantity", "Extend", "BeginPayment", "Confirm", "Release",
		"Cancel", "Swap", "Block", "Unblock", "SetSale", "Batch",
		"UpdateTrip", "CancelTrip", "DeleteTrip", "SetChannel", "SetClass", "SetClasses", "Transfer",
		"JoinWaitlist", "LeaveWaitlist",
		"HoldBundle", "ExtendBundle", "BeginBundlePayment", "ConfirmBundle", "ReleaseBundle",
		"CancelBundle", "HoldSeason",
	},
	classOnce: {"SetSeason", "AddSeasonTrip", "DeleteSeason", "UpdateGroup"},
}

var classesByMethod = func() map[string]class {
	classes := map[string]class{}
	for class, methods := range methodsByClass {
		for _, method := range methods {
			classes[method] = class
		}
	}
	return classes
}()

func classOf(method string, request proto.Message) class {
	if update, ok := request.(*pb.UpdateGroupRequest); ok {
		switch update.Action {
		case pb.GroupAction_GROUP_ACTION_CLAIM, pb.GroupAction_GROUP_ACTION_COMMIT:
			// The lease and the epoch are their preconditions.
			return classPrecondition
		}
	}
	return classesByMethod[path.Base(method)]
}
