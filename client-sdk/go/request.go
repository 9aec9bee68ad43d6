package seatgrid

import (
	"fmt"

	"github.com/zeebo/xxh3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	pb "seatgrid/seatgridpb"
)

// The node's limit for a request, less the envelope of a pipelined command.
const maxRequestBytes = 4<<20 - 128

type (
	onTrip     interface{ GetTripId() string }
	onShard    interface{ GetShard() uint32 }
	withUpdate interface{ GetUpdate() *pb.TripUpdate }
	withParts  interface{ GetParts() []*pb.BundlePart }
)

var (
	commandOneof = (&pb.PipelineCommand{}).ProtoReflect().Descriptor().Oneofs().ByName("command")
	replyOneof   = (&pb.PipelineReply{}).ProtoReflect().Descriptor().Oneofs().ByName("reply")

	// commandFields has the field of PipelineCommand for each request that a pipeline can carry.
	commandFields = func() map[protoreflect.FullName]protowire.Number {
		numbers := map[protoreflect.FullName]protowire.Number{}
		for i := range commandOneof.Fields().Len() {
			field := commandOneof.Fields().Get(i)
			numbers[field.Message().FullName()] = field.Number()
		}
		// An enquiry uses the connection of unary calls, so that a flood of them delays no hold.
		delete(numbers, proto.MessageName(&pb.EnquireRequest{}))
		return numbers
	}()
)

// routingKey returns the trip whose leader gets a request. It is empty if any node will do.
func routingKey(request proto.Message) (trip string) {
	switch r := request.(type) {
	case onTrip:
		return r.GetTripId()
	case *pb.EnquireRequest:
		// The node forwards the items of other leaders.
		if len(r.Items) > 0 {
			return r.Items[0].GetTripId()
		}
	case withParts:
		// The trip with the greatest id leads the bundle.
		for _, part := range r.GetParts() {
			trip = max(trip, part.GetSeats().GetTripId(), part.GetBest().GetTripId(), part.GetQuantity().GetTripId())
		}
	}
	return trip
}

// idField returns the field that makes a retry recognisable, or nil if the request has none.
func idField(request proto.Message) protoreflect.FieldDescriptor {
	name := protoreflect.Name("command_id")
	switch request.(type) {
	case *pb.HoldRequest, *pb.HoldBestRequest, *pb.HoldQuantityRequest, *pb.JoinWaitlistRequest:
		name = "hold_id"
	case *pb.HoldBundleRequest, *pb.HoldExchangeRequest, *pb.HoldSeasonRequest:
		name = "bundle_id"
	}
	return request.ProtoReflect().Descriptor().Fields().ByName(name)
}

// happensOnce is true if an equal request is always a retry. The node then derives the id, so that
// a retry from another process is recognised too.
func happensOnce(request proto.Message) bool {
	switch r := request.(type) {
	case *pb.ConfirmRequest, *pb.ReleaseRequest, *pb.OpenTripRequest:
		return true
	case *pb.CancelRequest:
		return len(r.Seats) == 0 && r.Quantity == 0
	}
	return false
}

// checkSelection refuses a list that is empty but not nil. On the wire it would select everything,
// which a computed selection never intends.
func checkSelection(request proto.Message) *failure {
	isEmpty := func(list []string) bool { return list != nil && len(list) == 0 }
	switch r := request.(type) {
	case *pb.CancelRequest:
		if isEmpty(r.Seats) && r.Quantity == 0 {
			return invalid("seats", "is empty; leave it nil to cancel the whole booking")
		}
	case *pb.UnblockRequest:
		if isEmpty(r.Seats) && r.Quantity == 0 {
			return invalid("seats", "is empty; leave it nil to remove the whole block")
		}
	case *pb.HoldExchangeRequest:
		for _, booking := range r.Replaces {
			if isEmpty(booking.GetSeats()) && booking.Quantity == 0 {
				return invalid("seats", "is empty; leave it nil to replace the whole booking")
			}
		}
	case *pb.RebookRequest:
		if r.HoldIds != nil && len(r.HoldIds) == 0 {
			return invalid("hold_ids", "is empty; leave it nil to select the displaced bookings")
		}
	case *pb.HoldSeasonRequest:
		if isEmpty(r.TripIds) {
			return invalid("trip_ids", "is empty; leave it nil to hold all trips")
		}
	case *pb.BatchRequest:
		for _, command := range r.Commands {
			if f := checkSelection(chosen(command, commandOneof)); f != nil {
				return f
			}
		}
	}
	return nil
}

// complete sets the fields of a request that are the client's responsibility.
func complete(request proto.Message, newID func() []byte) {
	message := request.ProtoReflect()
	if field := idField(request); field != nil && !message.Has(field) && !happensOnce(request) {
		message.Set(field, protoreflect.ValueOfBytes(newID()))
	}
	switch r := request.(type) {
	case *pb.BatchRequest:
		// All SDKs derive the same ids, so a batch that is built again with its id is a retry.
		for i, command := range r.Commands {
			if part := chosen(command, commandOneof); part != nil {
				command.Tag = uint32(i)
				complete(part, func() []byte { return DeriveID(fmt.Sprintf("%s/%d", FormatID(r.CommandId), i)) })
			}
		}
	case *pb.OpenTripRequest:
		if len(r.Suspensions) > 0 {
			r.Rules = markNewerFields(r.Rules)
		}
	case *pb.UpdateTripRequest:
		if r.Displace && r.Force {
			// A node of 0.5.0 would ignore Displace, and end the bookings.
			r.Force = false
		}
		guardUpdate(r.Update)
	case withUpdate:
		guardUpdate(r.GetUpdate())
	}
}

