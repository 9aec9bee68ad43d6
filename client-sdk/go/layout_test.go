package seatgrid_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"seatgrid"
	pb "seatgrid/seatgridpb"
	"seatgrid/seatgridtest"
)

func openHall(ctx context.Context, client *seatgrid.Client, trip, path string) error {
	layout, err := seatgrid.ReadLayout(path)
	if err != nil {
		return err
	}
	parsed, err := client.InspectLayout(ctx, layout) // Optional. It changes nothing.
	if err != nil {
		return err
	}
	for _, warning := range parsed.Warnings {
		fmt.Println("warning:", warning)
	}
	_, err = client.OpenTrip(ctx, &pb.OpenTripRequest{TripId: trip, Layout: layout})
	return err
}

func fileLayout(content string) *pb.Layout {
	return &pb.Layout{File: &pb.LayoutFile{Name: "van.txt", Content: []byte(content)}}
}

func TestLayoutFiles(t *testing.T) {
	c := seatgridtest.Start(t, seatgridtest.Options{}).Client(t)
	// The comments make a file larger than one message. The seats after them must arrive too.
	comments := strings.Repeat("# "+strings.Repeat("x", 997)+"\n", 5000)
	for name, padding := range map[string]string{"small": "", "large": comments} {
		van := func(seats string) *pb.Layout { return fileLayout("name: Van\nzone: Z\n" + padding + seats) }
		t.Run(name, func(t *testing.T) {
			aFileOpensAndUpdatesATrip(t, c, name, van)
			everyCallLocatesAnError(t, c, name, van("1A, 1B"), uint32(3+strings.Count(padding, "\n")))
		})
	}
	t.Run("seat-list", func(t *testing.T) { aSeatListHasWarnings(t, c) })
	t.Run("mapping", func(t *testing.T) { aMappingNamesTheColumns(t, c) })
	t.Run("other-fields", func(t *testing.T) {
		layout := fileLayout(comments)
		layout.Name = "Van"
		_, err := c.UpdateTrip(ctx, &pb.UpdateTripRequest{TripId: "small", Update: &pb.TripUpdate{Layout: layout}})
		if invalid := asInvalid(t, err); invalid.Field != "layout.file" {
			t.Errorf("got %v", err)
		}
	})
}

func asInvalid(t *testing.T, err error) (invalid *seatgrid.InvalidError) {
	t.Helper()
	if !errors.As(err, &invalid) {
		t.Fatalf("got %v, want an invalid request", err)
	}
	return invalid
}

func aFileOpensAndUpdatesATrip(t *testing.T, c *seatgrid.Client, trip string, van func(string) *pb.Layout) {
	open := &pb.OpenTripRequest{TripId: trip, Layout: van("1A 1B")}
	for _, isRetry := range []bool{false, true} {
		opened, err := c.OpenTrip(ctx, open)
		check(t, err)
		if opened.Places != 2 || isRetry && !opened.Replayed {
			t.Errorf("got %v", opened)
		}
	}
	_, err := c.Hold(ctx, hold(trip, "1A"))
	check(t, err)

	update := &pb.TripUpdate{Layout: van("X")}
	plan, err := c.PreviewUpdate(ctx, &pb.PreviewUpdateRequest{TripId: trip, Update: update})
	check(t, err)
	request := &pb.UpdateTripRequest{TripId: trip, Update: update, IfPlan: plan.PlanId}
	for _, isRetry := range []bool{false, true} {
		updated, err := c.UpdateTrip(ctx, request)
		check(t, err)
		if updated.Receipt.Moved != 1 || isRetry && !updated.Receipt.Replayed {
			t.Errorf("got %v", updated)
		}
	}
	if !proto.Equal(open.Layout, van("1A 1B")) || !proto.Equal(update.Layout, van("X")) {
		t.Error("the client has changed a request's layout")
	}
}

