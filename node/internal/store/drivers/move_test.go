package drivers_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/seed"
)

func TestMoveKnowsEveryKind(t *testing.T) {
	for kind := range store.Kind(math.MaxUint8) {
		if store.Known(kind) && makers[kind] == nil {
			t.Errorf("nothing shows that kind %d survives a move to PostgreSQL: add it to makers", kind)
		}
	}
}

// TestMove shares a database, so each restore also replaces the one before.
func TestMove(t *testing.T) {
	server := pgrig.Start(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *pgrig.Server)
	}{
		{"random histories", moveRandomHistories},
		{"releases", moveReleases},
		{"lost names", moveLostNames},
		{"schedules", moveSchedules},
		{"interrupted", moveInterrupted},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, server) })
	}
}

func moveRandomHistories(t *testing.T, server *pgrig.Server) {
	TestMoveKnowsEveryKind(t)
	writer, reader := openDatabase(t, server), openDatabase(t, server)
	random, kinds := rand.New(rand.NewPCG(seed.Of(t), 1)), slices.Sorted(maps.Keys(makers))
	moved := map[store.Kind]bool{}
	unmoved := func(k store.Kind) bool {
		traits := store.TraitsOf(k)
		return traits.Audience != store.Unheard && !traits.Transient && !moved[k]
	}
	for round := 0; !t.Failed() && (round < 4 || slices.ContainsFunc(kinds, unmoved)); round++ {
		if round == 40 {
			t.Fatalf("no history had a change of kind %d", kinds[slices.IndexFunc(kinds, unmoved)])
		}
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			s := &story{Rand: random, source: openSource(t)}
			s.tell(kinds, 200)
			if round%4 == 3 { // no change is left to supply a name
				s.apply(store.Expiry{UpTo: s.source.Last()}.Op())
			}
			moment := s.source.Last()
			must(t, writer.Restore(t.Context(), s.source.dump()))
			sameAnswers(t, s.source, reader, users, groups)
			sameUpkeep(t, s.source, writer)
			for _, c := range changesOf(t, s.source) {
				moved[c.Kind] = true
			}
			same(t, "repeated messages", answersOf(t, s.source.Append, s.sent...), answersOf(t, writer.Append, s.sent...))
			same(t, "repeated jobs", repeatJobs(t, s.source.Append, s.jobs, moment), repeatJobs(t, writer.Append, s.jobs, moment))

			last := s.sent[len(s.sent)-1]
			next := store.Op{Kind: store.Send, Tenant: last.Tenant, From: last.From, To: last.To, Sender: 9, ID: 1}
			if old, now := s.source.apply(next), answersOf(t, writer.Append, next)[0]; now.At <= old.At || now.Seq <= old.Seq {
				t.Errorf("the next message is %+v, but the former store may have given out %+v", now, old)
			}
		})
	}
}

// repeatJobs leaves out the positions after a moment. A job whose record has expired gets one, which differs between stores.
func repeatJobs(t *testing.T, add appendFunc, jobs []store.Op, moment store.At) []store.Answer {
	answers := answersOf(t, add, jobs...)
	for i := range answers {
		if answers[i].At > moment {
			answers[i].At = 0
		}
	}
	return answers
}

func moveReleases(t *testing.T, server *pgrig.Server) {
	db := openDatabase(t, server)
	files, err := filepath.Glob("../../../../testdata/formats/*/*/backup")
	if err != nil || len(files) == 0 {
		t.Fatalf("no samples: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimLeft(file, "./"), func(t *testing.T) {
			const headLength, head = 10, 18 // offsets in a backup of a cluster
			backup, err := os.ReadFile(file)
			must(t, err)
			backup = backup[head+binary.BigEndian.Uint32(backup[headLength:]):]
			from := openSource(t)
			must(t, from.RestoreBackup(t.Context(), bytes.NewReader(backup)))
			from.apply(store.Op{Kind: store.Upgrade})
			must(t, db.Restore(t.Context(), openDump(t, bytes.NewReader(backup))))
			users, groups := namesIn(changesOf(t, from))
			sameAnswers(t, from, db, users, groups)
			sameUpkeep(t, from, db)
		})
	}
}

