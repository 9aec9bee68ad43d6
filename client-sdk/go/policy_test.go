package seatgrid

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	pb "seatgrid/seatgridpb"
)

var (
	notConfirmed = &pb.Problem{Code: pb.Code_CODE_HOLD_NOT_CONFIRMED, Message: "hold is not confirmed"}
	notLeader    = &pb.Problem{Code: pb.Code_CODE_NOT_LEADER}
)

func isSuccess(err error) bool { return err == nil }

func isUnknown(err error) bool { return errors.Is(err, ErrUnknownOutcome) }

func isRefused(isFinal bool) func(error) bool {
	return func(err error) bool {
		var refused *RefusedError
		return errors.As(err, &refused) && refused.IsFinal == isFinal
	}
}

// overlapping has an open unmarked attempt and an open marked one.
func overlapping(t *testing.T) *script {
	s := newScript(t).prepareCancel().begin()
	s.sleep(minHedgeDelay)
	s.expectRunning(2)
	return s
}

// afterLoss has a lost attempt and an open marked one.
func afterLoss(t *testing.T) *script {
	s := newScript(t).prepareCancel().begin()
	s.finish(0, lost("the connection broke"))
	s.sleep(backoffBase)
	s.expectRunning(2)
	return s
}

func TestTheHedgeDelayDoublesUpToTheAttemptTimeout(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.sleep(time.Minute)
	var startsMs []int64
	for i, a := range s.attempts {
		startsMs = append(startsMs, a.startedAt.Sub(s.start).Milliseconds())
		if a.isResent != (i > 0) || a.route.isForwarded != (i%2 == 1) {
			t.Errorf("attempt %d: marked %v, forwarded %v", i, a.isResent, a.route.isForwarded)
		}
	}
	if want := []int64{0, 100, 300, 700, 1500, 2500, 3500, 4500}; !slices.Equal(startsMs, want) {
		t.Errorf("attempts started at %v ms, want %v", startsMs, want)
	}
	if !isUnknown(s.err) || s.elapsed != 5*time.Second {
		t.Errorf("got %v after %v", s.err, s.elapsed)
	}
}

func TestACallCanHaveItsOwnTimeout(t *testing.T) {
	for _, timeout := range []time.Duration{time.Second, 20 * time.Second} {
		s := newScript(t).prepare(pb.Inventory_Hold_FullMethodName, &pb.HoldRequest{TripId: "coach"}, CallTimeout(timeout))
		s.begin().sleep(time.Minute)
		if !isUnknown(s.err) || s.elapsed != timeout {
			t.Errorf("got %v after %v, want %v", s.err, s.elapsed, timeout)
		}
	}
}

func TestABusyNodeGetsNoEarlyAttempt(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.attempts[0].conn.replies.Add(1)
	s.sleep(time.Second - 1)
	s.expectRunning(1)
	s.sleep(1)
	s.expectRunning(2)
}

func TestAnEmptyBudgetDelaysARetry(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.sleep(minHedgeDelay - 1)
	for s.session.budget.withdraw(s.session.now()) {
	}
	s.sleep(1)
	s.expectRunning(1)
	s.finish(0, nil)
	s.expectEnded(1, isSuccess)
}

func TestTheBudgetGrowsWithCallsAndTime(t *testing.T) {
	var budget retryBudget
	drain := func(now time.Time) (retries int) {
		for budget.withdraw(now) {
			retries++
		}
		return retries
	}
	start := time.Now()
	burst := drain(start)
	budget.calls.Add(1000)
	byCalls := drain(start)
	byTime := drain(start.Add(2 * time.Second))
	if burst != 2048 || byCalls != 100 || byTime != 200 {
		t.Errorf("got a burst of %d, %d for 1,000 calls and %d for 2 s", burst, byCalls, byTime)
	}
}

func TestARefusalOfTheOnlyAttemptCompletesTheCall(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.reply(0, notConfirmed)
	s.expectEnded(1, isRefused(false))
}

