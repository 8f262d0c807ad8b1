//go:build linux

package examplestest

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/local"
	"imroute/testdata/kit/wait"
)

// This file has the snippets of the Go guides that are part of no example, so that they compile and run.

func TestGuidesQuoteTheSnippets(t *testing.T) {
	squeeze := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	source := squeeze(readText(t, "snippets_test.go"))
	for _, quote := range []struct{ page, heading string }{
		{"go-programs.md", "Calls"},
		{"go-reference.md", "State as bytes"},
	} {
		_, section, _ := strings.Cut(readText(t, root+"/docs/build/"+quote.page), "# "+quote.heading+"\n")
		if block := codeBlock.FindStringSubmatch(section); block == nil || !strings.Contains(source, squeeze(block[2])) {
			t.Errorf("the code below %q in %s is not in snippets_test.go", quote.heading, quote.page)
		}
	}
}

func holdAndAsk(ctx context.Context, n node.Instance) error {
	answer := func(m node.Message) { m.Reply([]byte("open")) }
	if _, err := n.Hold(ctx, "lobby", node.Handler{Message: answer}); err != nil {
		return err
	}
	reply, err := n.Request(ctx, client.ToClient("lobby"), []byte("status?"))
	if err == nil && string(reply.Payload) != "open" {
		return fmt.Errorf("the reply is %q", reply.Payload)
	}
	return err
}

func TestHeldIDAnswers(t *testing.T) {
	if err := holdAndAsk(t.Context(), local.Start(t)); err != nil {
		t.Error(err)
	}
}

func openCounter(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	n, _ := strconv.Atoi(string(state)) // a new counter has no state
	return node.Handler{Message: func(m node.Message) {
		var timers []node.Outgoing
		if n++; m.ScheduleKey == "idle" {
			n = 0
		} else {
			idle := client.Schedule("idle", m.Now().Add(time.Hour))
			timers = append(timers, node.Outgoing{To: client.ToClient(h.ID().ID), Options: []client.SendOption{idle}})
		}
		count := []byte(strconv.Itoa(n))
		if err := h.Commit(m, count, count, timers...); err != nil {
			log.Print(err) // the caller has been told, and the counter opens again from the store
		}
	}}, err
}

func TestCounterResetsAfterAnIdleHour(t *testing.T) {
	n := local.Start(t)
	var timers atomic.Int32
	open := func(ctx context.Context, h *node.Held) (node.Handler, error) {
		counter, err := openCounter(ctx, h)
		return node.Handler{Message: func(m node.Message) {
			if counter.Message(m); m.ScheduleKey != "" {
				timers.Add(1)
			}
		}}, err
	}
	if err := n.Declare(t.Context(), node.Kind{Pattern: "counter-*", Open: open}); err != nil {
		t.Fatal(err)
	}
	count := func(want string) {
		t.Helper()
		if reply, err := n.Request(t.Context(), client.ToClient("counter-1"), nil); err != nil || string(reply.Payload) != want {
			t.Fatalf("the count is %q, want %s: %v", reply.Payload, want, err)
		}
	}
	for _, want := range []string{"1", "2", "3"} { // each call postpones the timer
		count(want)
		local.Advance(t, n, 40*time.Minute)
	}
	local.Advance(t, n, 40*time.Minute)
	wait.For(t, "the timer", func() error {
		if got := timers.Load(); got != 1 {
			return fmt.Errorf("it has come %d times", got)
		}
		return nil
	})
	count("1")
}
