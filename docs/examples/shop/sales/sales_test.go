package sales

import (
	"context"
	"errors"
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/local"
)

func TestTransferNeedsFunds(t *testing.T) {
	w := Wallet{Balance: 5}
	if _, _, err := durable.Try(t.Context(), "wallet-ann", &w, (*Wallet).Transfer, Payment{"bob", 6}); !errors.Is(err, ErrFunds) {
		t.Errorf("a transfer of too much: %v", err)
	}
	left, sent, err := durable.Try(t.Context(), "wallet-ann", &w, (*Wallet).Transfer, Payment{"bob", 2})
	if err != nil || left != 3 {
		t.Fatalf("%d is left: %v", left, err)
	}
	wantCredit(t, sent, "wallet-bob", "2")
}

func TestUnpaidOrderIsCancelled(t *testing.T) {
	var o Order
	_, sent, err := durable.Try(t.Context(), "order-1", &o, (*Order).Place, Terms{Item: "tea", Price: 3, SecondsToPay: 60})
	if err != nil || len(sent) != 1 || sent[0].Method != "Expire" || sent[0].Due.IsZero() {
		t.Fatalf("a new order has sent %+v: %v", sent, err)
	}
	if status, _, err := durable.Try(t.Context(), "order-1", &o, (*Order).Expire, durable.None{}); status != Cancelled {
		t.Errorf("after its time, the order is %q: %v", status, err)
	}
}

func TestTimerCancelsAnOrder(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := local.Start(t)
	if err := Declare(ctx, n, nil); err != nil {
		t.Fatal(err)
	}
	var order Order
	_, err := durable.Call(ctx, n, "order-1", (*Order).Place, Terms{Item: "tea", Price: 3, SecondsToPay: 3000})
	local.Advance(t, n, time.Hour)
	for order.Status != Cancelled && err == nil { // the timer's job is on its way
		order, err = durable.Call(ctx, n, "order-1", (*Order).Get, durable.None{})
	}
	if err != nil {
		t.Errorf("the order is %q: %v", order.Status, err)
	}
}

func TestUndeliverableOrderIsRefunded(t *testing.T) {
	ctx := WithCarrier(t.Context(), func(context.Context, string, Parcel) (string, error) { return "", ErrUndeliverable })
	o := Order{Status: Paid, Item: "piano", Price: 900, Payer: "wallet-ann"}
	status, sent, err := durable.Try(ctx, "order-1", &o, (*Order).Ship, durable.None{})
	if status != Cancelled {
		t.Fatalf("the order is %q: %v", status, err)
	}
	wantCredit(t, sent, "wallet-ann", "900")
}

func wantCredit(t *testing.T, sent []durable.Sent, wallet, amount string) {
	t.Helper()
	if len(sent) != 1 || sent[0].To != client.ToClient(wallet) || sent[0].Method != "Credit" || string(sent[0].Payload) != amount {
		t.Errorf("the turn has sent %+v, want %s for %s", sent, amount, wallet)
	}
}
