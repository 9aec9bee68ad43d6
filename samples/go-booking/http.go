package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"time"
)

// responseTimeout is how long a request waits for its order. The order continues afterwards.
const responseTimeout = 10 * time.Second

// A view is an order as callers see it, and as `seatgrid-chaos service` expects it.
type view struct {
	ID    string   `json:"id"`
	Trip  string   `json:"trip"`
	State step     `json:"state"`
	Seats []string `json:"seats"`
}

func viewOf(o order) view {
	v := view{ID: o.ID, Trip: o.Trip, State: o.Step, Seats: []string{}}
	if o.Step == paid {
		v.Seats = append(v.Seats, o.Seats...)
	} else if !o.Step.finished() {
		v.State = "pending"
	}
	return v
}

// routes runs orders under ctx, so that a caller that hangs up does not stop one halfway.
func (s *service) routes(ctx context.Context) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, trip, buyer := r.PathValue("id"), r.FormValue("trip"), r.FormValue("buyer")
		card := r.FormValue("card")
		if trip == "" || buyer == "" {
			http.Error(w, "trip and buyer are required", http.StatusBadRequest)
		} else if err := s.create(id, trip, buyer, card); errors.Is(err, errOrderIDReused) {
			http.Error(w, err.Error(), http.StatusConflict)
		} else {
			s.respond(ctx, w, id, err)
		}
	})
	mux.HandleFunc("POST /orders/{id}/refund", func(w http.ResponseWriter, r *http.Request) {
		id := r.PathValue("id")
		reopened, err := s.reopen(id, cancelling)
		if o, exists := s.orders.get(id); !exists {
			http.NotFound(w, r)
		} else if reopened || o.Step == cancelling || o.Step == refunding || o.Step == refunded {
			s.respond(ctx, w, id, err)
		} else {
			http.Error(w, errNotPaid.Error(), http.StatusConflict)
		}
	})
	mux.HandleFunc("PUT /orders/{id}/exchanges/{exchange}", func(w http.ResponseWriter, r *http.Request) {
		id, trip := r.PathValue("id"), r.FormValue("trip")
		if trip == "" {
			http.Error(w, "trip is required", http.StatusBadRequest)
		} else if err := s.beginExchange(id, r.PathValue("exchange"), trip); errors.Is(err, errNoOrder) {
			http.NotFound(w, r)
		} else if errors.Is(err, errNotPaid) || errors.Is(err, errExchangeIDReused) {
			http.Error(w, err.Error(), http.StatusConflict)
		} else {
			s.respond(ctx, w, id, err)
		}
	})
	mux.HandleFunc("GET /orders", func(w http.ResponseWriter, _ *http.Request) {
		views := []view{}
		for _, o := range s.orders.all() {
			views = append(views, viewOf(o))
		}
		send(w, http.StatusOK, views)
	})
	mux.HandleFunc("GET /bookings", func(w http.ResponseWriter, r *http.Request) {
		if err := s.writeBookings(w, r.FormValue("trip")); err != nil {
			log.Printf("response: %v", err)
		}
	})
	return mux
}

// respond runs an order, unless storing it has failed, and sends its state.
func (s *service) respond(ctx context.Context, w http.ResponseWriter, id string, storeErr error) {
	if storeErr != nil {
		log.Printf("order %q: %v", id, storeErr)
		http.Error(w, "the order could not be stored", http.StatusInternalServerError)
		return
	}
	done, status := make(chan struct{}), http.StatusOK
	go func() {
		s.finish(ctx, id)
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(responseTimeout):
		status = http.StatusAccepted
	}
	o, _ := s.orders.get(id)
	send(w, status, viewOf(o))
}

func send(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		log.Printf("response: %v", err)
	}
}
