package chattest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// world is a cluster, as one test sees it. Each test has a tenant of its own.
type world struct {
	*testcluster.Cluster
	t      *testing.T
	tenant string
	next   int // the node of the next device
}

// stories are the tests that share a cluster.
type stories map[string]func(*world)

// inEachStore runs the stories against a cluster with each store.
func inEachStore(t *testing.T, size int, change func(*node.Config), all stories) {
	run := func(t *testing.T, store string) {
		c := testcluster.Start(t, size, change, func(cfg *node.Config) { cfg.Store = store })
		for i, name := range slices.Sorted(maps.Keys(all)) {
			t.Run(name, func(t *testing.T) { all[name](&world{Cluster: c, t: t, tenant: fmt.Sprint("t", i)}) })
		}
	}
	t.Run("embedded", func(t *testing.T) { run(t, "") })
	t.Run("postgres", func(t *testing.T) {
		run(t, pgrig.Start(t).URL("imroute"))
	})
}

func (w *world) ctx() context.Context {
	ctx, cancel := context.WithTimeout(w.t.Context(), wait.Patience)
	w.t.Cleanup(cancel)
	return ctx
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// refused expects an error with a code.
func (w *world) refused(what string, err error, want wire.Code) {
	w.t.Helper()
	if err == nil || wire.ErrorOf(err, wire.None).Code != want {
		w.t.Errorf("%s: %v, want %s", what, err, want)
	}
}

func statusOf(err error) admin.Status {
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return e.Status
	}
	return admin.Status(fmt.Sprint(err))
}

func (w *world) same(what string, got any, want string) {
	w.t.Helper()
	if fmt.Sprint(got) != want {
		w.t.Errorf("%s: %v, want %s", what, got, want)
	}
}

func (w *world) id(user string) wire.ClientID { return wire.ClientID{Tenant: w.tenant, ID: user} }

// address takes a user, or a group after #.
func address(with string) client.Address {
	if group, is := strings.CutPrefix(with, "#"); is {
		return client.ToGroup(group)
	}
	return client.ToClient(with)
}

func (w *world) ref(user, with string) admin.ConversationRef {
	if group, is := strings.CutPrefix(with, "#"); is {
		return admin.ConversationRef{Tenant: w.tenant, User: user, Kind: wire.ToGroup, With: group}
	}
	return admin.ConversationRef{Tenant: w.tenant, User: user, Kind: wire.ToUser, With: with}
}

func (w *world) addMembers(group string, users ...string) {
	w.t.Helper()
	for _, user := range users {
		w.check(w.Admin.AddMember(w.ctx(), group, w.id(user)))
	}
}

// stored returns a conversation as the HTTP API has it.
func (w *world) stored(user, with string) []admin.StoredMessage {
	w.t.Helper()
	page, err := w.Admin.Messages(w.ctx(), w.ref(user, with), admin.MessageQuery{Limit: 100})
	w.check(err)
	return page.Messages
}

// feed returns the tenant's changes as "type:payload", apart from joins.
func (w *world) feed() string {
	w.t.Helper()
	var out []string
	for page := (admin.ChangePage{More: true}); page.More; {
		var err error
		page, err = w.Admin.Changes(w.ctx(), admin.ChangeQuery{Tenant: &w.tenant, Since: page.Next})
		w.check(err)
		for _, c := range page.Changes {
			text := c.Type
			if c.Payload != nil {
				text += ":" + *c.Payload
			}
			if c.Stopped {
				text += "(stopped)"
			}
			if c.Seq != 0 {
				text += string(c.Data)
			}
			if c.Key != "" {
				text += fmt.Sprintf(":%s:%s=%d", c.From, c.Key, *c.Count)
			}
			if c.Type != admin.ChangeJoin {
				out = append(out, text)
			}
		}
	}
	return strings.Join(out, " ")
}

