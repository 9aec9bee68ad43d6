package main

import (
	"encoding/json"
	"io"

	"seatgrid"
)

// A bookingLine is a line of the file for `seatgrid booking load`.
type bookingLine struct {
	Trip      string   `json:"trip"`
	ID        string   `json:"id"`
	Buyer     string   `json:"buyer"`
	Reference string   `json:"reference"`
	Seats     []string `json:"seats,omitempty"`
	Cancelled bool     `json:"cancelled,omitempty"`
}

// writeBookings lists what a restored cluster must know about a trip: the orders that were charged,
// and the bookings that have been cancelled or replaced since.
func (s *service) writeBookings(w io.Writer, trip string) error {
	encoder := json.NewEncoder(w)
	for _, o := range s.orders.all() {
		for _, line := range linesOf(o) {
			if line.Trip != trip {
				continue
			}
			if err := encoder.Encode(line); err != nil {
				return err
			}
		}
	}
	return nil
}

func linesOf(o order) (lines []bookingLine) {
	add := func(b booking, seats []string, cancelled bool) {
		id := seatgrid.FormatID(b.HoldID)
		lines = append(lines, bookingLine{b.Trip, id, o.Buyer, o.ID, seats, cancelled})
	}
	for _, replaced := range o.Replaced {
		add(replaced, nil, true)
	}
	switch {
	case o.Step == confirming, o.Step == issuing, o.Step == paid, o.Step.exchanging():
		add(booking{o.Trip, o.HoldID}, o.Seats, false)
	case o.Step == cancelling, o.Step == refunding, o.Step == refunded:
		add(booking{o.Trip, o.HoldID}, nil, true)
	}
	return lines
}
