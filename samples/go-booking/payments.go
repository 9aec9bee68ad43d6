package main

import (
	"context"
	"errors"
)

var errDeclined = errors.New("the payment was declined")

// A provider moves money. Both calls must be idempotent: send the order's id as their key.
type provider interface {
	// charge returns errDeclined if it has certainly taken no money.
	charge(ctx context.Context, o order) error
	refund(ctx context.Context, o order) error
}

// A fileLedger records payments in a directory. It takes the place of your payment provider.
type fileLedger string

func (dir fileLedger) charge(_ context.Context, o order) error {
	return writeJSON(string(dir), "charge/"+o.ID, map[string]string{"charged": o.ID})
}

func (dir fileLedger) refund(_ context.Context, o order) error {
	return writeJSON(string(dir), "refund/"+o.ID, map[string]string{"refunded": o.ID})
}
