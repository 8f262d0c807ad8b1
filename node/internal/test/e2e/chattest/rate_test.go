package chattest

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// The author first falls silent, so that a heartbeat has an effect to wait for.
func TestNodeSendsHeartbeatsOfDelayedAuthor(t *testing.T) {
	tier.Long(t, "waits until an author counts as silent")
	t.Parallel()
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) { cfg.Limits.ClientRate = 1 })}
	w.addMembers("room", "bob") // founds the store
	bot := w.rawClient("bot")
	open := wire.Frame{Type: wire.TypeSend, ID: 1, Kind: wire.ToUser, To: "bob", Keep: 1, Open: 1, Exclusive: 1, Author: 7}
	w.same("the claim", bot.ask(open).Claim, "won")
	stalled := func() bool { return strings.Contains(w.feed(), "stalled") }
	w.check(wait.Within(4*wait.Patience, wait.True(stalled)))
	for id := range uint64(60) {
		bot.send(wire.Frame{Type: wire.TypeJoin, ID: 2 + id, Kind: wire.ToGroup, To: "room"})
	}
	wait.Until(t, "a heartbeat", func() bool { return !stalled() })
	w.same("open", w.stored("bob", "bot")[0].Open, "true")
}
