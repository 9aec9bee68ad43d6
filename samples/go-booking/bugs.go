package main

import (
	"fmt"
	"slices"
)

// A bug is a common mistake that BOOKING_BUG plants, to show what `seatgrid-chaos service` finds.
// When you copy this service, delete this file and every branch that tests s.bug.
type bug string

const (
	newIDPerRetry    bug = "new-id-per-retry"
	ignoredConfirm   bug = "ignored-confirm"
	lateWrite        bug = "late-write"
	lostRelease      bug = "lost-release"
	ignoredReseating bug = "ignored-reseating"
	keptFee          bug = "kept-fee"
)

func parseBug(name string) (bug, error) {
	all := []bug{newIDPerRetry, ignoredConfirm, lateWrite, lostRelease, ignoredReseating, keptFee}
	if name != "" && !slices.Contains(all, bug(name)) {
		return "", fmt.Errorf("BOOKING_BUG is %q; expected one of %v", name, all)
	}
	return bug(name), nil
}
