package main

// A step is what an order does next. Each step can be repeated safely.
//
//	holding → pinning → charging → confirming → issuing → paid → cancelling → refunding → refunded
//
// An order that gets no seat ends as unpaid, as does a declined one after releasing. An order that
// loses its seat after the charge continues with refunding.
//
// An exchange leaves paid, and returns to issuing whether or not it succeeds:
//
//	paid → holdingExchange → chargingFee → confirmingExchange → issuing
//
// A declined fee continues with releasingExchange, and a refused confirm with refundingFee.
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

	holdingExchange    step = "holding-exchange"
	chargingFee        step = "charging-fee"
	confirmingExchange step = "confirming-exchange"
	releasingExchange  step = "releasing-exchange"
	refundingFee       step = "refunding-fee"

	paid     step = "paid"
	unpaid   step = "unpaid"
	refunded step = "refunded"
)

func (s step) finished() bool { return s == paid || s == unpaid || s == refunded }

func (s step) exchanging() bool {
	return s == holdingExchange || s == chargingFee || s == confirmingExchange ||
		s == releasingExchange || s == refundingFee
}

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
	// Exchanges has every exchange that was requested, the newest last.
	Exchanges []exchange
	// Replaced has the bookings that the order had before Trip and HoldID.
	Replaced []booking
	// Cancelled is set if the feed reports a cancel during an exchange, which is finished first.
	Cancelled bool
}

// firstTrip is the trip for which the order was bought.
func (o order) firstTrip() string {
	if len(o.Replaced) > 0 {
		return o.Replaced[0].Trip
	}
	return o.Trip
}

// An exchange is a request to move an order to another trip.
type exchange struct {
	// ID is chosen by the caller, like that of an order.
	ID string
	// The HoldID is the id of the bundle, and then of the new booking.
	booking
}

type booking struct {
	Trip   string
	HoldID []byte
}
