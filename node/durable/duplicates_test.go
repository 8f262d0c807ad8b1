package durable_test

import (
	"bytes"
	"context"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/local"
	"imroute/testdata/kit/tier"
)

// A client sends a frame again in its next session if it has had no result, although it may have had the answer.
func TestLateDuplicateOfADeclinedCallIsDeclined(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	n := c.Named("n1")
	c.Must(durable.Declare[wallet](t.Context(), n, "wallet-*"))
	transfer := func(session uint64) *wire.Frame {
		raw := c.RawLogin(n, "ann", 1, session)
		raw.Want(wire.TypeWelcome)
		payload := []byte(`{"Transfer": {"To": "wallet-bob", "Amount": 3}}`)
		raw.Write(&wire.Frame{Type: wire.TypeSend, To: "wallet-ann", ID: 1, Ack: wire.AckOwner, Request: 1, Payload: payload})
		return raw.Want(wire.TypeDeliver)
	}
	first := transfer(1)
	if _, err := durable.Call(t.Context(), n, "wallet-ann", (*wallet).Panic, "wallet-bob"); err == nil {
		t.Fatal("the id keeps its holder, which would drop the duplicate")
	}
	mustCall(t, n, "wallet-ann", (*wallet).Credit, 10)
	if late := transfer(2); first.Fault == 0 || late.Fault != first.Fault {
		t.Errorf("the call got %q, and its duplicate %q", first.Payload, late.Payload)
	}
	wantBalance(t, n, "wallet-ann", 10)
}

// recorder notes the payloads of an instance's requests.
type recorder struct {
	node.Instance

	payloads [][]byte
}

func (r *recorder) Request(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Reply, error) {
	r.payloads = append(r.payloads, payload)
	return r.Instance.Request(ctx, to, payload, opts...)
}

// Nothing is stored of a first attempt that changes nothing, so the cluster must not repeat one.
func TestOnlyCallRepeatsItsFirstAttempt(t *testing.T) {
	tier.CI(t, "waits for a lease to end")
	t.Parallel()
	c := local.StartCluster(t)
	caller := &recorder{Instance: c.Nodes[0]}
	for _, n := range c.Nodes[1:] {
		if err := durable.Declare[wallet](t.Context(), n, "wallet-*"); err != nil {
			t.Fatal(err)
		}
		mustCall(t, caller, "wallet-ann", (*wallet).Credit, 1)
	}
	c.CutOff(c.Nodes[1])
	balance := mustCall(t, caller, "wallet-ann", (*wallet).Credit, 1, client.WithTimeout(wire.MaxTimeout))
	if last := caller.payloads[len(caller.payloads)-1]; balance != 3 || !bytes.Contains(last, []byte("@first")) {
		t.Errorf("the next holder has answered %s with %d", last, balance)
	}
}
