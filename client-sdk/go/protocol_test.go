package seatgrid

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	pb "seatgrid/seatgridpb"
)

func errorOf(code pb.Code, inDoubt bool) error {
	return (&failure{Problem: &pb.Problem{Code: code}}).toError(inDoubt)
}

func TestUnknownCodesAreRefusalsInTheReservedRanges(t *testing.T) {
	for _, code := range []pb.Code{59, 100, 499} {
		if err := errorOf(code, false); !isRefusal(err, code) {
			t.Errorf("code %d: got %v, want a refusal", code, err)
		}
	}
	for _, code := range []pb.Code{-1, 0, 99, 500} {
		if err := errorOf(code, false); !errors.Is(err, ErrInternal) {
			t.Errorf("code %d: got %v, want an internal error", code, err)
		}
	}
}

func TestCodesFollowTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../docs/booking/grpc.md")
	if err != nil {
		t.Skip("needs the repository:", err)
	}
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| `(\\w+)` \\| (no|later|same id) \\|").FindAllStringSubmatch(string(manual), -1)
	if len(rows) != len(pb.Code_name)-1 {
		t.Fatalf("the manual has %d codes, and the .proto files %d", len(rows), len(pb.Code_name)-1)
	}
	for _, row := range rows {
		err := errorOf(pb.Code(pb.Code_value["CODE_"+row[1]]), false)
		// A damaged trip is not a refusal, and retries cannot help until an operator has restored it.
		isInternal := row[2] == "INTERNAL" || row[1] == "TRIP_DAMAGED"
		if Retryable(err) != (row[3] == "same id") || errors.Is(err, ErrInternal) != isInternal {
			t.Errorf("%s got %v", row[0], err)
		}
	}
}

func TestOnlyTheShardsReplySettlesAnEarlierAttempt(t *testing.T) {
	for _, code := range []pb.Code{pb.Code_CODE_HISTORY_CHANGED, pb.Code_CODE_UNAUTHENTICATED, pb.Code_CODE_OVERLOADED} {
		if err := errorOf(code, true); !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("%v: got %v, want an unknown outcome", code, err)
		}
	}
}

func TestNoCommandCountsAsARead(t *testing.T) {
	for file := range protoregistry.GlobalFiles.RangeFiles {
		for i := range file.Services().Len() {
			methods := file.Services().Get(i).Methods()
			for j := range methods.Len() {
				method := methods.Get(j)
				hasID := method.Input().Fields().ByName(protoreflect.Name("command_id")) != nil
				if hasID && classesByMethod[string(method.Name())] == pb.MethodSpec_READ {
					t.Errorf("%s counts as a read", method.FullName())
				}
			}
		}
	}
}

func TestAWatchSkipsDuplicatesAndReopensAtGaps(t *testing.T) {
	change := func(version uint64) *pb.WatchResponse {
		return &pb.WatchResponse{Event: &pb.WatchResponse_Change{Change: &pb.Change{Version: version}}}
	}
	snapshot := func(version, incarnation uint64) *pb.WatchResponse {
		trip := &pb.GetTripResponse{Version: version, Incarnation: incarnation}
		return &pb.WatchResponse{Event: &pb.WatchResponse_Snapshot{Snapshot: trip}}
	}
	for name, c := range map[string]struct {
		event   *pb.WatchResponse
		version uint64
		reopens bool
	}{
		"next change":      {change(6), 6, false},
		"duplicate":        {change(5), 5, false},
		"gap":              {change(7), 5, true},
		"future event":     {&pb.WatchResponse{}, 5, false},
		"lagging snapshot": {snapshot(4, 10), 5, false},
		"earlier trip":     {snapshot(9, 3), 5, true},
		"reopened trip":    {snapshot(1, 20), 1, false},
	} {
		position := &pb.WatchRequest{FromVersion: 5, Incarnation: 10}
		isNew, f := advance(position, c.event)
		if position.FromVersion != c.version || isNew != (c.version != 5) || (f != nil) != c.reopens {
			t.Errorf("%s: got version %d, new %v, failure %v", name, position.FromVersion, isNew, f)
		}
	}
}

func TestAWatchStartsAgainInALaterHistory(t *testing.T) {
	w := &Watch{request: &pb.WatchRequest{FromVersion: 5, Incarnation: 10}}
	if w.enterHistory(3) != nil || w.enterHistory(2) == nil || w.request.FromVersion != 5 {
		t.Fatalf("a node of an earlier history must be left, and not move the position %v", w.request)
	}
	if w.enterHistory(4) == nil || w.request.FromVersion != 0 || w.enterHistory(4) != nil {
		t.Fatalf("a later history must reset the position %v", w.request)
	}
}

func TestAMemberReleasesShardsForANewcomer(t *testing.T) {
	now := time.UnixMilli(1000)
	feeds := []*pb.ShardFeed{{Shard: 0}, {Shard: 1}, {Shard: 2}}
	if steps := makePlan(feeds, "g", "a", nil, now); len(steps.claim) != 3 || steps.join {
		t.Fatalf("the first member got %+v", steps)
	}
	for _, feed := range feeds {
		feed.Groups = []*pb.GroupState{{Name: "g", Consumer: "a", LeaseUntilMs: 2000}}
	}
	if steps := makePlan(feeds, "g", "b", nil, now); len(steps.claim) != 0 || !steps.join {
		t.Fatalf("the newcomer got %+v", steps)
	}
	feeds[0].Groups = append(feeds[0].Groups, &pb.GroupState{Name: joinGroup("g"), Consumer: "b", LeaseUntilMs: 2000})
	if steps := makePlan(feeds, "g", "a", []uint32{0, 1, 2}, now); !slices.Equal(steps.release, []uint32{2}) {
		t.Fatalf("the first member got %+v", steps)
	}
}

func FuzzParseID(f *testing.F) {
	for _, seed := range []string{FormatID(NewID()), strings.Repeat("a", 32), strings.Repeat("-", 36), ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if id, err := ParseID(text); err == nil && FormatID(id) != strings.ToLower(text) {
			t.Errorf("%q was read as %x", text, id)
		}
	})
}

func TestTheReadmeShowsCompiledCode(t *testing.T) {
	var sources string
	for _, file := range []string{"README.md", "examples/book/main.go", "layout_test.go", "seatgridtest/cluster_test.go"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		sources += string(text) + "\x00"
	}
	readme, code, _ := strings.Cut(sources, "\x00")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readme, -1)
	if len(blocks) == 0 {
		t.Fatal("the README has no example")
	}
	for _, block := range blocks {
		if !strings.Contains(code, block[1]) {
			t.Errorf("no source file has this example:\n%s", block[1])
		}
	}
}

func TestAnInvalidErrorNamesItsFieldOnce(t *testing.T) {
	for want, problem := range map[string]*pb.Problem{
		"seatgrid: group: must be short":     {Field: "group", Message: "must be short"},
		"seatgrid: trip_id must not be long": {Field: "trip_id", Message: "trip_id must not be long"},
		"seatgrid: unknown token":            {Message: "unknown token"},
	} {
		if got := (&InvalidError{problem}).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
