package ops

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/textfile"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

type order struct {
	Country string
	Shipped bool
}

// bankKey has an *atomic.Bool, which says whether the bank is up.
type bankKey struct{}

func (o *order) Place(t *durable.Turn, country string) (durable.None, error) {
	o.Country = country
	t.Send(t.ID(), (*order).Ship, "express")
	t.Schedule("survey", t.Now().Add(time.Hour), t.ID(), (*order).Get, durable.None{})
	return durable.None{}, nil
}

func (o *order) Ship(*durable.Turn, string) (durable.None, error) {
	if o.Country != "NL" {
		return durable.None{}, client.RetryAfter(time.Hour, fmt.Errorf("no carrier ships to %s", o.Country))
	}
	o.Shipped = true
	return durable.None{}, nil
}

func (o *order) Charge(t *durable.Turn, _ int) (durable.None, error) {
	if !t.Context().Value(bankKey{}).(*atomic.Bool).Load() {
		return durable.None{}, client.Permanent(errors.New("the bank is down"))
	}
	o.Country = "DE"
	return durable.None{}, nil
}

func (o *order) Get(*durable.Turn, durable.None) (order, error) { return *o, nil }

// operator runs imctl against a real node.
type operator struct {
	*clitest.World

	t    *testing.T
	addr string
}

func startShop(t *testing.T, bankIsUp *atomic.Bool) (*node.Node, *operator) {
	loopback := node.Bind{Bind: "127.0.0.1:0"}
	n, err := node.Start(t.Context(), node.Config{
		Name: "shop", Data: t.TempDir(), MinFreeDisk: 1, Bootstrap: true, Dev: true, Mesh: loopback, Admin: loopback,
		Timings: node.Timings{Heartbeat: 10 * time.Millisecond, Election: 10 * time.Millisecond, Renew: 50 * time.Millisecond},
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	if err := durable.Declare[order](context.WithValue(t.Context(), bankKey{}, bankIsUp), n, "order-*"); err != nil {
		t.Fatal(err)
	}
	return n, &operator{newWorld(t), t, n.Addrs().Admin}
}

// try returns the groups of a pattern in both outputs, which have single spaces for all white space.
func (o *operator) try(code int, pattern string, args ...string) ([]string, error) {
	got, out, errs := o.Run(append(args, "--addr", o.addr)...)
	text := strings.Join(strings.Fields(out+" "+errs), " ")
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if got != code || found == nil {
		return nil, fmt.Errorf("imctl %s: exit code %d and %.600q, want %d and %q", strings.Join(args, " "), got, text, code, pattern)
	}
	return found, nil
}

func (o *operator) runs(code int, pattern string, args ...string) []string {
	o.t.Helper()
	found, err := o.try(code, pattern, args...)
	if err != nil {
		o.t.Fatal(err)
	}
	return found
}

func (o *operator) awaits(pattern string, args ...string) {
	o.t.Helper()
	wait.For(o.t, pattern, func() error {
		_, err := o.try(kit.ExitOK, pattern, args...)
		return err
	})
}

// TestStuckOrder finds why an order is stuck, repairs its state, and retries 300 failed jobs in one step.
func TestStuckOrder(t *testing.T) {
	tier.CI(t, "starts a node")
	var bankIsUp atomic.Bool
	n, imctl := startShop(t, &bankIsUp)
	errs := make([]error, 301)
	var sends sync.WaitGroup
	for i := range 300 {
		sends.Go(func() { errs[i] = durable.Send(t.Context(), n, fmt.Sprint("order-", 1000+i), (*order).Charge, 5) })
	}
	sends.Wait()
	_, errs[300] = durable.Call(t.Context(), n, "order-17", (*order).Place, "Holland")
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}

	imctl.awaits(`WAITING OLDEST FAILING SET ASIDE SCHEDULES order-\* private on demand 1 \d+ 1 \d+ 1 \w+ 1 300 1$`, "kind", "list")
	at := imctl.runs(kit.ExitOK, `PAYLOAD order-17 (\d+) retrying node:all \w+ 1 \S+ \S+ no carrier ships to Holland \{"Ship":"express"\} .* --as-of \d+-\d+$`,
		"job", "list", "--kind", "order-*", "--state", "failing")[1]
	imctl.runs(kit.ExitOK, `error: no carrier ships to Holland payload: \{"Ship":"express"\}`, "job", "show", "order-17", at)
	imctl.runs(kit.ExitOK, `order-17 survey - node:all `, "schedule", "list", "order-17")
	imctl.runs(kit.ExitOK, `^ID BYTES order-17 \d+$`, "state", "list", "order-*")
	state := imctl.runs(kit.ExitOK, `^(\{.*"Holland".*\}) version (\d+),`, "state", "get", "order-17")

	imctl.runs(kit.ExitError, "the value is empty", "state", "set", "order-17", "-")
	imctl.runs(kit.ExitError, "the new one is not", "state", "set", "order-17", `{Country: "NL"}`)
	imctl.runs(kit.ExitNotFound, "has no state .* --if-version 0", "state", "set", "order-l7", "{}")
	imctl.runs(kit.ExitNotFound, "has no job at", "job", "discard", "order-18", "--at", at)
	imctl.runs(kit.ExitNotFound, "has no schedule", "schedule", "discard", "order-17", "--key", "survy")
	imctl.runs(kit.ExitError, "needs a confirmation", "job", "discard", "order-*", "--state", "all")
	imctl.runs(kit.ExitError, "needs a confirmation", "schedule", "discard", "order-17")
	imctl.runs(kit.ExitError, "needs a confirmation", "state", "delete", "order-17")
	imctl.In = textfile.Mark + strings.Replace(state[1], "Holland", "NL", 1)
	imctl.runs(kit.ExitOK, "the state of order-17 has", "state", "set", "order-17", "-", "--if-version", state[2])
	imctl.runs(kit.ExitError, "the state has changed", "state", "set", "order-17", "-", "--if-version", state[2])
	imctl.runs(kit.ExitOK, "^1 job retried$", "job", "retry", "order-17")
	imctl.awaits(`"Shipped":true`, "state", "get", "order-17")

	imctl.runs(kit.ExitOK, `order-1000 \d+ set_aside .* the bank is down \{"Charge":5\} more follow with --cursor`, "job", "list", "--limit", "1")
	imctl.runs(kit.ExitError, "state at", "job", "discard", "order-*")
	bankIsUp.Store(true)
	imctl.runs(kit.ExitOK, "^300 jobs retried$", "job", "retry", "--kind", "order-*")
	imctl.awaits(`on demand 1 \d+ 301 \d+ 0 - 0 0 1$`, "kind", "list")
	imctl.runs(kit.ExitOK, "^no jobs match$", "job", "list")

	imctl.runs(kit.ExitOK, "its state, 0 jobs, 1 schedule$", "state", "delete", "order-17", "--yes")
	imctl.runs(kit.ExitNotFound, "has no state", "state", "get", "order-17")
}
