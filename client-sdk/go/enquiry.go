package seatgrid

import (
	"slices"

	pb "seatgrid/seatgridpb"
)

// AnswerOf returns the answer to one item of an Enquire call, or the error with which that item
// has failed. The error is of the same types as that of a call.
func AnswerOf(result *pb.EnquiryResult) (*pb.EnquiryAnswer, error) {
	if answer := result.GetAnswer(); answer != nil {
		return answer, nil
	}
	if problem := result.GetProblem(); problem != nil {
		return nil, (&failure{Problem: problem, isReply: true}).toError(false)
	}
	return nil, failed(pb.Code_CODE_INTERNAL, "an item of an enquiry has no result").toError(false)
}

// needsLeader is true if any item is linearizable.
func needsLeader(request *pb.EnquireRequest) bool {
	isLinearizable := func(item *pb.Enquiry) bool { return item.GetMinPosition() == 0 }
	return request.MaxStalenessMs == 0 && slices.ContainsFunc(request.Items, isLinearizable)
}
