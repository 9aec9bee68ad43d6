package seatgrid

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	pb "seatgrid/seatgridpb"
)

// A class says what a late copy of a request can do, and so when the client may send another one.
type class = pb.MethodSpec_RetryClass

// classesByMethod has the class that each method declares in its .proto file, by its gRPC name.
var classesByMethod = func() map[string]class {
	classes := map[string]class{}
	protoPackage := pb.File_seatgrid_v1_types_proto.Package()
	protoregistry.GlobalFiles.RangeFilesByPackage(protoPackage, func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			addClasses(classes, file.Services().Get(i))
		}
		return true
	})
	return classes
}()

func addClasses(classes map[string]class, service protoreflect.ServiceDescriptor) {
	for i := range service.Methods().Len() {
		method := service.Methods().Get(i)
		spec := proto.GetExtension(method.Options(), pb.E_Method).(*pb.MethodSpec)
		classes[fmt.Sprintf("/%s/%s", service.FullName(), method.Name())] = spec.GetRetry()
	}
}

// classOf returns ONCE for an unknown method, which is safe for any.
func classOf(method string, request proto.Message) class {
	if update, ok := request.(*pb.UpdateGroupRequest); ok {
		switch update.Action {
		case pb.GroupAction_GROUP_ACTION_CLAIM, pb.GroupAction_GROUP_ACTION_COMMIT:
			// The lease and the epoch are their preconditions.
			return pb.MethodSpec_PRECONDITION
		}
	}
	return classesByMethod[method]
}
