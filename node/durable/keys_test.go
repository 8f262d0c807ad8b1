package durable_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/local"
)

func wantBalance(t *testing.T, n node.Instance, id string, want int) {
	t.Helper()
	if err := durable.Send(t.Context(), n, id, (*wallet).Ring, "after all earlier jobs"); err != nil {
		t.Fatal(err)
	}
	if w := awaitWallet(t, n, id, func(w wallet) bool { return len(w.Alarms) > 0 }); w.Balance != want {
		t.Errorf("%s has %d, want %d", id, w.Balance, want)
	}
}

func TestJobWithTheKeyOfACall(t *testing.T) {
	t.Parallel()
	n, ctx, key := startWallets(t), t.Context(), client.KeepOnce("top-up")
	mustCall(t, n, "wallet-ann", (*wallet).Credit, 5, key)
	local.Advance(t, n, 23*time.Hour)
	for _, from := range []node.Instance{n, local.Join(t, n)} {
		if err := durable.Send(ctx, from, "wallet-ann", (*wallet).Credit, 5, key); err != nil {
			t.Errorf("the same content: %v", err)
		}
		if err := durable.Send(ctx, from, "wallet-ann", (*wallet).Credit, 6, key); !errors.Is(err, client.ErrBadRequest) {
			t.Errorf("other content: %v", err)
		}
	}
	if err := durable.Send(ctx, n, "wallet-bob", (*wallet).Credit, 6, key); err != nil {
		t.Errorf("another recipient: %v", err)
	}
	wantBalance(t, n, "wallet-ann", 5)
	wantBalance(t, n, "wallet-bob", 6)

	tooMuch, key := payment{"wallet-bob", 9}, client.KeepOnce("gift")
	if _, err := durable.Call(ctx, n, "wallet-ann", (*wallet).Transfer, tooMuch, key); !errors.Is(err, errFunds) {
		t.Fatal(err)
	}
	if err := durable.Send(ctx, n, "wallet-ann", (*wallet).Transfer, tooMuch, key); !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("after a declined call: %v", err)
	}
}

func TestCallWithTheKeyOfAJob(t *testing.T) {
	t.Parallel()
	n, key := startWallets(t), client.KeepOnce("top-up")
	if err := durable.Send(t.Context(), n, "wallet-ann", (*wallet).Credit, 5, key); err != nil {
		t.Fatal(err)
	}
	_, err := durable.Call(t.Context(), n, "wallet-ann", (*wallet).Credit, 5, key)
	if !errors.Is(err, client.ErrBadRequest) || !strings.Contains(err.Error(), "a job") {
		t.Errorf("got %v", err)
	}
	wantBalance(t, n, "wallet-ann", 5)
}

// hooked runs a function of the test in its turns.
type hooked struct{ Turns int }

type (
	hook    func(*durable.Turn) error
	hookKey struct{}
)

func (h *hooked) Run(t *durable.Turn, _ durable.None) (int, error) {
	h.Turns++
	return h.Turns, t.Context().Value(hookKey{}).(hook)(t)
}

func (h *hooked) Get(*durable.Turn, durable.None) (int, error) { return h.Turns, nil }

func declareHooked(t *testing.T, n node.Instance, f hook, changes ...func(*node.Kind)) {
	t.Helper()
	if err := durable.Declare[hooked](context.WithValue(t.Context(), hookKey{}, f), n, "hooked-*", changes...); err != nil {
		t.Fatal(err)
	}
}

func TestJobThatOvertakesACallTakesItsKey(t *testing.T) {
	t.Parallel()
	n, key := local.Start(t), client.KeepOnce("charge")
	outsideKeys, sent := make(chan string, 2), make(chan struct{})
	declareHooked(t, n, func(turn *durable.Turn) error {
		outsideKeys <- turn.Key()
		<-sent
		return nil
	})
	called := make(chan error)
	go func() {
		_, err := durable.Call(t.Context(), n, "hooked-1", (*hooked).Run, durable.None{}, key)
		called <- err
	}()
	ofCall := <-outsideKeys
	if err := durable.Send(t.Context(), n, "hooked-1", (*hooked).Run, durable.None{}, key); err != nil {
		t.Error(err)
	}
	close(sent)
	if err := <-called; !errors.Is(err, client.ErrBadRequest) {
		t.Errorf("the call: %v", err)
	}
	if ofJob := <-outsideKeys; ofJob != ofCall {
		t.Errorf("an outside service has got the keys %s and %s", ofCall, ofJob)
	}
	if turns, err := durable.Call(t.Context(), n, "hooked-1", (*hooked).Get, durable.None{}); turns != 1 {
		t.Errorf("%d turns are stored: %v", turns, err)
	}
}
