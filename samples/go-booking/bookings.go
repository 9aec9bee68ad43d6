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
// and those that have been cancelled since.
func (s *service) writeBookings(w io.Writer, trip string) error {
	encoder := json.NewEncoder(w)
	for _, o := range s.orders.all() {
		if o.Trip != trip {
			continue
		}
		line := bookingLine{
			Trip: o.Trip, ID: seatgrid.FormatID(o.HoldID), Buyer: o.Buyer, Reference: o.ID,
		}
		switch o.Step {
		case confirming, issuing, paid:
			line.Seats = o.Seats
		case cancelling, refunding, refunded:
			line.Cancelled = true
		default:
			continue
		}
		if err := encoder.Encode(line); err != nil {
			return err
		}
	}
	return nil
}
