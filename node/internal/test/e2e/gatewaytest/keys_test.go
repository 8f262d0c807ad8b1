package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// A keyUser is one way to send with a key. Both calls return the code and the text of a failure in their error.
type keyUser struct {
	name    string
	request func(to, payload, key string) (reply string, _ error)
	store   func(to, payload, key string) (at uint64, _ error)
	status  func(to, key string) (state string, _ error)
}

// bank is a cluster in production whose ids "account-*" append each payload to their state.
type bank struct {
	*testcluster.Cluster
	nodes []*node.Node
	api   *admin.Client
}

func withBank(t *testing.T, change func(*node.Config), test func(*testing.T, *bank)) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		b := &bank{Cluster: c, nodes: c.Start(2, store, change, func(cfg *node.Config) { cfg.Dev = false })}
		b.api = c.API(b.nodes[1])
		c.Must(b.nodes[0].Declare(c.Ctx, node.Kind{Pattern: "account-*", Sync: &node.Sync{}, Open: openAccount}))
		test(t, b)
	})
}

func unchanged(*node.Config) {}

func openAccount(ctx context.Context, h *node.Held) (node.Handler, error) {
	log, err := h.Load(ctx)
	return node.Handler{Message: func(m node.Message) {
		if string(m.Payload) == "show" {
			m.Reply(log)
			return
		}
		log = append(log, m.Payload...)
		m.Payload = nil           // a handler may do what it likes with its copy
		_ = h.Commit(m, log, log) // the caller gets the error
	}}, err
}

func (b *bank) program(name string, p *node.Node) keyUser {
	return keyUser{
		name: name,
		request: func(to, payload, key string) (string, error) {
			r, err := p.Request(b.Ctx, client.ToClient(to), []byte(payload), client.KeepOnce(key), storeTimeout)
			return string(r.Payload), err
		},
		store: func(to, payload, key string) (uint64, error) {
			r, err := p.Send(b.Ctx, to, []byte(payload), client.KeepOnce(key), storeTimeout)
			return r.At, err
		},
		status: func(to, key string) (string, error) {
			s, err := p.MessageStatus(b.Ctx, to, key)
			return string(s.State), err
		},
	}
}

func (b *bank) backEnd(from string) keyUser {
	return keyUser{
		name: "HTTP " + from,
		request: func(to, payload, key string) (string, error) {
			r, err := b.api.Request(b.Ctx, admin.Request{From: from, To: to, Payload: &payload, Key: key, TimeoutMS: 30_000})
			if err == nil && r.Code != wire.OK {
				return "", wire.Errorf(r.Code, "%s", r.Text)
			}
			reply, _ := r.Bytes()
			return string(reply), err
		},
		store: func(to, payload, key string) (uint64, error) {
			r, err := b.api.Send(b.Ctx, admin.SendRequest{From: from, To: to, Payload: &payload, Key: key, TimeoutMS: 30_000})
			return r.At, err
		},
		status: func(to, key string) (string, error) {
			s, err := b.api.MessageStatus(b.Ctx, admin.KeyedMessage{From: from, To: to, Key: key})
			return s.State, err
		},
	}
}

// dial logs in with the token of a server, as one in Node.js or on the JVM does, or with one that names the accounts.
func (b *bank) dial(id string, isServer bool) *testcluster.User {
	sign := b.api.ClientToken
	if isServer {
		sign = b.api.ServerToken
	}
	token, err := sign(b.Ctx, wire.ClientID{ID: id}, time.Hour, auth.Lists{Send: &[]string{"client:account-*", "client:bob", "client:cat"}})
	b.Must(err)
	cfg, u := testcluster.DialConfig(id, b.nodes[1])
	cfg.Token = token.Token
	b.Must(b.TryDial(cfg, u))
	return u
}

func (b *bank) client(u *testcluster.User, name string) keyUser {
	return keyUser{
		name: name,
		request: func(to, payload, key string) (string, error) {
			r, err := u.Request(b.Ctx, client.ToClient(to), []byte(payload), client.KeepOnce(key), storeTimeout)
			return string(r.Payload), err
		},
		store: func(to, payload, key string) (uint64, error) {
			r, err := u.Send(b.Ctx, to, []byte(payload), client.KeepOnce(key), storeTimeout)
			return r.At, err
		},
		status: func(to, key string) (string, error) {
			s, err := u.MessageStatus(b.Ctx, to, key)
			return string(s.State), err
		},
	}
}

// owners returns senders, grouped by who shares keys.
func (b *bank) owners() [][]keyUser {
	return [][]keyUser{
		{b.program("Go", b.nodes[0]), b.program("more Go", b.nodes[1]), b.backEnd(""), b.client(b.dial("shop/1", true), "a server")},
		{b.client(b.dial("ann", false), "ann")},
		{b.client(b.dial("eve", false), "eve")},
		{b.backEnd("dan")},
	}
}

func (b *bank) wantKeyRefused(who keyUser, err error) {
	b.T.Helper()
	isBadRequest := errors.Is(err, &wire.Error{Code: wire.BadRequest}) || admin.IsBadRequest(err)
	if !isBadRequest || !strings.Contains(err.Error(), "same content") {
		b.T.Errorf("%s sends other content under the key: %v", who.name, err)
	}
}

func (b *bank) awaitLog(id, want string) {
	b.T.Helper()
	b.Until("the log of "+id, func() error {
		r, err := b.nodes[0].Request(b.Ctx, client.ToClient(id), []byte("show"), storeTimeout)
		if err == nil && string(r.Payload) != want {
			err = errors.New("it is " + string(r.Payload) + ", want " + want)
		}
		return err
	})
}

