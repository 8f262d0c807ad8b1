package storetest

import (
	"bytes"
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
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/base/system"
	"imroute/node/internal/test/kit/testcluster"
)

type sendFunc func(context.Context, string, []byte, ...client.SendOption) (client.Result, error)

// schedule wants a Schedule or an Unschedule to be stored, and returns the result's count.
func schedule(c *testcluster.Cluster, send sendFunc, to, text string, opts ...client.SendOption) int {
	c.T.Helper()
	r, err := send(c.Ctx, to, []byte(text), append(opts, client.WithTimeout(wire.MaxTimeout))...)
	if err != nil || r.Code != wire.Stored {
		c.T.Fatalf("%s: %+v, %v", text, r, err)
	}
	return r.Count
}

// toGroup is a sendFunc whose recipient is a group.
func toGroup(u *testcluster.User) sendFunc {
	return func(ctx context.Context, group string, payload []byte, opts ...client.SendOption) (client.Result, error) {
		return u.SendTo(ctx, client.ToGroup(group), payload, opts...)
	}
}

func overHTTP(c *testcluster.Cluster, at *node.Node, m admin.SendRequest) admin.SendResult {
	c.T.Helper()
	m.TimeoutMS = 60_000
	r, err := c.API(at).Send(c.Ctx, m)
	if err != nil || r.Code != wire.Stored {
		c.T.Fatalf("%+v: %+v, %v", m, r, err)
	}
	return r
}

func nextDue(c *testcluster.Cluster, at *node.Node, id string) time.Time {
	c.T.Helper()
	if s := c.Route(at, id).Scheduled; s != nil {
		return s.NextDue
	}
	return time.Time{}
}

func writerOf(c *testcluster.Cluster) (writer *node.Node) {
	c.Until("a writer", func() error {
		for _, writer = range c.Running() {
			if writer.Parts().Coordinator.Status().Writes {
				return nil
			}
		}
		return fmt.Errorf("there is none")
	})
	return writer
}

func TestScheduledMessages(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n1, n2, n3 := c.Three(store)
		alice, eve, bob := c.Dial("alice", n1), c.Dial("eve", n2), c.Reads("bob", 0, n1, n2, n3)
		far := time.Now().Add(time.Hour).Truncate(time.Second)

		t.Log("servers share their keys, and each user has their own")
		schedule(c, n1.Send, "bob", "replaced", client.Schedule("close", far.Add(-time.Minute)))
		overHTTP(c, n2, admin.SendRequest{To: "bob", Payload: new("replaced too"), Schedule: "close", Due: far})
		schedule(c, alice.Send, "bob", "removed", client.Schedule("close", far.Add(time.Minute)))
		if removed := schedule(c, eve.Send, "bob", "", client.Unschedule("close")); removed != 0 || !nextDue(c, n3, "bob").Equal(far) {
			t.Errorf("eve has removed %d, and the next is due at %v", removed, nextDue(c, n3, "bob"))
		}
		if removed := schedule(c, alice.Send, "bob", "", client.Unschedule("close")); removed != 1 {
			t.Errorf("alice has removed %d", removed)
		}
		schedule(c, n3.Send, "bob", "removed", client.Schedule("other", far))
		for _, want := range []uint32{1, 0} {
			if r := overHTTP(c, n1, admin.SendRequest{To: "bob", Unschedule: "other"}); r.Count != want {
				t.Errorf("the back end has removed %d, want %d", r.Count, want)
			}
		}

		t.Log("a message outlives its sender and the writer")
		due := time.Now().Add(3 * time.Second)
		schedule(c, alice.Send, "bob", "overdue", client.Schedule("past", due.Add(-time.Hour)), client.KeepOnce("order-1"))
		if m := bob.Gets("alice:overdue"); !alice.HasKey(m, "order-1") {
			t.Errorf("the message has lost its key: %v", m.ID)
		}
		schedule(c, alice.Send, "bob", "again", client.Schedule("past", due.Add(-time.Hour)), client.KeepOnce("order-1"))
		schedule(c, alice.Send, "bob", "due", client.Schedule("later", due))
		last := overHTTP(c, n2, admin.SendRequest{To: "bob", Payload: new("last"), Data: `[1]`, Schedule: "close", Due: due.Add(time.Millisecond)})
		alice.HangUp()
		c.Stop(writerOf(c))
		if m := bob.Gets("alice:due"); time.Now().Before(due) || m.Time.Before(due) {
			t.Errorf("a message for %v has the time %v", due, m.Time)
		}
		if m := bob.Gets("api:last"); m.Data != `[1]` || m.ID.String() != last.SeenID {
			t.Errorf("the message %s has come as %+v", last.SeenID, m)
		}
		if next := nextDue(c, c.Running()[0], "bob"); !next.IsZero() {
			t.Errorf("another message is due at %v", next)
		}
	})
}

