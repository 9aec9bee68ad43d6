package seatgrid

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"google.golang.org/grpc"

	pb "seatgrid/seatgridpb"
)

var clientServices = []grpc.ServiceDesc{
	pb.Inventory_ServiceDesc, pb.Management_ServiceDesc, pb.Waitlist_ServiceDesc,
	pb.Bundles_ServiceDesc, pb.Seasons_ServiceDesc, pb.Feed_ServiceDesc,
}

func TestEveryMethodHasOneClass(t *testing.T) {
	var methods, classified []string
	for _, service := range clientServices {
		for _, method := range service.Methods {
			methods = append(methods, method.MethodName)
		}
	}
	for _, names := range methodsByClass {
		classified = append(classified, names...)
	}
	slices.Sort(methods)
	slices.Sort(classified)
	if !slices.Equal(methods, classified) {
		t.Errorf("the client has the methods\n%v\nbut the table has\n%v", methods, classified)
	}
}

func TestClassesFollowTheNodesTable(t *testing.T) {
	table, err := os.ReadFile("../../proto/src/methods.rs")
	if err != nil {
		t.Skip("needs the repository:", err)
	}
	names := map[class]string{classOnce: "Once", classRead: "Read", classID: "Id"}
	for method, class := range classesByMethod {
		// Its class depends on the action, which the tests of the policy cover.
		if method == "UpdateGroup" {
			continue
		}
		row := regexp.MustCompile(`(?m)^\s*\w+ +` + method + ` +(\w+);`).FindSubmatch(table)
		if row == nil || string(row[1]) != names[class] {
			t.Errorf("%s is %s here, but the table has %q", method, names[class], row)
		}
	}
}
