package main

import (
	"context"
	"errors"

	"seatgrid"
)

var errDeclined = errors.New("the payment was declined")

// A provider moves money. Both calls must be idempotent: send the item's key with them.
type provider interface {
	// charge returns errDeclined if it has certainly taken no money.
	charge(ctx context.Context, i item) error
	refund(ctx context.Context, i item) error
}

// An item is something that an order pays for.
type item struct {
	key, order, trip, card string
	amount                 int
}

func fareOf(o order) item {
	return item{key: "fare/" + o.ID, order: o.ID, trip: o.Trip, card: o.Card, amount: price}
}

// feeOf is returned only if the exchange fails.
func feeOf(o order, e exchange) item {
	key := "fee/" + seatgrid.FormatID(e.HoldID)
	return item{key: key, order: o.ID, trip: e.Trip, card: o.Card, amount: exchangeFee}
}

// A fileLedger records payments in a directory. It takes the place of your payment provider.
type fileLedger string

const (
	// price and exchangeFee are in cents.
	price       = 1200
	exchangeFee = 300
	// declinedCard is the card that a fileLedger declines, like a provider's test card.
	declinedCard = "declined"
)

// A payment is a file of the ledger, in the form that `seatgrid-chaos service` expects.
type payment struct {
	Order  string `json:"order"`
	Trip   string `json:"trip"`
	Kind   string `json:"kind"`
	Amount int    `json:"amount"`
}

func (dir fileLedger) charge(_ context.Context, i item) error {
	if i.card == declinedCard {
		return errDeclined
	}
	return writeJSON(string(dir), "charge/"+i.key, payment{i.order, i.trip, "charge", i.amount})
}

func (dir fileLedger) refund(_ context.Context, i item) error {
	return writeJSON(string(dir), "refund/"+i.key, payment{i.order, i.trip, "refund", i.amount})
}
