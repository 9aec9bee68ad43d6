package main

import (
	"context"
	"errors"
	"log"
	"time"

	"seatgrid"
)

const retryPause = 200 * time.Millisecond

var errOrderIDReused = errors.New("this id belongs to another purchase")

// A service stores each step of an order before it takes it, and repeats the step until it has a
// definite result. A timeout or a crash therefore only delays an order.
type service struct {
	cluster  *seatgrid.Client
	orders   *store
	payments provider
	bug      bug
}

// create stores a new order. Repeating it has no effect.
func (s *service) create(id, trip, buyer, card string) error {
	defer s.orders.lock(id)()
	if o, exists := s.orders.get(id); exists {
		if o.firstTrip() != trip || o.Buyer != buyer {
			return errOrderIDReused
		}
		return nil
	}
	return s.save(order{
		ID: id, Trip: trip, Buyer: buyer, Card: card, HoldID: seatgrid.NewID(), Step: holding,
	})
}

// reopen gives an order that has a booking another step, and reports whether it has one.
func (s *service) reopen(id string, next step) (bool, error) {
	defer s.orders.lock(id)()
	o, _ := s.orders.get(id)
	if o.Step != paid && o.Step != issuing {
		return false, nil
	}
	o.Step = next
	return true, s.save(o)
}

// resume continues the orders that an earlier process left unfinished.
func (s *service) resume(ctx context.Context) {
	for _, o := range s.orders.all() {
		if !o.Step.finished() {
			go s.finish(ctx, o.ID)
		}
	}
}

// finish takes the steps of an order until it is finished or ctx ends.
func (s *service) finish(ctx context.Context, id string) {
	for ctx.Err() == nil {
		finished, err := s.advance(ctx, id)
		if finished {
			return
		}
		if err != nil {
			log.Printf("order %q: %v; retrying", id, err)
			time.Sleep(retryPause)
		}
	}
}

func (s *service) advance(ctx context.Context, id string) (finished bool, err error) {
	defer s.orders.lock(id)()
	o, exists := s.orders.get(id)
	if !exists || o.Step.finished() {
		return true, nil
	}
	if o.Step, err = s.take(ctx, &o); err != nil {
		return false, err
	}
	return false, s.save(o)
}

func (s *service) save(o order) error {
	if s.bug == lateWrite && !o.Step.finished() {
		s.orders.remember(o)
		return nil
	}
	return s.orders.put(o)
}
