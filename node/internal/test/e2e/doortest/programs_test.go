package doortest

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// programWays are the ways on which a sender gives the secret to a program's id. Each returns once the cluster has decided.
var programWays = []struct {
	name string
	send func(s *scene, to string)
}{
	{"request", func(s *scene, to string) {
		_, _ = s.sdk(s.subject, nil).Request(s.ctx(), client.ToClient(to), []byte(secret))
	}},
	{"live", func(s *scene, to string) { s.sendBySDK(client.ToClient(to)) }},
	{"to the user", func(s *scene, to string) { s.sendBySDK(client.ToUser(to)) }},
	{"keep", func(s *scene, to string) { s.sendBySDK(client.ToClient(to), client.Keep()) }},
	{"schedule", func(s *scene, to string) {
		s.sendBySDK(client.ToClient(to), client.Schedule("k", time.Now().Add(-time.Second)))
		wait.Until(s.t, "the message to be due", func() bool {
			route, err := s.Admin.Route(s.ctx(), wire.ClientID{ID: to}, "", false)
			return err == nil && (route.Scheduled == nil || route.Scheduled.NextDue.IsZero())
		})
	}},
	{"stream", func(s *scene, to string) {
		if stream, err := s.sdk(s.subject, nil).Stream(s.ctx(), client.ToClient(to)); err == nil {
			_, _ = io.WriteString(stream, secret) // the handler tells what became of it
			_ = stream.Close()
		}
	}},
	{"QoS 0", func(s *scene, to string) { s.mqtt(clean(s.subject)).publish("$u/"+to, secret, 0, false) }},
	{"QoS 1", func(s *scene, to string) { s.mqtt(clean(s.subject)).publish("$u/"+to, secret, 1, false) }},
}

func (s *scene) sendBySDK(to client.Address, options ...client.SendOption) {
	_, _ = s.sdk(s.subject, nil).SendTo(s.ctx(), to, []byte(secret), options...) // the handler tells what became of it
}

// programIDs are the ways in which a program has an id, by the id's prefix.
var programIDs = []struct {
	prefix   string
	kind     *node.Kind // nil: the program has declared none
	handler  node.Handler
	isPublic bool
}{
	{prefix: "order-", kind: &node.Kind{Sync: &node.Sync{}}},
	{prefix: "order-open-", kind: &node.Kind{Sync: &node.Sync{}, Public: true}, isPublic: true},
	{prefix: "device-", kind: &node.Kind{SelfHeld: true}},
	{prefix: "table-", kind: &node.Kind{SelfHeld: true, Public: true}, isPublic: true},
	{prefix: "counter-"},
	{prefix: "pump-", handler: node.Handler{Conn: io.NopCloser(nil)}},
	{prefix: "game-", handler: node.Handler{Public: true}, isPublic: true},
	{prefix: "tab-", handler: node.Handler{Conn: io.NopCloser(nil), ShowsSender: true}, isPublic: true},
}

// programSenders are the clients that try those ways. Only some ways are open to each.
var programSenders = []struct {
	name    string
	prepare func(s *scene, to string)
	ways    string // a part of their names; empty: all
	named   bool
}{
	{name: "a plain token", prepare: func(*scene, string) {}},
	{name: "a bare star", prepare: func(s *scene, _ string) { s.grants.Send = &[]string{"*"} }, ways: "request"},
	{name: "a token for it", prepare: func(s *scene, to string) { s.grants.Send = &[]string{"user:" + to} }, named: true},
	{name: "a user's socket", prepare: func(s *scene, _ string) { s.slots = true }, ways: "request"},
	{name: "an ACL for all inboxes", prepare: func(s *scene, _ string) { s.subject, s.listed = "sensor", true }, ways: "QoS"},
	{name: "an ACL for it", prepare: func(s *scene, _ string) { s.subject, s.listed = "switch", true }, ways: "QoS", named: true},
}

// TestEachWayToAProgram has a cell for each sender, way and id. Programs are in the default tenant, so the cells take turns.
func TestEachWayToAProgram(t *testing.T) {
	tier.Long(t, "real nodes with both stores")
	t.Run("embedded", func(t *testing.T) { tryPrograms(t, "") })
	t.Run("postgres", func(t *testing.T) { tryPrograms(t, pgrig.Start(t).URL("imroute")) })
}

type programCell struct {
	name, id string
	passes   bool
	hold     *node.Handler // nil: the id starts on demand
	run      func(*scene)
}

