package contracttest

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/testdata/kit/pgrig"
)

// inEachStore runs a test with a new, empty store of each kind.
func inEachStore(t *testing.T, test func(*testing.T, testStore)) {
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		test(t, g)
	})
	t.Run("postgres", func(t *testing.T) {
		test(t, openPostgres(t, pgrig.Start(t).URL("imroute")))
	})
}

func TestQuota(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		id := uint64(0)
		message := func(tenant string, counts int) store.Op {
			id++
			payload := make([]byte, counts-store.MessageBytes)
			return store.Op{Kind: store.Send, Tenant: tenant, From: "alice", To: to("bob"), Sender: id, ID: 1, Payload: payload}
		}
		want := func(what, codes string, ops ...store.Op) {
			t.Helper()
			var got []string
			for _, a := range appendOps(t, s, ops...) {
				got = append(got, a.Code.String())
			}
			if strings.Join(got, " ") != codes {
				t.Errorf("%s: %v, want %s", what, got, codes)
			}
		}
		quota := func(tenant string, bytes store.Seq) {
			appendOps(t, s, store.Op{Kind: store.Quota, Tenant: tenant, Seq: bytes})
		}
		old := message("a", 400)
		want("before the upgrade", "stored", old)
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		quota(store.EveryTenant, 1000)
		quota("b", 200)
		quota("c", store.Unlimited)
		want("in one batch", "stored full stored full", message("a", 300), message("a", 301), message("a", 300), message("a", 100))
		want("a repeat", "stored", old)
		want("a join", "full", store.Op{Kind: store.Join, Tenant: "a", From: "alice", To: to("#team")})
		want("other tenants", "stored full stored stored", message("", 1000), message("b", 201), message("b", 200), message("c", 5000))

		refused := message("a", 300)
		want("still full", "full", refused)
		want("a recall", "ok", store.Op{Kind: store.Recall, Tenant: "a", From: "alice", To: to("bob"), Seq: 1})
		want("the payload is free", "stored full", refused, message("a", 100))
		appendOps(t, s, store.Op{Kind: store.Forget, Tenant: "a", From: "alice", To: to("bob"), Seq: 2})
		want("deleted messages are free", "stored full", message("a", 400), message("a", 100))
		quota("b", 0)
		want("the usual quota again", "stored", message("b", 800))

		usage := []store.Usage{
			{Bytes: 1000, Messages: 1},
			{Tenant: store.EveryTenant, Quota: 1000},
			{Tenant: "a", Bytes: 1000, Messages: 3},
			{Tenant: "b", Bytes: 1000, Messages: 2},
			{Tenant: "c", Bytes: 5000, Messages: 1, Quota: store.Unlimited},
		}
		if got := askStore(t, s, store.Question{Usage: true}).Usage; !slices.Equal(got, usage) {
			t.Errorf("usage %+v, want %+v", got, usage)
		}
	})
}

// TestUsageIsWhatIsStored compares the counts with the messages after random ops of all kinds.
func TestUsageIsWhatIsStored(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		random := rand.New(rand.NewPCG(1, 2))
		next := storetest.Chatter(random)
		const upgradeAt = 20
		for round := range 150 {
			var ops []store.Op
			for range random.IntN(30) {
				o := next()
				o.Tenant = []string{"", "t"}[random.IntN(2)]
				switch o.Kind {
				case store.Renew: // the other ops would no longer name any message
					continue
				case store.Expire:
					o.Seq = store.Seq(random.Uint64N(uint64(s.Last())/2 + 1))
				case store.Recall, store.Forget:
					o.Seq = store.Seq(random.IntN(round/2 + 2))
				}
				ops = append(ops, o)
			}
			if round == upgradeAt {
				ops = append(ops, store.Op{Kind: store.Upgrade})
			}
			appendOps(t, s, ops...)
			if round < upgradeAt {
				continue
			}
			got := map[string]store.Usage{}
			for _, u := range askStore(t, s, store.Question{Usage: true}).Usage {
				got[u.Tenant] = u
			}
			if want := countMessages(t, s); !maps.Equal(got, want) || len(want) == 0 {
				t.Fatalf("round %d: usage %+v, want %+v", round, got, want)
			}
		}
	})
}

func countMessages(t *testing.T, s testStore) map[string]store.Usage {
	all := map[string]store.Usage{}
	for _, c := range everything(t, s) {
		if c.Kind == store.Send {
			u := all[c.Tenant]
			all[c.Tenant] = store.Usage{Tenant: c.Tenant, Bytes: u.Bytes + store.MessageBytes + int64(len(c.Payload)), Messages: u.Messages + 1}
		}
	}
	return all
}

func TestIdleSendersAreRetired(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		idle := func(after time.Duration) (ops []store.Op, kept int) {
			t.Helper()
			search := s.(interface {
				IdleSenders(context.Context, time.Time, uint64) (store.IdleSenders, error)
			})
			for from, more := uint64(0), true; more; {
				page, err := search.IdleSenders(t.Context(), time.Now().Add(after), from)
				if err != nil {
					t.Fatal(err)
				}
				ops, kept = append(ops, page.Ops...), kept+page.Kept
				from, more = page.Next, page.Next != 0
			}
			return ops, kept
		}
		const deleted = store.MaxOutdated + 200
		var keyed []store.Op
		for random := rand.New(rand.NewPCG(1, 2)); len(keyed) < deleted; {
			keyed = append(keyed, store.Op{Kind: store.Send, From: "alice", To: to("bob"), Sender: random.Uint64(), ID: 1})
		}
		stays := store.Op{Kind: store.Send, From: "alice", To: to("carol"), Sender: 1, ID: 1}
		appendOps(t, s, keyed[:100]...) // these rows have no time
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		appendOps(t, s, append(slices.Clone(keyed[100:]), stays)...)
		appendOps(t, s, store.Op{Kind: store.Forget, From: "alice", To: to("bob"), Seq: deleted})

		if ops, kept := idle(store.SenderMemory - time.Hour); len(ops) > 0 || kept != deleted+1 {
			t.Fatalf("%d senders are retired too early, %d kept", len(ops), kept)
		}
		if a := appendOps(t, s, keyed[0])[0]; a.Code != wire.Gone {
			t.Errorf("a repeat of a deleted message is answered %v", a.Code)
		}
		ops, kept := idle(store.SenderMemory + time.Hour)
		if len(ops) != deleted || kept != 1 {
			t.Fatalf("%d senders are idle and %d kept, want %d and 1", len(ops), kept, deleted)
		}
		back := keyed[0] // this sender returns between the search and the deletion
		back.ID++
		first := appendOps(t, s, back)[0]
		appendOps(t, s, ops...)
		if ops, kept := idle(store.SenderMemory + time.Hour); len(ops) > 0 || kept != 2 {
			t.Errorf("%d idle and %d other rows are left, want 0 and 2", len(ops), kept)
		}
		if again := appendOps(t, s, back)[0]; again != first {
			t.Errorf("a repeat is answered %+v, want %+v", again, first)
		}
		if a := appendOps(t, s, keyed[1])[0]; a.Code != wire.Stored {
			t.Errorf("the key of a retired sender is answered %v", a.Code)
		}
	})
}
