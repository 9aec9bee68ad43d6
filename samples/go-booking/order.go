package main

// A step is what an order does next. Each step can be repeated safely.
//
//	holding → pinning → charging → confirming → issuing → paid → cancelling → refunding → refunded
//
// An order that gets no seat ends as unpaid, as does a declined one after releasing. An order that
// loses its seat after the charge continues with refunding.
type step string

const (
	holding    step = "holding"
	pinning    step = "pinning"
	charging   step = "charging"
	confirming step = "confirming"
	issuing    step = "issuing"
	releasing  step = "releasing"
	cancelling step = "cancelling"
	refunding  step = "refunding"

	paid     step = "paid"
	unpaid   step = "unpaid"
	refunded step = "refunded"
)

func (s step) finished() bool { return s == paid || s == unpaid || s == refunded }

// An order is the purchase of one seat.
type order struct {
	// ID is chosen by the caller, so that a repeated request finds the same order.
	ID    string
	Trip  string
	Buyer string
	// Card is the payment provider's token for the buyer's card.
	Card string
	// HoldID is stored before the first call, and every retry sends it again.
	HoldID []byte
	// Seats is empty while the booking is displaced.
	Seats []string
	Step  step
}
