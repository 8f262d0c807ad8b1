package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/history/postgres/pgtest"
	"imroute/node/webhook"
)

// eachStore runs a test with the embedded store and with PostgreSQL.
func eachStore(t *testing.T, test func(t *testing.T, store func(*Config))) {
	t.Run("embedded", func(t *testing.T) { test(t, func(*Config) {}) })
	t.Run("postgres", func(t *testing.T) {
		url := pgtest.Start(t).URL()
		test(t, func(cfg *Config) { cfg.Store = url })
	})
}

func changeText(c *admin.Change) string {
	text := fmt.Sprintf("%s %s>%s", c.Type, c.From, c.To)
	if c.Payload != nil {
		text += " " + *c.Payload
	}
	return text
}

// pickyHook is a back end that fails until it is told to accept.
type pickyHook struct {
	mu       sync.Mutex
	accepts  bool
	offered  []webhook.Event
	accepted []webhook.Event
}

func newPickyHook(t *testing.T, events ...string) (*pickyHook, func(*Config)) {
	h := &pickyHook{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Events []webhook.Event }
		if json.NewDecoder(r.Body).Decode(&body) != nil {
			return // the node has stopped
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.offered = append(h.offered, body.Events...)
		if !h.accepts {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		h.accepted = append(h.accepted, body.Events...)
	}))
	t.Cleanup(s.Close)
	return h, func(cfg *Config) { cfg.Webhook = Webhook{URL: s.URL, Secret: hookSecret, Events: events} }
}

func (h *pickyHook) accept(yes bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.accepts = yes
}

// has waits until the events of a kind in a list, without repeats, are those wanted.
func (h *pickyHook) has(c *cluster, list *[]webhook.Event, kind string, want ...string) {
	c.t.Helper()
	c.until(kind+" events", func() error {
		h.mu.Lock()
		defer h.mu.Unlock()
		var got []string
		seen := map[string]bool{}
		for _, e := range *list {
			if e.Event != kind || seen[e.ID] {
				continue
			}
			seen[e.ID] = true
			if e.Change != nil {
				got = append(got, changeText(e.Change))
			} else {
				got = append(got, e.Client+" "+e.Text)
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("%q, want %q", got, want)
		}
		return nil
	})
}

// TestRetriedEventsLoseRemovedTexts: messages are recalled and deleted while the back end fails.
func TestRetriedEventsLoseRemovedTexts(t *testing.T) {
	long(t)
	eachStore(t, func(t *testing.T, store func(*Config)) {
		c := newCluster(t)
		hook, events := newPickyHook(t, webhook.Kept, webhook.Change)
		n := c.found("n1", store, events, keepLease)
		alice, bob := c.dial("alice", n), client.ToClient("bob")
		oops := alice.kept(bob, "oops")
		hook.has(c, &hook.offered, webhook.Change, "message alice>bob oops")
		hook.has(c, &hook.offered, webhook.Kept, "bob oops")
		alice.kept(client.ToClient("eve"), "secret")
		hook.has(c, &hook.offered, webhook.Kept, "bob oops", "eve secret")
		_, err := n.ops.ForgetUser(c.ctx, wire.ClientID{ID: "eve"})
		if err := errors.Join(err, alice.Recall(c.ctx, bob, oops.Seq)); err != nil {
			t.Fatal(err)
		}
		alice.kept(bob, "fine")
		// Requests that began before the recall must be over.
		c.until("an attempt without the text", func() error {
			hook.mu.Lock()
			defer hook.mu.Unlock()
			has := func(fits func(webhook.Event) bool) bool { return slices.ContainsFunc(hook.offered, fits) }
			if has(func(e webhook.Event) bool { return e.Change != nil && e.Change.Recalled }) && has(func(e webhook.Event) bool { return e.Text == "fine" }) {
				return nil
			}
			return errors.New("none yet")
		})
		if got := strings.Join(n.problems(), "\n"); !strings.Contains(got, "does not accept a change") {
			t.Errorf("problems: %s", got)
		}
		hook.accept(true)
		hook.has(c, &hook.accepted, webhook.Change, "message alice>bob", "erase eve>alice", "recall alice>bob", "message alice>bob fine")
		hook.has(c, &hook.accepted, webhook.Kept, "bob fine")
	})
}

// TestBackgroundDevice: only a device in the foreground keeps the phone quiet, at any node and also
// after a reconnect.
func TestBackgroundDevice(t *testing.T) {
	long(t)
	c := newCluster(t)
	hook, events := newPickyHook(t, webhook.Kept)
	hook.accept(true)
	n1, n2, n3 := c.three(events)
	alice, bob := c.dial("alice", n1, n3), client.ToClient("bob")
	tab, desk := c.reads("bob/tab", 0, n2, n3), c.reads("bob/desk", 0, n3)
	tab.SetInBackground(true)
	seen := alice.kept(bob, "seen")
	alice.kept(client.ToClient("eve"), "later")
	hook.has(c, &hook.accepted, webhook.Kept, "eve later")
	if err := desk.MarkRead(c.ctx, client.ToClient("alice"), seen.Seq); err != nil {
		t.Fatal(err)
	}

	desk.SetInBackground(true)
	alice.kept(bob, "one")
	hook.has(c, &hook.accepted, webhook.Kept, "eve later", "bob one")
	tab.gets("alice:seen", "alice:one")

	gone := n2
	if tab.State().Node == n3.Name() {
		gone = n3
	}
	c.stop(gone)
	tab.sees("another node", func(s client.State) bool { return s.Kind == client.Connected && s.Node != gone.Name() })
	alice.kept(bob, "two")
	hook.has(c, &hook.accepted, webhook.Kept, "eve later", "bob one", "bob two")
}