func TestAFinalRefusalCompletesTheCallWhileAnAttemptCanArrive(t *testing.T) {
	for _, begin := range []func(*testing.T) *script{overlapping, afterLoss} {
		for _, problem := range []*pb.Problem{
			{Code: pb.Code_CODE_SEAT_TAKEN, IsFinal: true},
			{Code: pb.Code_CODE_SEAT_TAKEN, Replayed: true},
			{Code: pb.Code_CODE_TRIP_NOT_FOUND, IsFinal: true},
		} {
			s := begin(t)
			s.reply(1, problem)
			s.expectEnded(2, isRefused(true))
		}
	}
}

func TestNoCodeIsFinalByItself(t *testing.T) {
	for number := range pb.Code_name {
		problem := &pb.Problem{Code: pb.Code(number), Message: "no"}
		if f := (&failure{Problem: problem}); f.retryable() || f.Code == pb.Code_CODE_INTERNAL {
			continue
		}
		s := afterLoss(t)
		s.reply(1, problem)
		s.expectRunning(3)
		s.reply(2, problem)
		s.expectEnded(3, func(err error) bool {
			return isUnknown(err) && strings.HasSuffix(err.Error(), "no; an earlier attempt got no reply and can still run")
		})
	}
}

func TestARefusalWithoutFinalityIsFollowedUpOnItsRoute(t *testing.T) {
	s := overlapping(t)
	s.reply(1, &pb.Problem{Code: pb.Code_CODE_SEAT_TAKEN})
	s.expectRunning(3)
	if followUp := s.attempts[2]; !followUp.isResent || followUp.route != s.attempts[1].route {
		t.Errorf("the follow-up is marked %v, and goes to %s", followUp.isResent, followUp.conn.address)
	}
	s.reply(2, &pb.Problem{Code: pb.Code_CODE_SEAT_TAKEN, Replayed: true})
	s.expectEnded(3, isRefused(true))
}

func TestAfterTwoMarkedRefusalsTheOpenAttemptDecides(t *testing.T) {
	for name, c := range map[string]struct {
		end        func(*script)
		isExpected func(error) bool
	}{
		"granted":      {func(s *script) { s.finish(0, nil) }, isSuccess},
		"refused":      {func(s *script) { s.reply(0, notConfirmed) }, isRefused(false)},
		"not executed": {func(s *script) { s.reply(0, notLeader) }, isRefused(false)},
		"lost":         {func(s *script) { s.finish(0, lost("the connection broke")) }, isUnknown},
		"silent":       {func(s *script) { s.sleep(time.Minute) }, isUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			s := overlapping(t)
			s.reply(1, notConfirmed)
			s.reply(2, notConfirmed)
			s.answerTopology(2, viewOf("staging", "a", 3, 2))
			s.sleep(3 * time.Second)
			s.expectRunning(3)
			c.end(s)
			s.expectEnded(3, c.isExpected)
		})
	}
}

func TestARefusalOfAnUnmarkedAttemptWaitsForTheMarkedOne(t *testing.T) {
	s := overlapping(t)
	s.reply(0, notConfirmed)
	s.expectRunning(2)
	s.finish(1, nil)
	s.expectEnded(2, isSuccess)
}

func TestAnAttemptThatHasNotBeenSentDoesNotDelayARefusal(t *testing.T) {
	s := newScript(t).prepareCancel().begin()
	s.isConnecting = true
	s.sleep(minHedgeDelay)
	s.reply(0, notConfirmed)
	s.expectEnded(2, isRefused(false))
	if s.attempts[1].beginSending() {
		t.Error("the second attempt can still be sent")
	}
}

func TestAnEarlierCallWithAnUnknownOutcomeCountsAsALostAttempt(t *testing.T) {
	s := newScript(t).prepareCancel()
	s.retrier.followsUnknownOutcome = true
	s.begin().reply(0, notConfirmed)
	s.reply(1, notConfirmed)
	s.expectEnded(2, isUnknown)
}

func TestAskingForAFinalRefusalIsNoLostAttempt(t *testing.T) {
	s := newScript(t).prepare(pb.Inventory_Hold_FullMethodName, &pb.HoldRequest{TripId: "coach"}, FinalRefusal())
	s.begin().reply(0, &pb.Problem{Code: pb.Code_CODE_TRIP_NOT_FOUND})
	s.expectEnded(1, isRefused(false))
	if !s.attempts[0].isResent {
		t.Error("the first attempt is not marked")
	}
}

