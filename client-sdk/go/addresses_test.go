package seatgrid

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
)

func TestAnAddressThatHasNotAnsweredIsTriedLast(t *testing.T) {
	addresses := []string{"refuses", "drops", "answers"}
	via := network{
		resolve: func(context.Context, string) ([]string, error) { return addresses, nil },
		connect: func(ctx context.Context, address string) (net.Conn, error) {
			switch address {
			case "refuses":
				return nil, errors.New("connection refused")
			case "drops":
				<-ctx.Done()
				return nil, ctx.Err()
			}
			conn, _ := net.Pipe()
			return conn, nil
		},
	}
	var order addressOrder
	if result := order.dial(t.Context(), via, "name"); result.address != "answers" || result.err != nil {
		t.Fatalf("got %+v", result)
	}
	if got := order.sorted(addresses); !slices.Equal(got, []string{"answers", "refuses", "drops"}) {
		t.Errorf("the next order is %v", got)
	}

	addresses = []string{"refuses"}
	if result := order.dial(t.Context(), via, "name"); result.err == nil || len(order.failed) != 1 {
		t.Errorf("got %+v, and the failures %v", result, order.failed)
	}
}
