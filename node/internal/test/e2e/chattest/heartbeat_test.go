package chattest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// The streams use up a rate that does not recover during the test, so a heartbeat that counted would wait, and
// its author would never learn of the stop.
func TestHeartbeatsPassAUsedUpRate(t *testing.T) {
	t.Parallel()
	const streams, size = 5, 1000
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) { cfg.Limits.ClientBytes = 1 })}
	ann := w.device("ann")
	var all []*client.Stream
	for range streams {
		s, err := ann.Stream(w.ctx(), address("bob"))
		w.check(err)
		all = append(all, s)
	}
	wait.Until(t, "a debt of many minutes", func() bool {
		_, _ = ann.SendTo(w.ctx(), client.ToUser("bob"), make([]byte, size))
		_, err := ann.SendTo(w.ctx(), client.ToUser("bob"), nil)
		return err != nil && wire.ErrorOf(err, wire.Internal).Code == wire.RateLimited
	})
	for _, s := range all {
		w.check(w.Admin.Stop(w.ctx(), w.ref("ann", "bob"), s.Seq()))
	}
	for _, s := range all {
		wait.Until(t, "the end of a stopped stream", func() bool { return s.Context().Err() != nil })
		w.refused("a stopped stream", s.Close(), wire.Stopped)
	}
}
