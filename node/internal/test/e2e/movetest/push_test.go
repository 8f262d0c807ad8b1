package movetest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// The new cluster's pushes are already at a higher number than any in the backup.
func TestDuePushFollowsARestore(t *testing.T) {
	old := start(t, 1, t.TempDir(), "")
	old.run("imctl group add team bob")
	old.connect("ann", 0).say("due")
	old.follow("3. Back up")

	t.Run("embedded", func(t *testing.T) { testDuePush(t, old.dir, "") })
	t.Run("PostgreSQL", func(t *testing.T) { testDuePush(t, old.dir, pgrig.Start(t).URL("imroute")) })
}

func testDuePush(t *testing.T, dir, store string) {
	var pushed sync.Map
	backEnd := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body struct{ Events []webhook.Event }
		_ = json.NewDecoder(r.Body).Decode(&body) // a broken request is repeated
		for _, e := range body.Events {
			pushed.Store(e.Text, true)
		}
	}))
	t.Cleanup(backEnd.Close)
	awaitPush := func(text string) {
		wait.Until(t, "the push of "+text, func() bool {
			_, ok := pushed.Load(text)
			return ok
		})
	}
	nodes := testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.Store = store
		cfg.Webhook = node.Webhook{URL: backEnd.URL, Secret: "a secret for this test"}
	})
	next := &cluster{Cluster: nodes, t: t, dir: dir}
	next.run("imctl group add team bob")
	ann := next.connect("ann", 0)
	ann.say("trial")
	ann.leave()
	awaitPush("trial")

	next.follow("If the restore is interrupted")
	awaitPush("due")
}
