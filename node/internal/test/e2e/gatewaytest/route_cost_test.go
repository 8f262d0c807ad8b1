package gatewaytest

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// Each conversation that is read costs memory, so the allocations show what a look-up reads.
func TestRouteReadsNoDirectConversations(t *testing.T) {
	tier.CI(t, "starts a node on sockets, and must run alone")
	c := testcluster.Start(t, 1)
	n := c.Nodes[0]
	api, ann := c.API(n), c.Dial("ann", n)
	allocated := func(user string, conversations int) uint64 {
		var q admin.ImportRequest
		for i := range conversations {
			q.Messages = append(q.Messages, admin.ImportedMessage{
				Key: fmt.Sprint(i), From: user, Kind: wire.ToUser, To: fmt.Sprint("customer-", i), Time: time.Now().Add(-time.Hour), Payload: new("hello"),
			})
		}
		_, err := api.Import(c.Ctx, q)
		c.Must(err)
		ann.Stores(client.ToUser(user), "unread")
		least := ^uint64(0)
		for range 10 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			waiting := c.Route(n, user).Waiting
			runtime.ReadMemStats(&after)
			if waiting == nil || *waiting != (admin.WaitingMessages{Count: 1}) {
				t.Fatalf("%s: %+v", user, waiting)
			}
			least = min(least, after.TotalAlloc-before.TotalAlloc)
		}
		return least
	}
	if few, many := allocated("few", 250), allocated("many", 1000); many > 3*few/2 {
		t.Errorf("a look-up allocates %d bytes with 250 conversations, and %d with 1,000", few, many)
	}
}
