package persist

import (
	"context"
	"errors"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// fail takes the store away until every node knows. With forget, no writer has the MQTT state in memory.
func (w *world) fail(forget bool) {
	w.nodes[1].Start()
	w.down.Store(true)
	w.forgot.Store(forget)
	time.Sleep(outageAfter + maintenanceTick)
}

func (w *world) repair() {
	w.forgot.Store(false)
	w.down.Store(false)
}

// leaveSession stores a session with a subscription and without a connection.
func (w *world) leaveSession(id string) {
	w.subscriber(id, "kept").Close(false, Never)
	time.Sleep(time.Second)
}

func (w *world) hasSession(id string) bool {
	h, err := w.nodes[0].Head(w.t.Context(), wire.ClientID{ID: id})
	w.want("Head", err, nil)
	return h.Number != 0
}

func TestCleanStartDuringAnOutage(t *testing.T) {
	for _, forget := range []bool{false, true} {
		inWorld(t, func(w *world) {
			for _, id := range []string{"clean", "back here", "back elsewhere", "away"} {
				w.leaveSession(id)
			}
			w.fail(forget)
			began := time.Now()
			for _, id := range []string{"new", "clean", "back here", "back elsewhere"} {
				w.want("a stored session", w.connect(1, id, Options{CleanStart: true}).Session != nil, false)
			}
			w.want("the logins have waited", time.Since(began) > time.Second, false)
			w.want("put off", len(w.nodes[1].outage.waiting()), map[bool]int{false: 3, true: 4}[forget])
			for _, o := range []Options{{Expiry: Never}, {CleanStart: true, Will: &Will{Message: text("gone", 1, "")}}} {
				_, err := w.nodes[0].Open(w.t.Context(), wire.ClientID{ID: "stores"}, wire.Epoch(w.epoch.Add(1)), o, nil)
				w.want("a client that stores something is refused", err != nil, true)
			}

			w.repair()
			w.connect(0, "back elsewhere", Options{CleanStart: true, Expiry: Never})
			w.want("resumed after a clean start", w.connect(1, "back here", Options{Expiry: Never}).Present(), false)
			time.Sleep(time.Second)
			kept := map[string]bool{"new": false, "clean": false, "back here": true, "back elsewhere": true, "away": true}
			for id, want := range kept {
				w.want("the session of "+id, w.hasSession(id), want)
			}
			w.want("still put off", w.nodes[1].outage.waiting(), "[]")
		})
	}
}

func TestLoginThatMeetsAnOutage(t *testing.T) {
	inWorld(t, func(w *world) {
		w.leaveSession("clean")
		w.nodes[1].Start()
		w.down.Store(true)
		w.forgot.Store(true)
		began := time.Now()
		w.connect(1, "clean", Options{CleanStart: true})
		w.want("waited longer than it takes to notice", time.Since(began) > outageAfter+maintenanceTick, false)
		w.repair()
		time.Sleep(time.Second)
		w.want("the former session", w.hasSession("clean"), false)
	})
}

// Only a message that certainly concerns no stored subscription may be acknowledged.
func TestPublishDuringAnOutage(t *testing.T) {
	for forget, want := range map[bool]string{false: "[live]", true: "[unavailable]"} {
		inWorld(t, func(w *world) {
			w.leaveSession("away")
			w.fail(forget)
			w.want("without a stored subscription", w.publishAll(&Publisher{}, text("other", 1, "x")), want)
			w.want("with one", w.publishAll(&Publisher{}, text("kept", 1, "x")), "[unavailable]")
		})
	}
}

func TestRetainedMessagesAfterAnOutage(t *testing.T) {
	inWorld(t, func(w *world) {
		m := text("state", 1, "on")
		m.Retain = true
		w.want("retain", w.publishAll(&Publisher{}, m), "[stored]")
		w.fail(true)
		read := func() (Page, error) { return w.nodes[1].Retained(w.t.Context(), wire.ClientID{ID: "a"}, "#", "") }
		_, err := read()
		w.want("put off", errors.Is(err, ErrOutage), true)
		ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
		defer cancel()
		time.AfterFunc(time.Minute, w.repair)
		w.nodes[1].AwaitStore(ctx.Done())
		page, err := read()
		w.want("afterwards", []any{len(page.Messages), err, ctx.Err()}, "[1 <nil> <nil>]")
	})
}
