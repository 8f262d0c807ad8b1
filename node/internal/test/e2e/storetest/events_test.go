package storetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/tier"
)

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

func newPickyHook(c *testcluster.Cluster, events ...string) (*pickyHook, func(*node.Config)) {
	h := &pickyHook{}
	url := c.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	return h, func(cfg *node.Config) {
		cfg.Webhook = node.Webhook{URL: url, Secret: testcluster.HookSecret, Events: events}
	}
}

func (h *pickyHook) accept(yes bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.accepts = yes
}

// has waits until the events of a kind in a list, without repeats, are those wanted.
func (h *pickyHook) has(c *testcluster.Cluster, list *[]webhook.Event, kind string, want ...string) {
	c.T.Helper()
	c.Until(kind+" events", func() error {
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
	tier.CI(t, "a long story in virtual time")
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		hook, events := newPickyHook(c, webhook.Kept, webhook.Change)
		n := c.Found("n1", store, events, testcluster.KeepLease)
		alice, bob := c.Dial("alice", n), client.ToClient("bob")
		oops := alice.Stores(bob, "oops")
		hook.has(c, &hook.offered, webhook.Change, "message alice>bob oops")
		hook.has(c, &hook.offered, webhook.Kept, "bob oops")
		alice.Stores(client.ToClient("eve"), "secret")
		hook.has(c, &hook.offered, webhook.Kept, "bob oops", "eve secret")
		_, err := n.Parts().ForgetUser(c.Ctx, wire.ClientID{ID: "eve"})
		if err := errors.Join(err, alice.Recall(c.Ctx, bob, oops.Seq)); err != nil {
			t.Fatal(err)
		}
		alice.Stores(bob, "fine")
		// Requests that began before the recall must be over.
		c.Until("an attempt without the text", func() error {
			hook.mu.Lock()
			defer hook.mu.Unlock()
			has := func(fits func(webhook.Event) bool) bool { return slices.ContainsFunc(hook.offered, fits) }
			if has(func(e webhook.Event) bool { return e.Change != nil && e.Change.Recalled }) && has(func(e webhook.Event) bool { return e.Text == "fine" }) {
				return nil
			}
			return errors.New("none yet")
		})
		if got := strings.Join(n.Parts().Host.Problems(), "\n"); !strings.Contains(got, "does not accept a change") {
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
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook, events := newPickyHook(c, webhook.Kept)
		hook.accept(true)
		n1, n2, n3 := c.Three(events)
		alice, bob := c.Dial("alice", n1, n3), client.ToClient("bob")
		tab, desk := c.Reads("bob/tab", 0, n2, n3), c.Reads("bob/desk", 0, n3)
		tab.SetInBackground(true)
		seen := alice.Stores(bob, "seen")
		alice.Stores(client.ToClient("eve"), "later")
		hook.has(c, &hook.accepted, webhook.Kept, "eve later")
		if err := desk.MarkRead(c.Ctx, client.ToClient("alice"), seen.Seq); err != nil {
			t.Fatal(err)
		}

		desk.SetInBackground(true)
		alice.Stores(bob, "one")
		hook.has(c, &hook.accepted, webhook.Kept, "eve later", "bob one")
		tab.Gets("alice:seen", "alice:one")

		gone := n2
		if tab.State().Node == n3.Name() {
			gone = n3
		}
		c.Stop(gone)
		tab.Sees("another node", func(s client.State) bool { return s.Kind == client.Connected && s.Node != gone.Name() })
		alice.Stores(bob, "two")
		hook.has(c, &hook.accepted, webhook.Kept, "eve later", "bob one", "bob two")
	})
}

// TestRemovalEndsRetriedEvents: a member of a private group is removed while the back end fails.
func TestRemovalEndsRetriedEvents(t *testing.T) {
	tier.CI(t, "a long story in virtual time")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		hook, events := newPickyHook(c, webhook.Kept)
		n := c.Found("n1", events, testcluster.KeepLease)
		board := wire.Topic{Kind: wire.TopicGroup, Name: "board"}
		c.AddMembers(n, board, "ann", "bob")
		c.SetAccess(n, board, admin.AccessMembers)
		ann, to := c.Dial("ann", n), client.ToGroup(board.Name)
		ann.Stores(to, "secret")
		hook.has(c, &hook.offered, webhook.Kept, "bob secret")
		c.Must(n.Parts().SetMember(c.Ctx, board, "bob", false))
		ann.Stores(client.ToClient("bob"), "bye")
		// Requests that began before the removal must be over.
		c.Until("an attempt after the removal", func() error {
			hook.mu.Lock()
			defer hook.mu.Unlock()
			if !slices.ContainsFunc(hook.offered, func(e webhook.Event) bool { return e.Text == "bye" }) {
				return errors.New("none yet")
			}
			return nil
		})
		hook.accept(true)
		c.AddMembers(n, board, "eve")
		hook.has(c, &hook.accepted, webhook.Kept, "bob bye")
		ann.Stores(to, "welcome")
		hook.has(c, &hook.accepted, webhook.Kept, "bob bye", "eve welcome")
	})
}