func TestAnyRefusalCompletesARead(t *testing.T) {
	s := newScript(t).prepare(pb.Inventory_GetHold_FullMethodName, &pb.GetHoldRequest{TripId: "coach"}).begin()
	s.sleep(minHedgeDelay)
	s.reply(1, &pb.Problem{Code: pb.Code_CODE_UNKNOWN_HOLD})
	s.expectEnded(2, isRefused(false))
}

// forEachOnce runs a test with a prepared call of each request that must not execute twice.
func forEachOnce(t *testing.T, test func(*testing.T, *script)) {
	for _, c := range []struct {
		method  string
		request proto.Message
	}{
		{pb.Bundles_Rebook_FullMethodName, &pb.RebookRequest{TripId: "coach"}},
		{pb.Seasons_SetSeason_FullMethodName, &pb.SetSeasonRequest{}},
		{pb.Seasons_AddSeasonTrip_FullMethodName, &pb.AddSeasonTripRequest{TripId: "coach"}},
		{pb.Seasons_DeleteSeason_FullMethodName, &pb.DeleteSeasonRequest{}},
		{pb.Feed_UpdateGroup_FullMethodName, &pb.UpdateGroupRequest{Action: pb.GroupAction_GROUP_ACTION_RESET}},
		{pb.Feed_UpdateGroup_FullMethodName, &pb.UpdateGroupRequest{Action: pb.GroupAction_GROUP_ACTION_DELETE}},
	} {
		t.Run(c.method, func(t *testing.T) { test(t, newScript(t).prepare(c.method, c.request)) })
	}
}

func TestACommandWithoutProtectionIsNotSentBesideAnOpenAttempt(t *testing.T) {
	forEachOnce(t, func(t *testing.T, s *script) {
		s.begin().sleep(3 * time.Second)
		s.answerTopology(2, viewOf("staging", "a", 3, 2))
		s.step()
		s.sleep(time.Minute)
		s.expectEnded(1, isUnknown)

		// The next call goes to the new leader, whose old connection may be dead too.
		s.prepare(s.retrier.call.method, s.retrier.call.request).begin()
		if conn := s.attempts[0].conn; conn.node != s.node(3) || !conn.createdAt.Equal(s.session.now()) {
			t.Errorf("the next call uses a connection to %s from %v", conn.address, conn.createdAt.Sub(s.start))
		}
	})
}

func TestACommandWithoutProtectionEndsWithItsLostAttempt(t *testing.T) {
	forEachOnce(t, func(_ *testing.T, s *script) {
		s.begin().finish(0, lost("the connection broke"))
		s.expectEnded(1, isUnknown)
	})
}

func TestACommandWithoutProtectionIsRepeatedIfItHasNotExecuted(t *testing.T) {
	forEachOnce(t, func(_ *testing.T, s *script) {
		s.isConnecting = true
		s.begin().isConnecting = false
		s.sleep(minHedgeDelay + backoffBase)
		s.expectRunning(2)
		s.reply(1, notLeader)
		s.sleep(backoffCap)
		s.finish(2, nil)
		s.expectEnded(3, isSuccess)
	})
}

func TestARebookingHasAMinuteUnlessTheCallSaysOtherwise(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{0: time.Minute, time.Second: time.Second} {
		s := newScript(t).prepare(pb.Bundles_Rebook_FullMethodName, &pb.RebookRequest{TripId: "coach"}, CallTimeout(timeout))
		s.begin().sleep(time.Hour)
		s.expectEnded(1, isUnknown)
		if s.elapsed != want {
			t.Errorf("the call ended after %v, want %v", s.elapsed, want)
		}
	}
}

func TestACommitIsRepeatedAfterALostAttempt(t *testing.T) {
	commit := &pb.UpdateGroupRequest{Action: pb.GroupAction_GROUP_ACTION_COMMIT}
	s := newScript(t).prepare(pb.Feed_UpdateGroup_FullMethodName, commit).begin()
	s.finish(0, lost("the connection broke"))
	s.sleep(backoffBase)
	s.finish(1, nil)
	s.expectEnded(2, isSuccess)
}
