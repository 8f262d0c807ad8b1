package contracttest

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// The samples were written by releases, see testdata/formats/freeze-conversations.sh. If one of
// these tests fails, stored conversations would not survive the upgrade: change the code, never a
// sample.

// sample is the folder with the samples of one format.
type sample string

func eachSample(t *testing.T, test func(*testing.T, sample)) {
	folders, err := filepath.Glob("../../../../testdata/formats/*/conversations")
	if err != nil || len(folders) == 0 {
		t.Fatalf("no samples: %v", err)
	}
	for _, folder := range folders {
		t.Run("format"+filepath.Base(filepath.Dir(folder)), func(t *testing.T) { test(t, sample(folder)) })
	}
}

func (s sample) format() int {
	format, _ := strconv.Atoi(filepath.Base(filepath.Dir(string(s)))) // the folders are numbered
	return format
}

func (s sample) read(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(string(s), name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// unzip returns a new folder with the member of the sample.
func (s sample) unzip(t *testing.T) string {
	t.Helper()
	z, err := zip.OpenReader(filepath.Join(string(s), "folder.zip"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := errors.Join(os.CopyFS(dir, z), z.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestFrozenFolder(t *testing.T) {
	eachSample(t, func(t *testing.T, s sample) {
		for _, from := range []string{"state", "snapshot"} {
			if from == "snapshot" && s.format() >= 6 {
				continue // since then, a restore's snapshot is only a mark, like all others
			}
			t.Run(from, func(t *testing.T) {
				dir := s.unzip(t)
				if from == "snapshot" {
					if err := os.RemoveAll(filepath.Join(dir, "state")); err != nil {
						t.Fatal(err)
					}
				}
				g := openGroupAs(t, dir, s.member(t, dir))
				defer g.Close()
				s.compare(t, g, "embedded.json")
			})
		}
	})
}

// member finds the id of the node in the description of its snapshot.
func (sample) member(t *testing.T, dir string) wire.NodeID {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "raft", "snapshots", "*"))
	if len(files) == 0 {
		t.Fatal("the sample has no snapshot")
	}
	b, _ := os.ReadFile(files[0])
	_, rest, _ := strings.Cut(string(b), `"Address":"`)
	text, _, _ := strings.Cut(rest, `"`)
	id, err := wire.ParseNodeID(text)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestFrozenBackup(t *testing.T) {
	eachSample(t, func(t *testing.T, s sample) {
		const headLength, head = 10, 18 // offsets; package api tests that part
		backup := s.read(t, "backup")
		conversations := backup[head+binary.BigEndian.Uint32(backup[headLength:]):]
		g := openGroup(t, t.TempDir())
		defer g.Close()
		if err := g.RestoreBackup(t.Context(), bytes.NewReader(conversations)); err != nil {
			t.Fatal(err)
		}
		s.compare(t, g, "embedded.json")
	})
}

func TestFrozenDump(t *testing.T) {
	tier.Long(t, "starts PostgreSQL")
	eachSample(t, func(t *testing.T, s sample) {
		url := pgrig.Start(t).URL("imroute")
		conn, err := pgx.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Exec(t.Context(), string(s.read(t, "postgres.sql")))
		if err := errors.Join(err, conn.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		db := openPostgres(t, url)
		if err := db.Lead(t.Context(), math.MaxInt64); err != nil {
			t.Fatal(err)
		}
		s.compare(t, db, "postgres.json")
	})
}

// compare checks everything that a store has, before and after its upgrade.
func (s sample) compare(t *testing.T, db testStore, answers string) {
	t.Helper()
	for _, when := range []string{"as it was written", "after an upgrade"} {
		if diff := cmp.Diff(string(s.read(t, "contents.txt")), contents(t, db)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
		s.compareMessages(t, db, answers)
		compareSenders(t, db)
		appendOps(t, db, store.Op{Kind: store.Upgrade})
	}
	if diff := cmp.Diff(string(s.read(t, "upgraded.txt")), additions(t, db)); diff != "" {
		t.Errorf("what format 3 adds (-want +got):\n%s", diff)
	}
	last := askStore(t, db, store.Question{User: "bob", With: to("alice")}).Heads[0].Seq
	next := store.Op{Kind: store.Send, From: "bob", To: to("alice"), Sender: 2, ID: 1}
	if a := appendOps(t, db, next)[0]; a.Code != wire.Stored || a.Seq <= last {
		t.Errorf("the message after number %d: %+v", last, a)
	}
}

func appendOps(t testing.TB, s testStore, ops ...store.Op) (answers []store.Answer) {
	t.Helper()
	done := make(chan error, 1)
	s.Append(ops, func(a []store.Answer, err error) {
		answers = a
		done <- err
	})
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return answers
}

func askStore(t testing.TB, s testStore, q store.Question) store.Reply {
	t.Helper()
	r, err := s.Ask(t.Context(), q, 0)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// count undoes the jumps of message numbers after a restore. In each
// conversation of the story, only message 4 comes after one.
func count(seq store.Seq) uint64 { return min(uint64(seq), 4) }

// additions describes what only format 3 has.
func additions(t *testing.T, s testStore) string {
	t.Helper()
	var b strings.Builder
	for _, u := range askStore(t, s, store.Question{Usage: true}).Usage {
		fmt.Fprintf(&b, "tenant %q: %d messages, %d bytes, quota %d\n", u.Tenant, u.Messages, u.Bytes, u.Quota)
	}
	for _, user := range []string{"carol", "erin"} {
		r := askStore(t, s, store.Question{User: user, Past: true, Since: 1})
		for _, span := range r.Spans {
			fmt.Fprintf(&b, "%s was in %s after message %d until %d, left %t, cleared %t\n",
				user, span.Group, span.Joined, span.Until, span.Left != 0, span.Cleared != 0)
		}
		for _, d := range r.Deletions {
			fmt.Fprintf(&b, "%s with %s: deleted up to %d, erased %t\n", user, d.To.Name, d.Seq, d.Erased)
		}
	}
	first := everything(t, s)[0].At
	fmt.Fprintf(&b, "a position before the first change is void: %t\n", askStore(t, s, store.Question{User: "bob", Since: first / 2}).Void)
	return b.String()
}

// contents describes a store, without times and positions. compareMessages has those.
func contents(t *testing.T, s testStore) string {
	t.Helper()
	var b strings.Builder
	kinds := map[store.Kind]string{store.Send: "send", store.Recall: "recall", store.Read: "read", store.Join: "join", store.Leave: "leave"}
	for _, c := range everything(t, s) {
		if kind, ok := kinds[c.Kind]; ok {
			fmt.Fprintf(&b, "%s %s:%s to %s %s, number %d, gone %t, refs %v, %q\n",
				kind, c.Tenant, c.From, c.To.Kind, c.To.Name, count(c.Seq), c.Gone, c.Refs, c.Payload)
		}
	}
	for _, id := range []string{":alice", ":bob", ":carol", "acme:alice", "acme:bob"} {
		tenant, user, _ := strings.Cut(id, ":")
		r := askStore(t, s, store.Question{Tenant: tenant, User: user, Since: 1})
		slices.SortFunc(r.Heads, func(a, b store.Head) int { return strings.Compare(a.To.Name, b.To.Name) })
		for _, h := range r.Heads {
			fmt.Fprintf(&b, "%s with %s %s: last %d, read %d, seen %d, unread %d, left %t\n",
				id, h.To.Kind, h.To.Name, count(h.Seq), count(h.Read), count(h.Seen), h.Unread, h.Left)
		}
		fmt.Fprintf(&b, "%s wrote in %v\n", id, askStore(t, s, store.Question{Tenant: tenant, User: user, Written: true}).Members)
	}
	for _, id := range []string{":team", "acme:crew"} {
		tenant, group, _ := strings.Cut(id, ":")
		members := askStore(t, s, store.Question{Tenant: tenant, With: to("#" + group), Members: true}).Members
		fmt.Fprintf(&b, "members of %s: %v\n", id, slices.Sorted(slices.Values(members)))
	}
	for _, c := range askStore(t, s, store.Question{Rules: true}).Changes {
		var r store.Rules
		if err := wire.Unmarshal(c.Payload, &r); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&b, "rule for %q: age %v, count %d, bytes %d\n", c.Scope(), r.Age, r.Count, r.Bytes)
	}
	return b.String()
}

// compareMessages compares full numbers and times with what the release answered.
func (s sample) compareMessages(t *testing.T, db testStore, answers string) {
	t.Helper()
	var pages []admin.MessagePage
	if err := json.Unmarshal(s.read(t, answers), &pages); err != nil || len(pages) == 0 {
		t.Fatalf("%d pages: %v", len(pages), err)
	}
	for _, p := range pages {
		var want, got []string
		for _, m := range p.Messages {
			want = append(want, fmt.Sprint(m.Seq, m.At, m.Time.UnixMilli(), " ", m.From, " ", m.Recalled))
		}
		q := store.Question{Tenant: p.Tenant, User: p.User, With: store.AddressOf(p.Kind, p.With), Limit: 100}
		for _, c := range askStore(t, db, q).Changes {
			got = append(got, fmt.Sprint(c.Seq, c.At, c.Time.UnixMilli(), " ", c.From, " ", c.Gone))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s with %s: %q, want %q", p.User, p.With, got, want)
		}
	}
}

// compareSenders repeats messages. The store must still know each of them.
func compareSenders(t *testing.T, s testStore) {
	t.Helper()
	last := s.Last()
	for _, c := range everything(t, s) {
		if c.Kind != store.Send {
			continue
		}
		if a := appendOps(t, s, c.Op)[0]; a.Code != wire.Stored || a.Seq != c.Seq || a.At != c.At {
			t.Errorf("a repeat of change %d is answered %+v", c.At, a)
		}
	}
	if s.Last() != last {
		t.Error("a repeated message was stored again")
	}
}

// openGroupAs opens the only member of an existing group, and waits until it has applied its log.
func openGroupAs(t *testing.T, dir string, id wire.NodeID) *embeddedStore {
	t.Helper()
	h := &hub{layers: map[raft.ServerAddress]*layer{}}
	g := h.member(t, t.TempDir(), id, func(cfg *embedded.GroupConfig) {
		cfg.Dir, cfg.Founders, cfg.WasMember = dir, nil, true
		cfg.Raft.Heartbeat, cfg.Raft.Election = 20*time.Millisecond, 20*time.Millisecond
	})
	wait.Until(t, "the member leads", g.IsLeader)
	appendOps(t, g)
	return g
}
