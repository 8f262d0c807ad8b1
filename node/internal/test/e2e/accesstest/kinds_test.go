package accesstest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

// named returns a kind whose ids answer with a name.
func named(pattern, name string) node.Kind {
	return node.Kind{Pattern: pattern, Open: func(context.Context, *node.Held) (node.Handler, error) {
		return node.Handler{Message: func(m node.Message) { m.Reply([]byte(name)) }}, nil
	}}
}

func public(k node.Kind) node.Kind {
	k.Public = true
	return k
}

func tryPerson(c *testcluster.Cluster, at *node.Node, id string, send ...string) (*testcluster.User, error) {
	var lists auth.Lists
	if send != nil {
		lists.Send = &send
	}
	issued, err := c.API(at).ClientToken(c.Ctx, wire.ClientID{ID: id}, time.Hour, lists)
	c.Must(err)
	return dialWith(c, at, id, issued.Token)
}

func person(c *testcluster.Cluster, at *node.Node, id string, send ...string) *testcluster.User {
	c.T.Helper()
	u, err := tryPerson(c, at, id, send...)
	c.Must(err)
	return u
}

type requester interface {
	Request(context.Context, client.Address, []byte, ...client.SendOption) (client.Reply, error)
}

func call(c *testcluster.Cluster, from requester, id string) error {
	_, err := from.Request(c.Ctx, client.ToClient(id), nil)
	return err
}

func awaitKinds(c *testcluster.Cluster, at *node.Node, want ...admin.Kind) {
	c.T.Helper()
	c.Until(fmt.Sprint("the kinds ", want), func() error {
		got, err := c.API(at).Kinds(c.Ctx)
		for i := range got.Kinds {
			got.Kinds[i].OpenIDs, got.Kinds[i].Totals = 0, nil
		}
		if err == nil && !slices.Equal(got.Kinds, want) {
			err = fmt.Errorf("the cluster has %v", got.Kinds)
		}
		return err
	})
}

func atLevel(level uint32) func(*node.Config) {
	return func(cfg *node.Config) { cfg.FeatureLevel = level }
}

func TestAKindKeepsItsIDsWhileItIsDown(t *testing.T) {
	for _, level := range []uint32{raftfsm.ProtectionFeatureLevel, raftfsm.ProgramFeatureLevel} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
				shop, _, mailer := c.Three(inProduction, atLevel(level))
				c.Must(shop.Declare(c.Ctx, named("order-*", "shop")), mailer.Declare(c.Ctx, named("order-mail-*", "mailer")))
				c.Stop(mailer)
				awaitKinds(c, shop, admin.Kind{Pattern: "order-*", Instances: 1}, admin.Kind{Pattern: "order-mail-*"})
				c.Must(refusedWith(call(c, shop, "order-mail-7"), wire.Unavailable, `no instance of the kind "order-mail-*"`))
				c.Must(refusedWith(call(c, person(c, shop, "eve"), "order-mail-7"), wire.Forbidden, `"user:order-mail-*"`))
				_, err := tryPerson(c, shop, "order-mail-7/phone")
				c.Must(refusedWith(err, wire.BadToken, "imctl kind remove"))

				restarted := make(chan error, 1)
				time.AfterFunc(time.Second, func() { restarted <- c.Named("n2").Declare(c.Ctx, named("order-mail-*", "mailer")) })
				reply, err := shop.Request(c.Ctx, client.ToClient("order-mail-7"), nil, client.WithTimeout(15*time.Second))
				if c.Must(err, <-restarted); string(reply.Payload) != "mailer" {
					t.Errorf("a call that has waited for the restart is answered by the %s", reply.Payload)
				}
			})
		})
	}
}

func TestAKindIsPublicWhileAllItsInstancesAre(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, n3 := c.Three(inProduction)
		eve := person(c, n1, "eve")
		c.Must(n2.Declare(c.Ctx, public(named("room-*", "old"))), call(c, eve, "room-1"))
		c.Must(n3.Declare(c.Ctx, named("room-*", "new")))
		c.Must(refusedWith(call(c, eve, "room-1"), wire.Forbidden, "declare the kind as public"))
		c.Must(n1.Declare(c.Ctx, public(named("room-*", "old"))))
		awaitKinds(c, n1, admin.Kind{Pattern: "room-*", Instances: 3})
		c.Stop(n3)
		awaitKinds(c, n1, admin.Kind{Pattern: "room-*", Public: true, Instances: 2})
		c.Must(call(c, eve, "room-2"))
	})
}

