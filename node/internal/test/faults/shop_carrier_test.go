package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"imroute/docs/examples/shop/sales"
	"imroute/node/internal/base/clock"
)

// The items with which the carrier has trouble.
const (
	itemRefused = "piano"
	itemRetried = "vase" // its first answer is an error, although the parcel is booked
)

// shopCarrier is the outside service of the example shop. It records the keys that it has seen.
type shopCarrier struct {
	mu   sync.Mutex
	keys map[string][]string // by the id of the order, one for each request
}

func (c *shopCarrier) book(ctx context.Context, key string, p sales.Parcel) (string, error) {
	c.mu.Lock()
	c.keys[p.Order] = append(c.keys[p.Order], key)
	isFirst := len(c.keys[p.Order]) == 1
	c.mu.Unlock()
	switch {
	case !clock.Sleep(ctx, 200*time.Millisecond): // faults should meet booked parcels whose turns are not stored yet
		return "", ctx.Err()
	case p.Item == itemRefused:
		return "", sales.ErrUndeliverable
	case p.Item == itemRetried && isFirst:
		return "", errors.New("please try again")
	}
	return key, nil
}

func (c *shopCarrier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	parcel := sales.Parcel{Order: r.FormValue("order"), Item: r.FormValue("item")}
	if parcel.Order == "" { // the sender has died within its request
		http.Error(w, "the form is incomplete", http.StatusBadRequest)
		return
	}
	switch tracking, err := c.book(r.Context(), r.Header.Get("Idempotency-Key"), parcel); {
	case errors.Is(err, sales.ErrUndeliverable):
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		fmt.Fprint(w, tracking)
	}
}

// compare returns what is wrong with the bookings of an order that has ended, or nil.
func (c *shopCarrier) compare(id string, o sales.Order) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := slices.Compact(slices.Clone(c.keys[id]))
	var right bool
	switch {
	case o.Payer == "":
		right = o.Status == sales.Cancelled && len(keys) == 0
	case o.Item == itemRefused:
		right = o.Status == sales.Cancelled && len(keys) == 1
	default:
		right = o.Status == sales.Shipped && slices.Equal(keys, []string{o.Tracking})
	}
	if !right {
		return fmt.Errorf("%s is %+v, and the carrier has seen the keys %q", id, o, keys)
	}
	for other, seen := range c.keys {
		if other != id && len(keys) > 0 && slices.Contains(seen, keys[0]) {
			return fmt.Errorf("%s and %s have the same key", id, other)
		}
	}
	return nil
}