func TestKeyOfARequestHidesNoOtherCall(t *testing.T) {
	withBank(t, unchanged, func(t *testing.T, b *bank) {
		owners, want := b.owners(), ""
		owners[1] = append(owners[1], b.client(b.dial("ann/phone", false), "ann's phone"), b.backEnd("ann"))
		for _, sharing := range owners {
			want += "a"
			for _, who := range sharing {
				for _, to := range []string{"account-1", "account-2"} {
					if reply, err := who.request(to, "a", "order-17"); reply != want {
						t.Errorf("%s asks %s: got %q (%v), want %q", who.name, to, reply, err, want)
					}
					_, err := who.request(to, "b", "order-17")
					b.wantKeyRefused(who, err)
				}
			}
		}
		b.awaitLog("account-1", want)
	})
}

func TestKeyOfAJobHidesNoOtherJob(t *testing.T) {
	withBank(t, unchanged, func(t *testing.T, b *bank) {
		want := ""
		for _, sharing := range b.owners() {
			want += "a"
			for _, to := range []string{"account-1", "account-2"} {
				first, err := sharing[len(sharing)-1].store(to, "a", "order-17")
				b.Must(err)
				b.awaitLog(to, want)
				for _, who := range sharing {
					if at, err := who.store(to, "a", "order-17"); at != first {
						t.Errorf("%s retries the job for %s: it is at %d (%v), want %d", who.name, to, at, err, first)
					}
					_, err := who.store(to, "b", "order-17")
					b.wantKeyRefused(who, err)
					b.Until("the status for "+who.name, func() error {
						state, err := who.status(to, "order-17")
						if err == nil && state != wire.MessageDone {
							err = errors.New("it is " + state)
						}
						return err
					})
				}
			}
		}
		b.awaitLog("account-1", want)
	})
}

func TestRequestsAndJobsShareKeys(t *testing.T) {
	withBank(t, unchanged, func(t *testing.T, b *bank) {
		want := ""
		for _, sharing := range b.owners()[:3] { // a back end that names a sender stores under keys of its own, as a device does
			first := sharing[0]
			_, asked := first.request("account-1", "a", "asked")
			_, stored := first.store("account-1", "s", "stored")
			b.Must(asked, stored)
			for _, who := range sharing {
				_, err := who.store("account-1", "a", "asked")
				b.Must(err)
				_, err = who.store("account-1", "b", "asked")
				b.wantKeyRefused(who, err)
				if _, err = who.request("account-1", "s", "stored"); err == nil || !strings.Contains(err.Error(), "a job keeps no reply") {
					t.Errorf("%s asks with the key of a job: %v", who.name, err)
				}
			}
			_, err := first.store("account-1", ".", "last")
			b.Must(err)
			want += "as."
			b.awaitLog("account-1", want)
		}
	})
}

// No kind says that the recipient is a program's id, and nobody holds it yet.
func TestServersCancelEachOthersJobs(t *testing.T) {
	withBank(t, unchanged, func(t *testing.T, b *bank) {
		program, backEnd := b.program("Go", b.nodes[0]), b.backEnd("")
		_, err := backEnd.store("mailer", "confirmation", "order-17")
		b.Must(err, b.nodes[0].CancelMessage(b.Ctx, "mailer", "order-17"))
		if state, err := backEnd.status("mailer", "order-17"); state != wire.MessageCancelled {
			t.Errorf("the job is %q: %v", state, err)
		}
		_, err = program.store("mailer", "invoice", "order-17")
		b.wantKeyRefused(program, err)
	})
}

func TestKeyOfAScheduledJob(t *testing.T) {
	withBank(t, unchanged, func(_ *testing.T, b *bank) {
		schedule := func(to, payload string) error {
			_, err := b.nodes[0].Send(b.Ctx, to, []byte(payload), client.KeepOnce("order-17"), client.Schedule("alarm", time.Now()), storeTimeout)
			return err
		}
		for _, to := range []string{"account-1", "account-2"} {
			b.Must(schedule(to, "a"))
			b.awaitLog(to, "a")
			b.Must(schedule(to, "a"))
			b.wantKeyRefused(keyUser{name: "a schedule"}, schedule(to, "b"))
		}
		_, err := b.nodes[0].Send(b.Ctx, "account-1", []byte("!"), client.Schedule("last", time.Now()), storeTimeout)
		b.Must(err)
		b.awaitLog("account-1", "a!")
	})
}

func TestChatClientsKeepTheirKeys(t *testing.T) {
	numbering := func(cfg *node.Config) {
		var attempts atomic.Int32 // the client uses only one node
		cfg.Hooks.BeforeMessage = func(_ context.Context, m *node.PendingMessage) error {
			m.Payload = fmt.Appendf(nil, "%s%d", m.Payload, attempts.Add(1))
			return nil
		}
	}
	withBank(t, numbering, func(t *testing.T, b *bank) {
		u := b.dial("ann", false)
		ann := b.client(u, "ann")
		for range 2 { // the hook rewrites each attempt differently
			_, err := ann.store("account-1", "a", "job")
			b.Must(err)
		}
		b.awaitLog("account-1", "a1")
		for range 2 {
			if reply, err := ann.request("account-2", "a", "request"); reply != "a3" {
				t.Errorf("her request returns %q: %v", reply, err)
			}
		}
		if page, err := u.History(b.Ctx, client.ToUser("account-1"), client.Page{}); err != nil || !u.HasKey(page[0], "job") {
			t.Errorf("she does not recognize her job in %+v: %v", page, err)
		}

		first, err := ann.store("bob", "hello", "chat")
		b.Must(err)
		if at, err := ann.store("bob", "hello again", "chat"); at != first {
			t.Errorf("her retry with another text is at %d (%v), want %d", at, err, first)
		}
		_, err = ann.store("cat", "hello", "chat")
		b.Must(testcluster.IsError(err, "bad_request"))
	})
}