func TestAlarmOfAnID(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, rang := c.Found("n1"), make(chan node.Message, 9)
		h, err := n.Hold(c.Ctx, "sensor", node.Handler{Sync: &node.Sync{}, Message: func(m node.Message) { rang <- m }})
		c.Must(err)
		var due time.Time
		for range 3 { // each sign of life puts the alarm off
			due = time.Now().Add(2500 * time.Millisecond)
			schedule(c, h.Send, "sensor", "silent", client.Schedule("silent", due))
			time.Sleep(2 * time.Second)
		}
		m := <-rang
		if late := time.Since(due); late < 0 || late > 20*time.Millisecond || m.From != hold.StoredSender {
			t.Errorf("the alarm came from %s, %v after its time", m.From, late)
		}
		if time.Sleep(10 * time.Second); len(rang) > 0 {
			t.Errorf("it came %d more times", len(rang))
		}
	})
}

func TestScheduledMessageOpensItsID(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, opened := c.Found("n1"), make(chan time.Time, 9)
		open := func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Message: func(node.Message) { opened <- time.Now() }}, nil
		}
		c.Must(n.Declare(c.Ctx, node.Kind{Pattern: "room-*", Sync: &node.Sync{}, Open: open}))
		due := time.Now().Add(2 * time.Second)
		schedule(c, n.Send, "room-7", "", client.Schedule("close", due))
		c.Until("the handler", func() error {
			if len(opened) == 0 {
				return errors.New("it has no message")
			}
			return nil
		})
		if at := <-opened; at.Before(due) {
			t.Errorf("a message for %v came at %v", due, at)
		}
	})
}

func TestAccessIsCheckedAgainWhenAMessageIsDue(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		api, team := c.API(n), wire.Topic{Kind: wire.TopicGroup, Name: "team"}
		c.SetAccess(n, team, admin.AccessMembers)
		c.AddMembers(n, team, "bob", "alice", "leaver")
		bob, due := c.Reads("bob", 0, n), time.Now().Add(20*time.Second)
		soon := client.Schedule("k", due)
		if r, _ := toGroup(c.Dial("outsider", n))(c.Ctx, "team", nil, soon); r.Code != wire.Forbidden {
			t.Errorf("an outsider's message is %v", r.Code)
		}
		schedule(c, toGroup(c.Dial("leaver", n)), "team", "no member", soon)
		schedule(c, c.Dial("banned", n).Send, "bob", "banned", soon)
		schedule(c, c.Dial("blocked", n).Send, "bob", "blocked", soon)
		schedule(c, toGroup(c.Dial("alice", n)), "team", "allowed", client.Schedule("k", due.Add(time.Second)))
		_, err := api.Ban(c.Ctx, wire.ClientID{ID: "banned"}, 0, "")
		c.Must(err, api.RemoveMember(c.Ctx, "team", wire.ClientID{ID: "leaver"}), api.Block(c.Ctx, wire.ClientID{ID: "bob"}, "blocked"))
		time.Sleep(time.Until(due))
		bob.Gets("alice:allowed")
		if incidents := fmt.Sprint(c.Route(n, "leaver").Incidents); !strings.Contains(incidents, "its scheduled message is deleted") {
			t.Errorf("operators are told %s", incidents)
		}
		if next := nextDue(c, n, "bob"); !next.IsZero() {
			t.Errorf("a refused message is still due at %v", next)
		}
	})
}

