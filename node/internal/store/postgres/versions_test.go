package postgres

import (
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// TestLongTransactionSlowsNothing: the same rows change again and again, and the server keeps all their versions.
func TestLongTransactionSlowsNothing(t *testing.T) {
	r := newRig(t)
	olaf := store.Address{Name: "olaf"}
	var seq store.Seq
	write := func() {
		seq++
		r.apply(r.message("ada", olaf), store.Op{Kind: store.Read, From: "olaf", To: store.Address{Name: "ada"}, Seq: seq})
	}
	read := func() {
		_, err := r.Ask(t.Context(), store.PageQuery{User: "olaf", With: store.Address{Name: "ada"}, Limit: 1}, 0)
		r.must(err)
	}
	repeat := func(n int, work func()) func() {
		return func() {
			for range n {
				work()
			}
		}
	}
	repeat(120, write)()
	const probes = 20
	writes, reads := r.cost(pagesRead, repeat(probes, write)), r.cost(pagesRead, repeat(probes, read))
	r.holdSnapshot()
	repeat(600, write)()
	laterWrites, laterReads := r.cost(pagesRead, repeat(probes, write)), r.cost(pagesRead, repeat(probes, read))
	t.Logf("pages for %d batches: %d, then %d; for as many reads: %d, then %d", probes, writes, laterWrites, reads, laterReads)
	if 2*laterWrites > 3*writes || 2*laterReads > 3*reads {
		t.Error("the cost grows with the commits")
	}
}

// TestCounterIsReplaced: a role that may not do that stores messages too, and all functions count the same.
func TestCounterIsReplaced(t *testing.T) {
	r := newRig(t)
	const replaced = "select count(*) from pg_proc where proname = 'count_usage' and prosrc like '%ctid%'"
	r.server.Exec("create or replace function imroute.count_usage() returns trigger language plpgsql as $$"+firstCounter+"$$",
		"create role guest login; grant usage on schema imroute to guest; grant all on all tables in schema imroute to guest")
	count := func(name string) {
		to := group(name)
		r.apply(r.message("ann", to), r.message("ann", to), r.message("ann", to))
		r.apply(store.Op{Kind: store.Recall, From: "ann", To: to, Seq: 3}, store.Op{Kind: store.Forget, From: "-", To: to, Seq: 1})
		got := r.server.Value("select bytes || ' ' || messages from imroute.usage")
		if want := r.server.Value("select sum(size) || ' ' || count(*) from imroute.change where kind = 1"); got != want {
			t.Errorf("%s has counted %s, want %s", name, got, want)
		}
	}
	for want, role := range []string{"guest", "imroute"} {
		r.open(r.server.URL(role))
		count(role)
		if got := r.number(replaced); got != want || r.Failure() != nil {
			t.Errorf("%s has replaced %d functions: %v", role, got, r.Failure())
		}
	}
	sample, err := os.ReadFile("../../../../testdata/formats/8/counter/function.sql")
	r.must(err)
	r.server.Exec(string(sample))
	count("frozen")
}

// BenchmarkLongTransaction compares the time of a stored message after 200,000 commits during a dump with the
// usual one. The messages go to some conversations in turn. The node would need many minutes for those commits,
// so the server makes them itself: each updates the rows that a message does.
func BenchmarkLongTransaction(b *testing.B) {
	for _, conversations := range []int{1, 101} {
		b.Run(fmt.Sprint("conversations=", conversations), func(b *testing.B) {
			usual, dumped := newRig(b), newRig(b)
			for i := range conversations {
				usual.apply(usual.message("ada", userNumber(i)))
				dumped.apply(dumped.message("ada", userNumber(i)))
			}
			dumped.holdSnapshot()
			for range 20 {
				dumped.server.Exec(fmt.Sprintf(`do $$ begin
					set enable_seqscan = off;
					for i in 1..10000 loop
						update imroute.progress set last = last %s;
						update imroute.usage set bytes = bytes where ctid = (select tuple from %s as u);
						update imroute.sender set id = id where ctid = (select tuple from %s as s);
						update imroute.conversation set at = at where ctid = (select tuple from %s as c);
						commit;
					end loop;
				end $$`, isProgressRow, usageRows.find("''"), senderRows.find("7"), conversationRows.find(fmt.Sprintf("'/ada/user' || i %% %d", conversations))))
			}
			var took [2]time.Duration
			for i := 0; b.Loop(); i++ {
				for which, r := range []*rig{usual, dumped} {
					began := time.Now()
					r.apply(r.message("ada", userNumber(i%conversations)))
					took[which] += time.Since(began)
				}
			}
			b.ReportMetric(float64(took[0].Microseconds())/float64(b.N), "µs/usual")
			b.ReportMetric(float64(took[1])/float64(took[0]), "dumped/usual")
		})
	}
}

// A row that no longer fits its page gets a new entry in the primary key, whose check still passes the old versions.
func TestLongTransactionHardlySlowsCommits(t *testing.T) {
	for _, size := range []int{100, 1000, 20_000} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			r, id, random := newRig(t), wire.ClientID{ID: "counter"}, rand.NewChaCha8([32]byte{})
			r.apply(store.FenceStateOp(id))
			ask := func(q store.Query) (store.Reply, error) { return r.Ask(t.Context(), q, 0) }
			state, err := store.ReadIDState(ask, id)
			r.must(err)
			saving := store.Saving{Next: state.Version, Value: make([]byte, size)}
			commit := func(count int) func() {
				return func() {
					for range count {
						_, _ = random.Read(saving.Value)
						saving.Version, saving.Next = saving.Next, saving.Next+1
						saving.Receipt = store.ReceiptOf(&handover.MessageName{ID: wire.MessageID{Instance: 1, Counter: saving.Next}}, time.Now())
						r.apply(saving.Op(id))
					}
				}
			}
			const probes = 100
			commit(20)()
			usual := r.cost(pagesRead, commit(probes))
			r.holdSnapshot()
			commit(600)()
			later := r.cost(pagesRead, commit(probes))
			t.Logf("pages for a commit: %d, then %d", usual/probes, later/probes)
			if state, err = store.ReadIDState(ask, id); err != nil || state.Version != saving.Next {
				t.Fatalf("the last commit is missing: %v", err)
			}
			if later > 2*usual {
				t.Error("the cost grows with the commits")
			}
		})
	}
}
