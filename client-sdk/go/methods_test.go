package seatgrid

import (
	"testing"

	"google.golang.org/grpc"

	pb "seatgrid/seatgridpb"
)

var clientServices = []grpc.ServiceDesc{
	pb.Inventory_ServiceDesc, pb.Management_ServiceDesc, pb.Waitlist_ServiceDesc,
	pb.Bundles_ServiceDesc, pb.Seasons_ServiceDesc, pb.Feed_ServiceDesc,
}

func TestEveryMethodHasTheClassThatItDeclares(t *testing.T) {
	for _, service := range clientServices {
		for _, method := range service.Methods {
			if _, ok := classesByMethod["/"+service.ServiceName+"/"+method.MethodName]; !ok {
				t.Errorf("%s has no class", method.MethodName)
			}
		}
	}
	for method, want := range map[string]class{
		pb.Inventory_GetTrip_FullMethodName:     pb.MethodSpec_READ,
		pb.Management_ReadLayout_FullMethodName: pb.MethodSpec_READ,
		pb.Inventory_Hold_FullMethodName:        pb.MethodSpec_ID,
		pb.Seasons_SetSeason_FullMethodName:     pb.MethodSpec_ONCE,
	} {
		if got := classOf(method, nil); got != want {
			t.Errorf("%s is %v, want %v", method, got, want)
		}
	}
}