func TestSchedulesGoWithTheirUserOrRoom(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store)
		api, alice, later := c.API(n), c.Dial("alice", n), client.Schedule("k", time.Now().Add(time.Hour))
		exported := func(user string) string {
			var lines strings.Builder
			c.Must(api.ExportUser(c.Ctx, wire.ClientID{ID: user}, &lines))
			return lines.String()
		}
		schedule(c, alice.Send, "bob", "from her", later)
		schedule(c, n.Send, "alice", "to her", later)
		overHTTP(c, n, admin.SendRequest{From: "carol", Kind: "group", To: "team", Payload: new("to the room"), Schedule: "k", Due: time.Now().Add(time.Hour)})
		if lines := exported("alice"); !strings.Contains(lines, `"scheduled"`) || !strings.Contains(lines, "from her") || strings.Contains(lines, "to her") {
			t.Errorf("the export is %s", lines)
		}
		_, err := api.ForgetUser(c.Ctx, wire.ClientID{ID: "alice"})
		c.Must(err)
		if !nextDue(c, n, "alice").IsZero() || !nextDue(c, n, "bob").IsZero() || !strings.Contains(exported("carol"), "to the room") {
			t.Error("the deletion of a user has removed too few schedules, or too many")
		}
		if c.Must(api.DeleteGroup(c.Ctx, "", "team")); strings.Contains(exported("carol"), "to the room") {
			t.Error("a message is scheduled for a deleted room")
		}
	})
}

func TestDueMessageWaitsForALoweredQuota(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, due := c.Found("n1"), time.Now().Add(5*time.Second)
		api, bob := c.API(n), c.Reads("bob", 0, n)
		schedule(c, n.Send, "bob", "kept", client.Schedule("k", due))
		c.Must(api.SetStoreQuota(c.Ctx, "", 1))
		if r, _ := n.Send(c.Ctx, "bob", nil, client.Schedule("other", due)); r.Code != wire.Full {
			t.Errorf("a further message is %v", r.Code)
		}
		c.Until("the postponement", func() error {
			if next := nextDue(c, n, "bob"); next.Sub(due) < time.Second {
				return fmt.Errorf("the message is due at %v", next)
			}
			return nil
		})
		c.Must(api.RemoveStoreQuota(c.Ctx, ""))
		bob.Gets(hold.StoredSender + ":kept")
	})
}

func TestScheduleSurvivesARestore(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, due := c.Found("n1"), time.Now().Add(20*time.Second)
		schedule(c, n.Send, "bob", "kept", client.Schedule("k", due))
		backup := c.Backup(n)
		schedule(c, n.Send, "bob", "", client.Unschedule("k"))
		schedule(c, n.Send, "bob", "lost", client.Schedule("later", due.Add(time.Second)))
		time.Sleep(time.Until(due) + 2*time.Second) // the writer's scan passes the due time
		c.Must(c.API(n).Restore(c.Ctx, bytes.NewReader(backup), int64(len(backup)), true))
		c.Reads("bob", 0, n).Gets(hold.StoredSender + ":kept")
	})
}

func TestWritersClockSendsNothingEarly(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		trueTime := func() time.Time { return time.Now().AddDate(30, 0, 0) } // a clock in the year 2000 counts as not set
		offsets := map[string]*atomic.Int64{}
		n1, _, _ := c.Three(func(cfg *node.Config) {
			offset := new(atomic.Int64)
			offsets[cfg.Name] = offset
			cfg.Host = &system.Host{Now: func() time.Time { return trueTime().Add(time.Duration(offset.Load())) }}
		})
		bob := c.Reads("bob", 0, n1)
		for _, ahead := range []time.Duration{4 * time.Second, 40 * 24 * time.Hour} {
			due := trueTime().Add(15 * time.Second)
			schedule(c, n1.Send, "bob", "due", client.Schedule("k", due))
			offsets[writerOf(c).Name()].Store(int64(ahead))
			bob.Gets(hold.StoredSender + ":due")
			if late := trueTime().Sub(due); late < 0 || late > 100*time.Millisecond {
				t.Errorf("with a clock that is %v ahead, the message came %v after its time", ahead, late)
			}
		}
	})
}

