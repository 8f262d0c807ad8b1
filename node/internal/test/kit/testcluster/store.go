package testcluster

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// Reader is a client that uses sync, and notes everything that it hears.
type Reader struct {
	*User
	Changes chan client.Change
}

// Reads logs in a client that continues behind since.
func (c *Cluster) Reads(id string, since uint64, at ...*node.Node) *Reader {
	c.T.Helper()
	r := &Reader{Changes: make(chan client.Change, 10_000)}
	cfg, u := DialConfig(id, at...)
	r.User = u
	cfg.Sync = &client.Sync{Since: since, Limit: 1000, OnChange: func(c client.Change) { r.Changes <- c }}
	if err := c.TryDial(cfg, u); err != nil {
		c.T.Fatalf("login of %s: %v", id, err)
	}
	return r
}

// Gets wants these messages next, as "from:text", and returns the last of them.
func (r *Reader) Gets(want ...string) (m client.Message) {
	r.T.Helper()
	for _, w := range want {
		m = r.Receives()
		if got := m.From + ":" + string(m.Payload); got != w {
			r.T.Fatalf("%s got %s (%d), want %s", r.ID(), got, m.At, w)
		}
	}
	return m
}

func (r *Reader) Change() string {
	r.T.Helper()
	select {
	case c := <-r.Changes:
		switch {
		case c.Conversation != nil:
			v := c.Conversation
			return fmt.Sprintf("%s last %d read %d seen %d unread %d", v.With.Name(), v.Last, v.Read, v.Seen, v.Unread)
		case c.Read != nil:
			return fmt.Sprintf("%s: %s read %d", c.Read.With.Name(), c.Read.From, c.Read.Seq)
		case c.Left != nil:
			return "left " + c.Left.With.Name()
		}
		return fmt.Sprintf("%s: %s recalled %d", c.Recalled.With.Name(), c.Recalled.From, c.Recalled.Seq)
	case <-time.After(wait.Patience):
		r.T.Fatalf("%s heard nothing", r.ID())
		return ""
	}
}

// News returns the next change that is not the state of a conversation. A sync that is still under
// way when a message is stored reports that state once more.
func (r *Reader) News() string {
	r.T.Helper()
	for {
		if got := r.Change(); !strings.Contains(got, " unread ") {
			return got
		}
	}
}

// Backup makes a backup at a node.
func (c *Cluster) Backup(at *node.Node) []byte {
	c.T.Helper()
	r, size, err := at.Parts().Backup(c.Ctx)
	if err != nil {
		c.T.Fatal(err)
	}
	b, err := io.ReadAll(r)
	if err := errors.Join(err, r.Close()); err != nil || int64(len(b)) != size {
		c.T.Fatalf("a backup of %d bytes, not %d: %v", len(b), size, err)
	}
	return b
}

func (c *Cluster) SetAccess(at *node.Node, group wire.Topic, access string) {
	c.T.Helper()
	_, err := at.Parts().SetGroup(c.Ctx, group, admin.GroupChange{Access: access})
	c.Must(err)
}

func (c *Cluster) AddMembers(at *node.Node, group wire.Topic, users ...string) {
	c.T.Helper()
	for _, user := range users {
		c.Until("a new member", func() error { return at.Parts().SetMember(c.Ctx, group, user, true) })
	}
}

// EachStore runs a test with the embedded store as Virtual does, and with PostgreSQL on sockets. The test
// passes store to its nodes.
func EachStore(t *testing.T, test func(t *testing.T, c *Cluster, store func(*node.Config))) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) {
		Virtual(t, func(t *testing.T, c *Cluster) { test(t, c, func(*node.Config) {}) })
	})
	t.Run("postgres", func(t *testing.T) {
		tier.Long(t, "starts PostgreSQL")
		t.Parallel()
		url := pgrig.Start(t).URL("imroute")
		test(t, New(t), func(cfg *node.Config) { cfg.Store = url })
	})
}