func everyCallLocatesAnError(t *testing.T, c *seatgrid.Client, trip string, layout *pb.Layout, line uint32) {
	update := &pb.TripUpdate{Layout: layout}
	_, inspecting := c.InspectLayout(ctx, layout)
	_, opening := c.OpenTrip(ctx, &pb.OpenTripRequest{TripId: "invalid", Layout: layout})
	_, previewing := c.PreviewUpdate(ctx, &pb.PreviewUpdateRequest{TripId: trip, Update: update})
	_, updating := c.UpdateTrip(ctx, &pb.UpdateTripRequest{TripId: trip, Update: update})
	for _, err := range []error{inspecting, opening, previewing, updating} {
		at := asInvalid(t, err).LayoutFile
		if at.GetFile() != "van.txt" || at.GetLine() != line || !strings.HasSuffix(err.Error(), at.GetHint()) {
			t.Errorf("got %v at %v, want line %d", err, at, line)
		}
	}
}

func aSeatListHasWarnings(t *testing.T, c *seatgrid.Client) {
	path := filepath.Join(t.TempDir(), "hall.csv")
	check(t, os.WriteFile(path, []byte("row,seat,price\nA,1,20\nA,2,25\n"), 0o600))
	layout, err := seatgrid.ReadLayout(path)
	check(t, err)
	parsed, err := c.InspectLayout(ctx, layout)
	check(t, err)
	if len(parsed.Layout.Rows) != 1 || len(parsed.Warnings) != 1 {
		t.Errorf("got %v", parsed)
	}
	check(t, openHall(ctx, c, "hall", path))
	_, err = c.Hold(ctx, hold("hall", "A-2"))
	check(t, err)
}

func aMappingNamesTheColumns(t *testing.T, c *seatgrid.Client) {
	path := filepath.Join(t.TempDir(), "hall.csv")
	check(t, os.WriteFile(path, []byte("R,S,Crew\nA,1,yes\nA,2,\n"), 0o600))
	if err := openHall(ctx, c, "mapped", path); !strings.Contains(asInvalid(t, err).Error(), "R=?, S=?, Crew=?") {
		t.Errorf("got %v", err)
	}
	layout, err := seatgrid.ReadSeatList(path, "R=row, S=seat, Crew=blocked")
	check(t, err)
	_, err = c.InspectLayout(ctx, layout)
	check(t, err)
	opened, err := c.OpenTrip(ctx, &pb.OpenTripRequest{TripId: "mapped", Layout: layout})
	check(t, err)
	if opened.Places != 1 {
		t.Errorf("got %v", opened)
	}
}

func TestAMissingOrOversizedFileIsNotLoaded(t *testing.T) {
	path := filepath.Join(t.TempDir(), "hall.csv")
	if _, err := seatgrid.ReadLayout(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
	check(t, os.WriteFile(path, nil, 0o600))
	check(t, os.Truncate(path, 64<<20+1))
	_, err := seatgrid.ReadLayout(path)
	if invalid := asInvalid(t, err); invalid.LayoutFile.GetFile() != path {
		t.Errorf("got %v", err)
	}
}

// OpenTripStream answers as a node that ignores files.
func (*fakeNode) OpenTripStream(stream pb.Inventory_OpenTripStreamServer) error {
	problem := &pb.Problem{Code: pb.Code_CODE_INVALID_LAYOUT}
	stream.Recv()
	if _, err := stream.Recv(); err == nil {
		problem = &pb.Problem{Code: pb.Code_CODE_INVALID_ARGUMENT, Field: "part"}
	}
	return refuse(stream.Context(), problem)
}

func TestANodeThatDoesNotReadFilesIsNamedAsTheCause(t *testing.T) {
	c := startFakeNode(t).connect(t)
	for _, layout := range []*pb.Layout{fileLayout("x"), fileLayout(strings.Repeat("x", 2<<20))} {
		_, inspecting := c.InspectLayout(ctx, layout)
		_, opening := c.OpenTrip(ctx, &pb.OpenTripRequest{TripId: "van", Layout: layout})
		for _, err := range []error{inspecting, opening} {
			if !strings.Contains(asInvalid(t, err).Message, "too old to read layout files") {
				t.Errorf("got %v", err)
			}
		}
	}
}
