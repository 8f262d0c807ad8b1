package sales

import (
	"context"
	"errors"
	"time"

	"imroute/node/durable"
)

// Till is the wallet that gets the price of each shipped order.
const Till = "wallet-shop"

// Status is empty until an order is placed. Each placed order ends as Shipped or Cancelled.
type Status string

// The stages of an order.
const (
	Open      Status = "open"
	Paid      Status = "paid"
	Shipped   Status = "shipped"
	Cancelled Status = "cancelled"
)

// ErrPlaced is the error for a second order with the same name.
var ErrPlaced = errors.New("this order has already been placed")

// Order is the state of the id "order-NAME".
type Order struct {
	Status   Status
	Item     string
	Price    int
	Payer    string // the id of a wallet
	Tracking string // the carrier's number for the parcel
}

// Terms describe a new order.
type Terms struct {
	Item         string
	Price        int
	SecondsToPay int
}

// Get returns the order.
func (o *Order) Get(*durable.Turn, durable.None) (Order, error) { return *o, nil }

// Place opens the order, and starts the time to pay.
func (o *Order) Place(t *durable.Turn, terms Terms) (Status, error) {
	switch {
	case o.Status != "":
		return "", ErrPlaced
	case terms.Price <= 0:
		return "", ErrAmount
	}
	o.Status, o.Item, o.Price = Open, terms.Item, terms.Price
	t.Schedule("expiry", t.Now().Add(time.Duration(terms.SecondsToPay)*time.Second), t.ID(), (*Order).Expire, durable.None{})
	return o.Status, nil
}

// Expire cancels the order if it has not been paid.
func (o *Order) Expire(*durable.Turn, durable.None) (Status, error) {
	if o.Status == Open {
		o.Status = Cancelled
	}
	return o.Status, nil
}

// Receive takes the payment of a wallet. It returns one that is late, or has the wrong amount.
func (o *Order) Receive(t *durable.Turn, amount int) (Status, error) {
	if o.Status != Open || amount != o.Price {
		t.Send(t.From(), (*Wallet).Credit, amount)
		return o.Status, nil
	}
	o.Status, o.Payer = Paid, t.From()
	t.Unschedule("expiry", t.ID())
	t.Send(t.ID(), (*Order).Ship, durable.None{})
	return o.Status, nil
}

// Ship books the parcel of a paid order. After an error or a crash it runs again, with the same key.
func (o *Order) Ship(t *durable.Turn, _ durable.None) (Status, error) {
	if o.Status != Paid {
		return o.Status, nil
	}
	book := t.Context().Value(carrierKey{}).(Carrier)
	tracking, err := book(t.Context(), t.Key(), Parcel{Order: t.ID(), Item: o.Item})
	switch {
	case errors.Is(err, ErrUndeliverable):
		o.Status = Cancelled
		t.Send(o.Payer, (*Wallet).Credit, o.Price)
	case err != nil:
		return "", err
	default:
		o.Status, o.Tracking = Shipped, tracking
		t.Send(Till, (*Wallet).Credit, o.Price)
	}
	return o.Status, nil
}

// Carrier is the outside service. It books one parcel for each key, and returns its tracking number.
type Carrier func(ctx context.Context, key string, p Parcel) (tracking string, err error)

// Parcel is what a Carrier is asked to deliver.
type Parcel struct{ Order, Item string }

// ErrUndeliverable is a Carrier's final refusal of a parcel.
var ErrUndeliverable = errors.New("the carrier does not deliver this item")

type carrierKey struct{}

// WithCarrier returns the context for durable.Declare or durable.Try with which orders use a carrier.
func WithCarrier(ctx context.Context, c Carrier) context.Context {
	return context.WithValue(ctx, carrierKey{}, c)
}
