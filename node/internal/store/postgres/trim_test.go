package postgres_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/postgres"
	"imroute/testdata/kit/pgrig"
)

func do(t *testing.T, s *postgres.Store, ops ...store.Op) {
	t.Helper()
	s.Append(ops, func(_ []store.Answer, err error) {
		if err != nil {
			t.Fatal(err)
		}
	})
}

// fill stores messages of alice to some users in turn.
func fill(t *testing.T, s *postgres.Store, messages, users, size int) {
	t.Helper()
	var ops []store.Op
	for i := range messages {
		to := store.Address{Name: fmt.Sprint("user", i%users)}
		ops = append(ops, store.Op{Kind: store.Send, From: "alice", To: to, Sender: 7, ID: uint64(i + 1), Payload: make([]byte, size)})
		if len(ops)*(size+500) > 500_000 || i == messages-1 {
			do(t, s, ops...)
			ops = nil
		}
	}
}

// recordDeletions makes the server note each row that is deleted, with its transaction.
func recordDeletions(server *pgrig.Server) {
	server.Exec(`create table deleted (tx xid8, size int);
		create function note() returns trigger language plpgsql as
			'begin insert into deleted select pg_current_xact_id(), size from gone; return null; end';
		create trigger note after delete on imroute.change referencing old table as gone for each statement execute function note()`)
}

// TestSmallDeletions: no transaction deletes much, whichever rule or op asks for it.
func TestSmallDeletions(t *testing.T) {
	for name, test := range map[string]struct {
		messages, users, size int
		rule                  store.Rules
		left                  string
	}{
		"age":                {12_000, 1, 10, store.Rules{Age: time.Hour}, "0"},
		"count":              {12_000, 1, 10, store.Rules{Count: 5001}, "5001"},
		"bytes":              {12_000, 1, 10, store.Rules{Bytes: 50_005}, "5000"},
		"many conversations": {12_000, 1200, 10, store.Rules{Count: 1}, "1200"},
		"large messages":     {40, 1, 1 << 20, store.Rules{Count: 1}, "1"},
	} {
		t.Run(name, func(t *testing.T) {
			server := start(t)
			s := open(t, server.URL("imroute"))
			recordDeletions(server)
			fill(t, s, test.messages, test.users, test.size)
			rule, err := wire.Marshal(test.rule)
			if err != nil {
				t.Fatal(err)
			}
			do(t, s, store.Op{Kind: store.Rule, Payload: rule})
			for from, first := []byte(nil), true; first || from != nil; first = false {
				var ops []store.Op
				if ops, from, err = s.Outdated(t.Context(), time.Now().Add(2*time.Hour), from); err != nil {
					t.Fatal(err)
				}
				do(t, s, ops...)
			}
			if got := server.Value("select count(*) from imroute.change where kind = 1"); got != test.left {
				t.Errorf("%s messages are left, want %s", got, test.left)
			}
			for what, most := range map[string]int{"count(*)": 3100, "sum(size)": 11 << 20} {
				got, _ := strconv.Atoi(server.Value("select " + what + " from deleted group by tx order by 1 desc limit 1"))
				if got == 0 || got > most {
					t.Errorf("the largest transaction deleted a %s of %d", what, got)
				}
			}
		})
	}
}

// TestSmallErasures: the marks and recalls of a deleted user go in small steps, too.
func TestSmallErasures(t *testing.T) {
	server := start(t)
	s := open(t, server.URL("imroute"))
	do(t, s, store.Op{Kind: store.Upgrade})
	recordDeletions(server)
	server.Exec("create trigger renamed after update on imroute.change referencing old table as gone for each statement execute function note()")
	const messages = 2500
	group, direct := store.Address{Kind: wire.ToGroup, Name: "g"}, store.Address{Name: "bob"}
	do(t, s, store.Op{Kind: store.Join, From: "alice", To: group})
	var id uint64
	for first := store.Seq(1); first <= messages; first += 250 {
		var ops []store.Op
		for seq := first; seq < first+250; seq++ {
			for _, to := range []store.Address{group, direct} {
				id++
				ops = append(ops, store.Op{Kind: store.Send, From: "alice", To: to, Sender: 1, ID: id}, store.Op{Kind: store.Read, From: "alice", To: to, Seq: seq})
			}
			ops = append(ops, store.Op{Kind: store.Recall, From: "alice", To: group, Seq: seq})
		}
		do(t, s, ops...)
	}
	const named = "select count(*) from imroute.change where author = 'alice' and kind < 5"
	before := server.Value(named)
	do(t, s, store.Op{Kind: store.Erase, From: "alice", To: group})
	if after := server.Value(named); after != before {
		t.Errorf("the refused erasure of a member left %s of %s rows", after, before)
	}
	do(t, s, store.Op{Kind: store.Leave, From: "alice", To: group})
	for _, to := range []store.Address{group, direct} {
		do(t, s, store.Op{Kind: store.Erase, From: "alice", To: to, Seq: messages})
	}
	if left := server.Value(named); left != "0" {
		t.Errorf("%s rows name the user", left)
	}
	if most, _ := strconv.Atoi(server.Value("select count(*) from deleted group by tx order by 1 desc limit 1")); most > 4000 {
		t.Errorf("one transaction changed %d rows", most)
	}
}