func TestLimitsOfAScheduledMessage(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, now := c.Found("n1"), time.Now()
		alice, longest := c.Dial("alice", n), strings.Repeat("k", 255)
		schedule(c, alice.Send, "bob", strings.Repeat("x", 64<<10), client.Schedule(longest, now.AddDate(9, 11, 0)))
		for _, row := range []struct {
			want    string
			payload int
			opts    []client.SendOption
		}{
			{"at most 65536 bytes", 64<<10 + 1, []client.SendOption{client.Schedule("k", now)}},
			{"more than 10 years", 0, []client.SendOption{client.Schedule("k", now.AddDate(10, 1, 0))}},
			{"due time is zero", 0, []client.SendOption{client.Schedule("k", time.Time{})}},
			{"due time is zero", 0, []client.SendOption{client.Schedule("k", time.Unix(0, 0))}},
			{"want 1 to 255 bytes", 0, []client.SendOption{client.Schedule(longest+"k", now)}},
			{"want 1 to 255 bytes", 0, []client.SendOption{client.Schedule("", now)}},
			{"want 1 to 255 bytes", 0, []client.SendOption{client.Unschedule("")}},
			{"unschedule takes no", 1, []client.SendOption{client.Unschedule("k")}},
			{"forward others", 0, []client.SendOption{client.Schedule("k", now), client.PassOn(client.Ref{To: "bob", Seq: 1})}},
		} {
			_, err := alice.Send(c.Ctx, "bob", make([]byte, row.payload), row.opts...)
			c.Must(testcluster.IsError(err, row.want))
		}
		for want, m := range map[string]admin.SendRequest{
			"missing or zero":       {To: "bob", Schedule: "k"},
			"due time is zero":      {To: "bob", Schedule: "k", Due: time.Unix(0, 0)},
			`needs "schedule"`:      {To: "bob", Due: now},
			`"unschedule" takes no`: {To: "bob", Unschedule: "k", Due: now},
			"control characters":    {To: "bob", Schedule: "a\x00b", Due: now},
			"more than 10 years":    {To: "bob", Schedule: "k", Due: time.UnixMilli(now.Unix())},
			"names a device":        {To: "bob/phone", Schedule: "k", Due: now},
			"a user or a group":     {Kind: "all", Schedule: "k", Due: now},
		} {
			m.Payload = new("")
			_, err := c.API(n).Send(c.Ctx, m)
			c.Must(testcluster.IsError(err, want))
		}
	})
}

func TestOverdueMessagesLeaveTheStoreTime(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		const count = 2000
		n, due := c.Found("n1"), time.Now().Add(10*time.Second)
		alice, results := c.Dial("alice", n), make(chan client.Result, count)
		for i := range count {
			_, err := alice.SendToAsync(client.ToClient("bob"), fmt.Append(nil, i), wire.AckOwner, time.Minute,
				func(r client.Result) { results <- r }, client.Schedule(fmt.Sprint(i), due))
			c.Must(err)
		}
		for range count {
			c.Must((<-results).Err())
		}
		bob := c.Reads("bob", 0, n)
		bob.Gets("alice:0")
		between := alice.Stores(client.ToClient("carol"), "no need to wait")
		var last client.Message
		for i := 1; i < count; i++ {
			last = bob.Gets(fmt.Sprint("alice:", i))
		}
		if behind := last.At - between.At; between.At > last.At || behind < count/2 {
			t.Errorf("another message was stored at %d, and the backlog ended at %d", between.At, last.At)
		}
	})
}