func TestKindsOutlastAnUpgradeAndARestore(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("lost", inProduction, atLevel(raftfsm.ProtectionFeatureLevel))
		c.Must(n.Declare(c.Ctx, public(named("room-*", ""))), n.Declare(c.Ctx, node.Kind{Pattern: "device-*", SelfHeld: true}))
		_, err := n.Send(c.Ctx, "bob", nil, client.Keep())
		c.Must(err)
		want := []admin.Kind{{Pattern: "device-*", SelfHeld: true}, {Pattern: "room-*", Public: true}}
		backups := [][]byte{c.Backup(n)}
		n = restartWith(c, "lost", atLevel(0))
		_, err = n.Parts().RaiseFeatureLevel(c.Ctx)
		c.Must(err)
		awaitKinds(c, n, want...)
		backups = append(backups, c.Backup(n))
		c.Stop(n)
		for i, backup := range backups {
			n = c.Found(fmt.Sprint("n", i), inProduction)
			c.Must(n.Parts().Restore(c.Ctx, bytes.NewReader(backup), false))
			awaitKinds(c, n, want...)
			c.Must(testcluster.IsError(c.API(n).RemoveKind(c.Ctx, "room-*", false), "stored without names"))
			c.Stop(n)
		}
	})
}

func TestOneUserOpensATenthOfAKind(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, rooms := c.Found("n1", inProduction), public(named("room-*", ""))
		rooms.Limit, rooms.Idle = 20, 2*time.Second
		c.Must(n.Declare(c.Ctx, rooms))
		eve, tablet := person(c, n, "eve/phone"), person(c, n, "eve/tablet")
		c.Must(call(c, eve, "room-1"), call(c, eve, "room-2"))
		c.Must(refusedWith(call(c, tablet, "room-3"), wire.Overloaded, "raise the kind's limit"))
		c.Must(call(c, person(c, n, "bob"), "room-3"), call(c, eve, "room-3"))
		bot := person(c, n, "bot", "user:room-*")
		c.Must(call(c, bot, "room-4"), call(c, bot, "room-5"), call(c, bot, "room-6"))
		c.Until("her ids to be idle", func() error { return call(c, eve, "room-7") })
	})
}

func TestStoredMessagesOfOneUserFillNoKind(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, rooms := c.Found("n1", inProduction), public(named("room-*", ""))
		rooms.Limit, rooms.Sync = 20, &node.Sync{}
		c.Must(n.Declare(c.Ctx, rooms))
		eve := person(c, n, "eve")
		for i := range 18 {
			id := fmt.Sprint("room-stored-", i)
			eve.Stores(client.ToClient(id), "hi")
			c.Until("its start", func() error { _, err := n.Where(c.Ctx, id); return err })
		}
		c.Must(call(c, eve, "room-1"), call(c, eve, "room-2"))
		bob := person(c, n, "bob")
		c.Until("a place for another user", func() error { return call(c, bob, "room-3") })
	})
}

func TestAPrivateKindRunsNoEarlierMessageOfAStranger(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", inProduction)
		person(c, n, "eve").Stores(client.ToClient("order-17"), "ship")
		_, err := n.Send(c.Ctx, "order-17", []byte("charge"), client.Keep())
		c.Must(err)
		jobs := make(chan string, 2)
		_, err = c.API(n).AddKind(c.Ctx, "order-*")
		c.Must(err, n.Declare(c.Ctx, node.Kind{Pattern: "order-*", Sync: &node.Sync{}, Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Message: func(m node.Message) { jobs <- string(m.Payload) }}, nil
		}}))
		if first := <-jobs; first != "charge" {
			t.Errorf("the order got the job %q", first)
		}
	})
}

func TestOnlyServersSeeTheErrorOfOpen(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", inProduction)
		c.Must(n.Declare(c.Ctx, node.Kind{Pattern: "room-*", Public: true, Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{}, errors.New("password rejected")
		}}))
		for i, user := range []*testcluster.User{person(c, n, "eve"), person(c, n, "ann", "user:room-*")} {
			if err := call(c, user, fmt.Sprint("room-", i)); !errors.Is(err, client.ErrUnavailable) || strings.Contains(err.Error(), "password") {
				t.Errorf("a user gets %v", err)
			}
		}
		c.Must(refusedWith(call(c, n, "room-7"), wire.Unavailable, "password rejected"))
	})
}

