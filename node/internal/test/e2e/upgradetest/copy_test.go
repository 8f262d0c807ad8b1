package upgradetest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/test/kit/release"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// A node gets a whole copy of the store from a writer of the last release. It then goes back to that
// release with its folder, and gets a copy from a writer of this program.
func TestCopiesBetweenReleases(t *testing.T) {
	tier.Long(t, "stores 2 MB, one message at a time")
	c := found(t, release.Last)
	for _, n := range c.nodes {
		n.Flags = append(n.Flags, "--store-log", "16384")
	}
	c.restartAll(c.old)
	api := c.api(c.nodes[0])
	store := func(messages int) {
		for range messages {
			wait.For(t, "a stored message", func() error {
				r, err := api.Send(t.Context(), admin.SendRequest{Kind: "user", To: "bob", Keep: true, Payload: new(strings.Repeat("x", 4000))})
				if err == nil && r.Result != "stored" {
					err = fmt.Errorf("%+v", r)
				}
				return err
			})
		}
	}
	late := c.nodes[2]
	copyTo := func(receiver imctl) {
		const installed = "got the stored conversations from another member"
		stop(late.process())
		store(300) // the log keeps at least 128 entries, and the snapshots that drop the others lag behind
		late.start(receiver)
		store(20)
		late.process().prints(installed)
		awaitEqualCopies(t, api, len(c.nodes))
		same(t, "copies", strings.Count(late.Output(), installed), 1)
	}
	store(1)
	copyTo(c.new)
	for _, n := range c.nodes[:2] {
		c.restart(n, c.new).prints(ready)
	}
	copyTo(c.old)
}