// newerFields is the bit of Entitlements that makes a node of 0.5.0 refuse an update with fields
// that it would ignore.
const newerFields = 1 << 31

func hasNewerFields(update *pb.TripUpdate) bool {
	return len(update.GetRuleFields()) > 0 || len(update.GetStopPatches()) > 0 ||
		update.GetBlock() != nil || len(update.GetUnblock()) > 0 || len(update.GetOtherZones()) > 0 ||
		len(update.GetSuspend()) > 0 || len(update.GetResume()) > 0
}

// markNewerFields returns marked rules, and leaves the given ones as they are. The caller may share
// them with other requests.
func markNewerFields(given *pb.SaleRules) *pb.SaleRules {
	rules := &pb.SaleRules{}
	proto.Merge(rules, given)
	rules.Entitlements |= newerFields
	return rules
}

// guardUpdate keeps a node of 0.5.0 from making another update than the caller meant.
func guardUpdate(update *pb.TripUpdate) {
	if hasNewerFields(update) {
		update.Rules = markNewerFields(update.Rules)
	}
	if update.GetRules() != nil && !update.KnowsSelectionRules {
		update.KnowsSelectionRules = true
	}
}

// chosen returns the message in a oneof, or nil.
func chosen(envelope proto.Message, oneof protoreflect.OneofDescriptor) proto.Message {
	message := envelope.ProtoReflect()
	if field := message.WhichOneof(oneof); field != nil {
		if value := message.Get(field).Message(); value.IsValid() {
			return value.Interface()
		}
	}
	return nil
}

// identity is equal for a command and its retries, which may differ in a recomputed TTL.
func (c *call) identity() uint64 {
	hash, message := xxh3.New(), c.request.ProtoReflect()
	hash.WriteString(c.method)
	if field := idField(c.request); field != nil && message.Has(field) {
		hash.WriteString(routingKey(c.request))
		hash.Write(message.Get(field).Bytes())
		if r, ok := c.request.(interface{ GetHoldId() []byte }); ok {
			hash.Write(r.GetHoldId())
		}
	} else {
		for _, body := range c.messages {
			hash.Write(body)
		}
	}
	return hash.Sum64()
}

// encoded is a request as it is sent in every attempt.
type encoded struct {
	method   string
	messages [][]byte
	// command is the request as a PipelineCommand without the fields of an attempt. It is nil if a
	// pipeline cannot carry the request.
	command []byte
}

func encodeCall(method string, request proto.Message) (*encoded, *failure) {
	switch r := request.(type) {
	case *pb.OpenTripRequest:
		if r.Layout.GetFile() != nil {
			return encodeOpenWithFile(r)
		}
		if proto.Size(r.Layout) > maxMessageBytes {
			return encodeInChunks(r)
		}
	case *pb.ReadLayoutRequest:
		return encodeReadLayout(r.File)
	}
	body, f := encode(request)
	if f != nil {
		return nil, f
	}
	if len(body) > maxRequestBytes {
		return nil, failed(pb.Code_CODE_TOO_LARGE, "the request has %d bytes; the limit is %d", len(body), maxRequestBytes)
	}
	result := &encoded{method: method, messages: [][]byte{body}}
	if number, ok := commandFields[request.ProtoReflect().Descriptor().FullName()]; ok {
		envelope := protowire.AppendTag(make([]byte, 0, len(body)+8), number, protowire.BytesType)
		result.command = protowire.AppendBytes(envelope, body)
	}
	return result, nil
}

// encodeInChunks sends the rows of a large layout after a header.
func encodeInChunks(request *pb.OpenTripRequest) (*encoded, *failure) {
	header := proto.Clone(request).(*pb.OpenTripRequest)
	header.Layout.Rows = nil
	parts := []proto.Message{&pb.OpenTripStreamRequest{Part: &pb.OpenTripStreamRequest_Header{Header: header}}}
	var chunk *pb.OpenTripRows
	size := maxMessageBytes
	for _, row := range request.Layout.Rows {
		if size >= maxMessageBytes {
			chunk, size = &pb.OpenTripRows{}, 0
			parts = append(parts, &pb.OpenTripStreamRequest{Part: &pb.OpenTripStreamRequest_Rows{Rows: chunk}})
		}
		chunk.Rows, size = append(chunk.Rows, row), size+proto.Size(row)
	}
	return encodeStream(pb.Inventory_OpenTripStream_FullMethodName, parts)
}

func encodeStream(method string, parts []proto.Message) (*encoded, *failure) {
	result := &encoded{method: method}
	for _, part := range parts {
		body, f := encode(part)
		if f != nil {
			return nil, f
		}
		result.messages = append(result.messages, body)
	}
	return result, nil
}
