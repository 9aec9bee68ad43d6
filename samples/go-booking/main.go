//go:debug httpmuxgo121=0

// Command go-booking is a small booking service that stays correct under faults.
package main

import (
	"context"
	"flag"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"seatgrid"
)

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	listen := flag.String("listen", "127.0.0.1:8080", "HTTP address")
	data := flag.String("data", "booking-data", "directory for orders and payments")
	endpoints := flag.String("endpoints", "http://127.0.0.1:7001", "nodes, separated by commas")
	timeout := flag.Duration("timeout", 5*time.Second, "time for one call to the cluster")
	flag.Parse()
	planted, err := parseBug(os.Getenv("BOOKING_BUG"))
	if err != nil {
		return err
	}
	orders, err := openStore(filepath.Join(*data, "orders"))
	if err != nil {
		return err
	}
	options := seatgrid.Options{Timeout: *timeout}
	cluster, err := seatgrid.Connect(ctx, strings.Split(*endpoints, ","), options)
	if err != nil {
		return err
	}
	defer cluster.Close()

	payments := fileLedger(filepath.Join(*data, "payments"))
	s := &service{cluster: cluster, orders: orders, payments: payments, bug: planted}
	s.resume(ctx)
	go s.followFeed(ctx)
	server := http.Server{Addr: *listen, Handler: s.routes(ctx), ReadTimeout: 10 * time.Second}
	return server.ListenAndServe()
}
