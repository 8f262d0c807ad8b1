package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"imroute/node/internal/store"
	"imroute/node/internal/store/postgres"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t *testing.T, url string) *postgres.Store {
	t.Helper()
	s, err := postgres.Open(t.Context(), url, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// say stores one message.
func say(s *postgres.Store, id uint64) (a store.Answer, err error) {
	op := store.Op{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 1, ID: id, Payload: []byte("hi")}
	s.Append([]store.Op{op}, func(answers []store.Answer, failed error) {
		if err = failed; err == nil {
			a = answers[0]
		}
	})
	return a, err
}

func must(t *testing.T, s *postgres.Store, id uint64) store.Answer {
	t.Helper()
	a, err := say(s, id)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TestSetBack: the database loses what it had confirmed. No number comes twice.
func TestSetBack(t *testing.T) {
	url := pgrig.Start(t).URL("imroute")
	s := open(t, url)
	if err := s.Lead(t.Context(), 5); err != nil {
		t.Fatal(err)
	}
	lost := must(t, s, 1)
	c, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	if _, err := c.Exec(t.Context(), "truncate imroute.change, imroute.conversation; update imroute.progress set last = 0, term = 0"); err != nil {
		t.Fatal(err)
	}
	next := must(t, s, 2)
	if some, err := s.Feed(t.Context(), lost.At); next.Seq <= lost.Seq || len(some) != 1 {
		t.Errorf("%+v follows %+v; the feed has %+v, %v", next, lost, some, err)
	}
}

// TestWriters lets one node after another write.
func TestWriters(t *testing.T) {
	server := pgrig.Start(t)
	var stores [2]*postgres.Store
	var opened sync.WaitGroup
	for i := range stores { // both make the tables
		opened.Go(func() { stores[i] = open(t, server.URL("imroute")) })
	}
	opened.Wait()
	a, b := stores[0], stores[1]
	if err := a.Lead(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	must(t, a, 1)
	if _, err := b.Ask(t.Context(), store.QueryOf(store.Question{}), 1); err != nil {
		t.Error(err)
	}
	if some, err := b.Feed(t.Context(), 0); err != nil || len(some) != 1 || string(some[0].Payload) != "hi" {
		t.Errorf("another node hears %+v, %v", some, err)
	}
	if _, err := say(b, 2); !errors.Is(err, store.ErrNotWriter) {
		t.Errorf("a node that does not lead writes: %v", err)
	}

	// The first writer has a transaction under way when the second one begins.
	c, err := pgx.Connect(t.Context(), server.URL("imroute"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	if _, err := c.Exec(t.Context(), "begin; update imroute.progress set last = 2"); err != nil {
		t.Fatal(err)
	}
	led := make(chan error, 1)
	go func() { led <- b.Lead(t.Context(), 2) }()
	wait.For(t, "the second writer waits", func() error {
		n := 0
		err := c.QueryRow(t.Context(), "select count(*) from pg_locks where not granted").Scan(&n)
		if err == nil && n == 0 {
			err = errors.New("nobody waits")
		}
		return err
	})
	if _, err := c.Exec(t.Context(), "commit"); err != nil {
		t.Fatal(err)
	}
	if err := <-led; err != nil || b.Last() != 2 {
		t.Fatalf("the last change is %d, %v", b.Last(), err)
	}
	if _, err := say(a, 2); !errors.Is(err, store.ErrNotWriter) {
		t.Errorf("the first writer still writes: %v", err)
	}
	if err := a.Lead(t.Context(), 1); !errors.Is(err, store.ErrNotWriter) {
		t.Errorf("the first writer is back: %v", err)
	}
	if got := must(t, b, 2); got.At != 3 || got.Seq != 2 {
		t.Errorf("the second writer's first message: %+v", got)
	}
}

func TestRestart(t *testing.T) {
	server := pgrig.Start(t)
	s := open(t, server.URL("imroute"))
	first := must(t, s, 1)
	server.Stop()
	if _, err := say(s, 2); err == nil {
		t.Error("a message was stored without a server")
	}
	server.Run()
	wait.For(t, "store a message after a restart", func() error { _, err := say(s, 2); return err })
	if got := must(t, s, 1); got != first {
		t.Errorf("the first message was %+v and is %+v", first, got)
	}
	if got := must(t, s, 2); got.Seq != 2 {
		t.Errorf("the second message: %+v", got)
	}
}

func TestErrors(t *testing.T) {
	server := pgrig.Start(t)
	c, err := pgx.Connect(t.Context(), server.URL("imroute"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(context.Background())
	_, err = c.Exec(t.Context(), "create role careful login password 'right'; create role poor login")
	if err != nil {
		t.Fatal(err)
	}
	if _, err = c.Exec(t.Context(), "create database ascii encoding SQL_ASCII locale 'C' template template0"); err != nil {
		t.Fatal(err)
	}
	at := "/postgres?host=" + server.Dir
	for _, test := range [][3]string{
		{"no address", "postgres://host:port/x", "want postgres://USER:PASSWORD@HOST:PORT/DATABASE"},
		{"wrong host", "postgres://imroute@/postgres?host=/nowhere", "check the host and port"},
		{"wrong password", "postgres://careful:wrong@" + at, "check the user and password"},
		{"wrong database", "postgres://imroute@/nothing?host=" + server.Dir, "create the database"},
		{"wrong encoding", "postgres://imroute@/ascii?host=" + server.Dir, "with the encoding UTF8"},
		{"no rights", "postgres://poor@" + at, "grant create on database"},
	} {
		s, err := postgres.Open(t.Context(), test[1], slog.New(slog.DiscardHandler))
		if err == nil {
			s.Close()
		}
		if !strings.Contains(fmt.Sprint(err), test[2]) || strings.Contains(fmt.Sprint(err), "wrong@") {
			t.Errorf("%s: %v", test[0], err)
		}
	}
	open(t, server.URL("imroute"))
	if _, err := c.Exec(t.Context(), "update imroute.progress set version = 99"); err != nil {
		t.Fatal(err)
	}
	if _, err := postgres.Open(t.Context(), server.URL("imroute"), slog.New(slog.DiscardHandler)); !strings.Contains(fmt.Sprint(err), "written by a newer imroute: start that version") {
		t.Errorf("later tables: %v", err)
	}
}
