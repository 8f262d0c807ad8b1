package contracttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

func TestUnreadForTheMQTTState(t *testing.T) {
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		checkUnread(t, g)
		checkManyConversations(t, g)
	})
	t.Run("postgres", func(t *testing.T) {
		s := openPostgres(t, pgrig.Start(t).URL("imroute"))
		checkUnread(t, s)
		checkManyConversations(t, s)
	})
}

// checkUnread stores messages of each kind that a session of bob must or must not get.
func checkUnread(t *testing.T, s withMQTTState) {
	t.Helper()
	var id uint64
	send := func(from, recipient, text string) store.Op {
		id++
		return store.Op{Kind: store.Send, Tenant: "t", From: from, To: to(recipient), Sender: 1, ID: id, Payload: []byte(text)}
	}
	team := store.Address{Kind: wire.ToGroup, Name: "team"}
	ops := []store.Op{
		send("ann", "bob", "withheld"), send("ann", "bob", "other tenant"), send("ann", "", "group"),
		send("ann", "bob", "read"), send("ann", "bob", "a"), send("cy", "bob", "b"), send("bob/web", "ann", "own"),
		send("cy", "bob", "recalled"), send("bob/web", "bob", "c"), send("ann/phone", "bob", "d"), send("ann", "cy", "other user"),
	}
	ops[0].Withheld, ops[1].Tenant, ops[2].To = true, "u", team
	ops[0].From = "troll"
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	appendOps(t, s, store.Op{Kind: store.Join, Tenant: "t", From: "bob", To: team})
	stored := appendOps(t, s, ops...)
	appendOps(t, s,
		store.Op{Kind: store.Read, Tenant: "t", From: "bob", To: to("ann"), Seq: stored[3].Seq},
		store.Op{Kind: store.Recall, Tenant: "t", From: "cy", To: to("bob"), Seq: stored[7].Seq},
	)
	appendOps(t, s, openOp("bob", nil), subscribeOp("bob", "", "$u/bob"), send("ann", "bob", "e"))

	err := s.ReadMQTTState(t.Context(), func(l *mqttstate.State, rows mqttstate.Rows) error {
		f, err := l.Fetch(rows, []mqttstate.Cursor{{Tenant: "t", ID: "bob", Epoch: 1}})
		if err != nil {
			return err
		}
		var got []string
		for _, item := range f.Parts[0].Items {
			m, err := f.Messages[item.Message].Decode()
			if m == nil {
				return fmt.Errorf("a message is gone: %v", err)
			}
			got = append(got, string(m.Payload))
		}
		if strings.Join(got, " ") != "a b c d e" {
			t.Errorf("the queue has %q", got)
		}
		for limit := 1; limit <= 4; limit++ {
			want := []uint64{f.Messages[4].At, f.Messages[3].At, f.Messages[2].At}[:min(limit, 3)]
			latest, err := rows.Unread("t", "bob", uint64(stored[5].At), limit)
			if err != nil || !slices.Equal(latest, want) {
				t.Errorf("the latest %d after b: %v, %v, want %v", limit, latest, err, want)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// checkManyConversations: all copies wait while a subscription looks at its user's conversations, and
// a client can begin any number of those.
func checkManyConversations(t *testing.T, s withMQTTState) {
	t.Helper()
	if !tier.RunsLong() {
		return
	}
	var ops []store.Op
	for i := range uint64(mqttstate.MaxUnreadConversations + 100) {
		ops = append(ops, store.Op{Kind: store.Send, Tenant: "t", From: fmt.Sprint("fan", i), To: to("star"), Sender: 2, ID: i + 1})
	}
	for some := range slices.Chunk(ops, 1000) {
		appendOps(t, s, some...)
	}
	err := s.ReadMQTTState(t.Context(), func(_ *mqttstate.State, rows mqttstate.Rows) error {
		found, err := rows.Unread("t", "star", 0, len(ops))
		if len(found) != mqttstate.MaxUnreadConversations {
			t.Errorf("%d conversations were read, want %d", len(found), mqttstate.MaxUnreadConversations)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