func programCells() (all []programCell) {
	for _, ids := range programIDs {
		for _, sender := range programSenders {
			for _, way := range programWays {
				if !strings.Contains(way.name, sender.ways) {
					continue
				}
				id := fmt.Sprint(ids.prefix, len(all))
				c := programCell{name: ids.prefix + "*/" + sender.name + "/" + way.name, id: id, passes: ids.isPublic || sender.named}
				if ids.kind == nil || ids.kind.SelfHeld {
					c.hold = &ids.handler
				}
				c.run = func(s *scene) { sender.prepare(s, id); way.send(s, id) }
				all = append(all, c)
			}
		}
	}
	return all
}

// programInbox has what the handlers have got, and which ids were opened on demand.
type programInbox struct{ got, opened sync.Map }

func (in *programInbox) complete(id string, h node.Handler) node.Handler {
	h.Sync = &node.Sync{}
	h.Message = func(m node.Message) {
		in.got.Store(id+" "+string(m.Payload), true)
		m.Reply(nil)
	}
	return h
}

func (in *programInbox) has(id, payload string) bool {
	_, ok := in.got.Load(id + " " + payload)
	return ok
}

func tryPrograms(t *testing.T, store string) {
	cells, acl := programCells(), filepath.Join(t.TempDir(), "acl")
	rules := "user sensor\ntopic $u/#\nuser switch\n"
	for _, c := range cells {
		rules += "topic write $u/" + c.id + "\n"
	}
	if err := os.WriteFile(acl, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	w := newWorld(t, 2, store, withoutOptions, func(cfg *node.Config) { cfg.MQTTOptions.Anonymous, cfg.MQTTOptions.ACLFile = true, acl })
	program, in := w.Nodes[0], new(programInbox)
	for _, ids := range programIDs {
		if ids.kind == nil {
			continue
		}
		kind := *ids.kind
		if kind.Pattern = ids.prefix + "*"; !kind.SelfHeld {
			kind.Open = func(_ context.Context, h *node.Held) (node.Handler, error) {
				in.opened.Store(h.ID().ID, true)
				return in.complete(h.ID().ID, node.Handler{}), nil
			}
		}
		w.Must(program.Declare(w.Ctx, kind))
	}
	for _, c := range cells {
		t.Run(c.name, func(t *testing.T) { c.try(&scene{world: w, t: t, subject: "sam"}, program, in) })
	}
	t.Run("an answer passes", func(t *testing.T) { answerReachesAProgram(&scene{world: w, t: t}, program) })
}

func (c programCell) try(s *scene, program *node.Node, in *programInbox) {
	if c.hold != nil {
		_, err := program.Hold(s.ctx(), c.id, in.complete(c.id, *c.hold))
		s.check(err)
	}
	c.run(s)
	if c.passes {
		wait.Until(s.t, "the handler to get the secret", func() bool { return in.has(c.id, secret) })
		return
	}
	if _, opened := in.opened.Load(c.id); opened {
		s.t.Error("the message has opened the id")
	}
	s.keep("client", c.id, mark) // a back end needs no further step
	wait.Until(s.t, "the handler to get the mark", func() bool { return in.has(c.id, mark) })
	if in.has(c.id, secret) {
		s.t.Error("the handler has got the secret")
	}
	if c.hold == nil {
		page, err := s.Admin.Conversations(s.ctx(), wire.ClientID{ID: c.id}, 0)
		s.check(err)
		if len(page.Conversations) != 1 {
			s.t.Errorf("the store has %+v, want only the back end's conversation", page.Conversations)
		}
	}
}

// answerReachesAProgram has private ids ask a user, whose answer needs no permission.
func answerReachesAProgram(s *scene, program *node.Node) {
	bob := s.sdk("bob", nil)
	for _, id := range []string{"device-asks", "counter-asks"} {
		h, err := program.Hold(s.ctx(), id, node.Handler{})
		s.check(err)
		var answering sync.WaitGroup
		answering.Go(func() {
			if m, err := bob.Receive(s.ctx()); err == nil {
				m.Reply([]byte(mark))
			}
		})
		reply, err := h.Request(s.ctx(), client.ToClient("bob"), nil)
		if answering.Wait(); err != nil || string(reply.Payload) != mark {
			s.t.Errorf("%s gets the answer %q: %v", id, reply.Payload, err)
		}
	}
}