// usage returns the bytes that the tenant has stored.
func (w *world) usage() uint64 {
	w.t.Helper()
	quotas, err := w.Admin.StoreQuotas(w.ctx())
	w.check(err)
	for _, q := range quotas.Tenants {
		if q.Tenant == w.tenant {
			return q.Bytes
		}
	}
	return 0
}

// device is an application that keeps the messages of one conversation, also while it is away.
type device struct {
	*client.Client
	w    *world
	name string
	old  bool // it asks for no revisions

	mu        sync.Mutex
	at        uint64
	messages  map[uint64]*client.Message
	revisions []client.Revision
}

func (w *world) device(name string) *device {
	w.t.Helper()
	return (&device{w: w, name: name}).connect()
}

func (d *device) connect() *device {
	w := d.w
	w.t.Helper()
	if d.messages == nil {
		d.messages = map[uint64]*client.Message{}
	}
	follow := &client.Sync{Since: d.at, OnChange: d.changed, OnRevision: d.revised}
	if d.old {
		follow.OnRevision = nil
	}
	w.next++
	at := w.Nodes[w.next%len(w.Nodes)].Addrs()
	addr := at.ClientTCP
	if w.next%3 == 2 {
		addr = "ws://" + at.ClientWS + "/v1/ws"
	}
	c, err := client.Dial(w.ctx(), client.Config{
		Addrs: []string{addr}, Tenant: w.tenant, Client: d.name,
		Timeout: wire.MaxTimeout, Sync: follow, OnMessage: d.got,
	})
	w.check(err)
	w.t.Cleanup(func() { _ = c.Close(context.Background()) })
	d.Client = c
	_, err = c.Conversations(w.ctx(), client.ListPage{}) // it follows the sync
	w.check(err)
	return d
}

func (d *device) leave() { d.w.check(d.Close(d.w.ctx())) }

func (d *device) got(m client.Message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.messages[m.Seq], d.at = &m, max(d.at, m.At)
}

func (d *device) revised(r client.Revision) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.revisions, d.at = append(d.revisions, r), max(d.at, r.At)
	if m := d.messages[r.Seq]; m != nil {
		m.Apply(&r)
	}
}

func (d *device) changed(c client.Change) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := c.Recalled; r != nil && d.messages[r.Seq] != nil {
		d.messages[r.Seq] = &client.Message{Seq: r.Seq, Recalled: true}
	}
}

// say stores a message, and returns its number.
func (d *device) say(with, text string) uint64 {
	d.w.t.Helper()
	r, err := d.SendTo(d.w.ctx(), address(with), []byte(text), client.Keep())
	d.w.check(err)
	return r.Seq
}

// shows waits until the device has these messages.
func (d *device) shows(want string) {
	d.w.t.Helper()
	wait.For(d.w.t, d.name+" shows "+want, func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		var all []client.Message
		for _, seq := range slices.Sorted(maps.Keys(d.messages)) {
			all = append(all, *d.messages[seq])
		}
		if got := show(all); got != want {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	})
}

// heard returns how many revisions the device has got.
func (d *device) heard() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.revisions)
}

func (d *device) history(with string) string {
	d.w.t.Helper()
	page, err := d.History(d.w.ctx(), address(with), client.Page{})
	d.w.check(err)
	return show(page)
}

func show(messages []client.Message) string {
	var out []string
	for _, m := range messages {
		text := string(m.Payload)
		if m.Recalled {
			text += "(recalled)"
		}
		if m.Open {
			text += "(open)"
		}
		if m.Incomplete {
			text += "(incomplete)"
		}
		if m.Stopped {
			text += "(stopped)"
		}
		text += m.Data
		if !m.Edited.IsZero() {
			text += "(edited)"
		}
		for _, r := range m.Reactions {
			text += fmt.Sprintf("[%s %d%s]", r.Key, r.Count, map[bool]string{true: " own"}[r.Own])
		}
		out = append(out, text)
	}
	return strings.Join(out, " | ")
}
