package seatgrid

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

// decode stores the encoded response of a method in the response that the caller expects.
func decode(method string, body []byte, response proto.Message) *failure {
	if method == pb.Inventory_OpenTripStream_FullMethodName {
		// Merging fills the nested message in place.
		response = &pb.OpenTripStreamResponse{Opened: response.(*pb.OpenTripResponse)}
	}
	if err := (proto.UnmarshalOptions{Merge: true}).Unmarshal(body, response); err != nil {
		return failed(pb.Code_CODE_INTERNAL, "cannot decode the response: %v", err)
	}
	return nil
}

// unpack stores a pipeline's reply in the response of the corresponding unary call.
func unpack(reply *pb.PipelineReply, response proto.Message) *failure {
	switch r := response.(type) {
	case *pb.HoldBestResponse:
		r.Held = &pb.HoldResponse{}
		response = r.Held
	case *pb.HoldQuantityResponse:
		r.Held = &pb.HoldResponse{}
		response = r.Held
	}
	result := chosen(reply, replyOneof)
	if result == nil || result.ProtoReflect().Descriptor() != response.ProtoReflect().Descriptor() {
		return failed(pb.Code_CODE_INTERNAL, "expected a %T, but got a %T", response, result)
	}
	proto.Merge(response, result)
	return nil
}

// applyFilter removes the holds that a node of 0.5.0 lists because it ignores Displaced.
func applyFilter(request, response proto.Message) {
	if filter, ok := request.(*pb.ListHoldsRequest); ok && filter.Displaced {
		page := response.(*pb.ListHoldsResponse)
		page.Holds = slices.DeleteFunc(page.Holds, func(hold *pb.GetHoldResponse) bool {
			return !hold.GetRide().GetDisplaced()
		})
	}
}

// A promise is a response that grants or keeps the places of a hold.
type promise interface {
	GetSuperseded() bool
	GetState() pb.HoldState
	GetPlaces() *pb.HoldPlaces
}

// checkResponse refuses a replayed result whose places are gone, so that no ticket is issued for
// them. It also adds the seats that a hold has asked for, which the node does not repeat.
func checkResponse(request, response proto.Message) error {
	if hold, ok := request.(*pb.HoldRequest); ok {
		if held, ok := response.(*pb.HoldResponse); ok && len(held.Seats) == 0 {
			held.Seats = slices.Clone(hold.Seats)
		}
	}
	switch r := response.(type) {
	case *pb.CancelResponse, *pb.ReleaseBundleResponse, *pb.CancelBundleResponse, *pb.GetBundleResponse:
		// These promise nothing.
	case *pb.BatchResponse:
		return checkBatch(request.(*pb.BatchRequest), r)
	case *pb.BlockResponse:
		if r.Superseded {
			return superseded(pb.Code_CODE_UNKNOWN_BLOCK, "places of the block have been unblocked or moved")
		}
	case *pb.ConfirmResponse:
		if r.Superseded {
			// The booking stands, and callers refund the payment on any other code.
			return supersededHold(r.State, r.Places, pb.Code_CODE_HOLD_CONFIRMED)
		}
	case promise:
		if r.GetSuperseded() {
			return supersededHold(r.GetState(), r.GetPlaces(), pb.Code_CODE_HOLD_FENCED)
		}
	case interface{ GetHeld() *pb.HoldResponse }:
		return checkResponse(request, r.GetHeld())
	case *pb.HoldSeasonResponse:
		return checkResponse(request, r.Held)
	case *pb.HoldBundleResponse:
		if r.GetSuperseded() {
			return supersededHold(r.Bundle.GetState(), nil, pb.Code_CODE_HOLD_FENCED)
		}
	case *pb.HoldExchangeResponse:
		ifLive := pb.Code_CODE_HOLD_FENCED
		if request.(*pb.HoldExchangeRequest).Confirm {
			// As for any confirm, this code tells the caller that the new booking stands.
			ifLive = pb.Code_CODE_HOLD_CONFIRMED
		}
		if r.Superseded {
			return supersededHold(r.Bundle.GetState(), nil, ifLive)
		}
	case interface{ GetBundle() *pb.Bundle }:
		if ending, ok := endings[r.GetBundle().GetState()]; ok {
			return supersededHold(r.GetBundle().GetState(), nil, ending.code)
		}
	}
	return nil
}

// checkBatch fails if a command is superseded, unless the batch itself has ended its hold or block.
func checkBatch(request *pb.BatchRequest, response *pb.BatchResponse) error {
	if len(response.Replies) != len(request.Commands) {
		return fmt.Errorf("%w: the batch has the wrong number of replies", ErrInternal)
	}
	ended := map[string]bool{}
	for i, reply := range slices.Backward(response.Replies) {
		part, subject := chosen(request.Commands[i], commandOneof), ""
		switch r := part.(type) {
		case interface{ GetHoldId() []byte }:
			subject = string(r.GetHoldId())
		case *pb.BlockRequest:
			subject = string(r.CommandId)
		case *pb.UnblockRequest:
			subject = string(r.BlockId)
		}
		result := chosen(reply, replyOneof)
		if err := checkResponse(part, result); err != nil && !ended[subject] {
			return err
		}
		reduced, isReduced := result.(interface{ GetLeft() uint32 })
		if reply.GetReleased() != nil || isReduced && reduced.GetLeft() == 0 {
			ended[subject] = true
		}
	}
	return nil
}

var endings = map[pb.HoldState]struct {
	code   pb.Code
	reason string
}{
	pb.HoldState_HOLD_STATE_CANCELLED:   {pb.Code_CODE_HOLD_CANCELLED, "the booking has been cancelled"},
	pb.HoldState_HOLD_STATE_RELEASED:    {pb.Code_CODE_HOLD_RELEASED, "the hold has been released"},
	pb.HoldState_HOLD_STATE_EXPIRED:     {pb.Code_CODE_HOLD_EXPIRED, "the hold has expired"},
	pb.HoldState_HOLD_STATE_UNSPECIFIED: {pb.Code_CODE_UNKNOWN_HOLD, "the hold has ended"},
}

func supersededHold(state pb.HoldState, places *pb.HoldPlaces, ifLive pb.Code) error {
	ending := endings[state]
	err := superseded(cmp.Or(ending.code, ifLive), cmp.Or(ending.reason, "its places or buyer have changed"))
	err.State, err.Places = state, places
	return err
}

func superseded(code pb.Code, reason string) *RefusedError {
	message := "the command succeeded earlier, but " + reason + " since"
	problem := &pb.Problem{Code: code, Message: message, Replayed: true, IsFinal: true}
	return &RefusedError{Problem: problem, Superseded: true}
}