func TestAPersonTakesNoIDOfAProgram(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1, n2, _ := c.Three(inProduction)
		hold := func(id string, h node.Handler) *node.Held {
			h.Message = func(m node.Message) { m.Reply(nil) }
			held, err := n1.Hold(c.Ctx, id, h)
			c.Must(err, n2.Parts().Everywhere(c.Ctx, n1.Parts().Table.Applied()))
			return held
		}
		lurker := person(c, n1, "pump/early")
		pump, socket := hold("pump", node.Handler{Conn: io.NopCloser(nil)}), hold("bob", node.Handler{Conn: io.NopCloser(nil), ShowsSender: true})
		lurker.Sees("its end", testcluster.ClosedWith(wire.Kicked))
		for _, at := range []*node.Node{n1, n2} {
			for _, id := range []string{"pump", "pump/phone", "bob"} {
				_, err := tryPerson(c, at, id)
				c.Must(refusedWith(err, wire.Forbidden, "a person needs another name"))
			}
		}
		c.Must(call(c, person(c, n2, "bob/phone"), "bob"), pump.Context().Err(), socket.Context().Err())

		issued, err := c.API(n2).ServerToken(c.Ctx, wire.ClientID{ID: "pump"}, time.Hour, auth.Lists{})
		c.Must(err, socket.Release())
		mustDialWith(c, n2, "pump", issued.Token)
		<-pump.Lost()
		person(c, n2, "bob")
	})
}

func TestAKindTakesNoNameOfAPerson(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", inProduction, store)
		keep := func(from *testcluster.User, to string) {
			_, err := from.Send(c.Ctx, to, []byte("hi"), client.Keep())
			c.Must(err, from.Close(c.Ctx))
		}
		person(c, n, "team-lead/phone")
		keep(person(c, n, "account-manager"), "bob")
		keep(person(c, n, "bob"), "sales-ann")
		_, err := n.Send(c.Ctx, "order-17", []byte("a job before the first instance"), client.Keep())
		c.Must(err)
		c.AwaitNoRoute(n, "account-manager")
		for pattern, name := range map[string]string{"team-*": "team-lead", "account-*": "account-manager", "sales-*": "sales-ann"} {
			c.Must(refusedWith(n.Declare(c.Ctx, named(pattern, "")), wire.Refused, name))
		}
		person(c, n, "account-manager")

		_, err = c.API(n).AddKind(c.Ctx, "sales-*")
		c.Must(err, n.Declare(c.Ctx, named("sales-*", "")), n.Declare(c.Ctx, named("order-*", "")))
		awaitKinds(c, n, admin.Kind{Pattern: "order-*", Instances: 1}, admin.Kind{Pattern: "sales-*", Instances: 1})
	})
}

func TestRemovingAKind(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", inProduction, store)
		for _, pattern := range []string{"a-*", "a-state-*", "a-job-*", "a-alarm-*"} {
			c.Must(n.Declare(c.Ctx, node.Kind{Pattern: pattern, SelfHeld: true}))
		}
		c.Must(testcluster.IsError(c.API(n).RemoveKind(c.Ctx, "a-*", true), "still declares"))
		h, err := n.Hold(c.Ctx, "a-state-1", node.Handler{})
		c.Must(err)
		_, err = h.Load(c.Ctx)
		c.Must(err, h.Save(c.Ctx, []byte("1")))
		_, err = n.Send(c.Ctx, "a-job-1", nil, client.Keep())
		c.Must(err)
		_, err = n.Send(c.Ctx, "a-alarm-1", []byte("ring"), client.Schedule("k", time.Now().Add(time.Hour)))
		c.Must(err)

		n = restartWith(c, "n1", store)
		api := c.API(n)
		c.Must(api.RemoveKind(c.Ctx, "a-*", false)) // the data is that of longer kinds
		for pattern, has := range map[string]string{"a-state-*": "a state", "a-job-*": "a job that waits", "a-alarm-*": "a scheduled message"} {
			c.Must(testcluster.IsError(api.RemoveKind(c.Ctx, pattern, false), has), api.RemoveKind(c.Ctx, pattern, true))
		}
		if err := api.RemoveKind(c.Ctx, "a-*", false); !admin.IsNotFound(err) {
			t.Errorf("a second removal: %v", err)
		}
		c.Must(refusedWith(call(c, n, "a-1"), wire.Offline, ""))
		person(c, n, "a-1")
	})
}