// moveLostNames has a tenant whose changes have all expired, and a user who was only seen.
func moveLostNames(t *testing.T, server *pgrig.Server) {
	from, db := openSource(t), openDatabase(t, server)
	for i, o := range []store.Op{
		{Kind: store.Join, From: "ann", To: group(groups[0])},
		{Kind: store.Join, From: "ann", To: group(groups[1])},
		{Kind: store.Join, From: "cy", To: group(groups[1])},
		{Kind: store.Send, From: "cy", To: group(groups[1])},
		{Kind: store.Leave, From: "cy", To: group(groups[1])},
		{Kind: store.Send, From: "ann", To: store.Address{Name: "ann"}},
		{Kind: store.Send, From: "ann", To: store.Address{Name: users[1]}},
		{Kind: store.Forget, From: "ann", To: store.Address{Name: users[1]}, Seq: 1},
	} {
		o.Tenant, o.Sender, o.ID = "acme", 1, uint64(i)
		from.apply(o)
	}
	ann := wire.ClientID{ID: "ann"}
	from.apply(store.SetLastSeenOf(ann, 5), store.Expiry{UpTo: from.Last()}.Op())

	must(t, db.Restore(t.Context(), from.dump()))
	same(t, "the stored placeholder", "*f4c2ac6e4a52dbb9aac77233cc06820b/*", server.Value("select conversation from imroute.note where key = 'l'"))
	sameAnswers(t, from, openDatabase(t, server), users, groups)

	t.Log("ops find the rows as queries do")
	must(t, db.Restore(t.Context(), from.dump()))
	ops := []store.Op{{Kind: store.Join, Tenant: "acme", From: "ann", To: group(groups[0])}, store.DeleteLastSeenOf(ann)}
	same(t, ops, answersOf(t, from.Append, ops...), answersOf(t, db.Append, ops...))
	sameAnswers(t, from, db, users, groups)
}

// interruptedDump calls a function when it has copied its rows.
type interruptedDump struct {
	store.Dump
	then func() error
}

func (d interruptedDump) CopyTo(to store.Loader) error {
	return errors.Join(d.Dump.CopyTo(to), d.then())
}

func moveInterrupted(t *testing.T, server *pgrig.Server) {
	writer, reader := openDatabase(t, server), openDatabase(t, server)
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	former, next := openSource(t), openSource(t)
	for _, s := range []*source{former, next} {
		(&story{Rand: random, source: s}).tell([]store.Kind{store.Send, store.React}, 20)
	}
	must(t, writer.Restore(t.Context(), former.dump()))
	feed := store.FeedQuery{AllTenants: true, Limit: store.MaxPage}
	for _, interrupt := range []func() error{
		func() error { return store.ErrDamaged },
		func() error {
			server.Exec("select pg_terminate_backend(pid, 60000) from pg_stat_activity, imroute.progress p where backend_xid = p.xmax")
			return nil
		},
	} {
		err := writer.Restore(t.Context(), interruptedDump{next.dump(), func() error {
			same(t, "during the restore", replyOf(t, former, feed), replyOf(t, reader, feed))
			return interrupt()
		}})
		if err == nil || !strings.Contains(err.Error(), "nothing was") {
			t.Fatalf("the interrupted restore returns %v", err)
		}
		sameAnswers(t, former, reader, users[:1], groups)
	}
	must(t, writer.Restore(t.Context(), next.dump()))
	sameAnswers(t, next, reader, users[:1], groups)
}

func TestDamagedDumpLeavesNoFiles(t *testing.T) {
	var backup bytes.Buffer
	openSource(t).backUp(&backup)
	whole, flipped := backup.Bytes(), bytes.Clone(backup.Bytes())
	flipped[len(flipped)-20] ^= 1
	dir := filepath.Join(t.TempDir(), "dump")
	for _, bad := range [][]byte{whole[:len(whole)/2], flipped, slices.Concat(whole, whole)} {
		_, err := embedded.OpenDump(t.Context(), dir, bytes.NewReader(bad))
		if _, left := os.Stat(dir); err == nil || !strings.Contains(err.Error(), "damaged") || left == nil {
			t.Errorf("the error is %v, and that for the folder %v", err, left)
		}
	}
}
