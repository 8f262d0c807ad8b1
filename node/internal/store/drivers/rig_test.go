package drivers_test

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/node/internal/store/postgres"
	"imroute/raftfsm/raftgroup"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// noPeers is the network of a group with one member.
type noPeers struct{ net.Listener }

func (noPeers) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return nil, net.ErrClosed }

// source is an embedded store.
type source struct {
	*embedded.Group
	t    testing.TB
	stop func()
}

func openSource(t testing.TB) *source {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	g, err := embedded.OpenGroup(embedded.GroupConfig{Dir: t.TempDir(), Founders: []wire.NodeID{1}, Raft: raftgroup.Config{
		Local: 1, Layer: noPeers{listener}, Logger: slog.New(slog.DiscardHandler), Fatal: func(err error) { panic(err) },
		Heartbeat: 20 * time.Millisecond, Election: 20 * time.Millisecond,
	}})
	must(t, err)
	s := &source{Group: g, t: t, stop: sync.OnceFunc(func() { must(t, g.Close()) })}
	t.Cleanup(s.stop)
	wait.Until(t, "the member leads", g.IsLeader)
	s.apply(store.Op{Kind: store.Upgrade})
	return s
}

type appendFunc func([]store.Op, func([]store.Answer, error))

func answersOf(t testing.TB, add appendFunc, ops ...store.Op) (answers []store.Answer) {
	t.Helper()
	done := make(chan error, 1)
	add(ops, func(a []store.Answer, err error) {
		answers = a
		done <- err
	})
	must(t, <-done)
	return answers
}

func (s *source) apply(ops ...store.Op) store.Answer { return answersOf(s.t, s.Append, ops...)[0] }

func (s *source) ask(q store.Query) store.Reply {
	r, err := s.Ask(s.t.Context(), q, 0)
	must(s.t, err)
	return r
}

func (s *source) backUp(to io.Writer) {
	backup, _, err := s.Backup()
	must(s.t, err)
	_, err = io.Copy(to, backup)
	must(s.t, err)
	must(s.t, backup.Close())
}

func (s *source) dump() store.Dump {
	var backup bytes.Buffer
	s.backUp(&backup)
	return openDump(s.t, &backup)
}

func openDump(t testing.TB, backup io.Reader) store.Dump {
	t.Helper()
	dump, err := embedded.OpenDump(t.Context(), filepath.Join(t.TempDir(), "dump"), backup)
	must(t, err)
	t.Cleanup(func() { must(t, dump.Close()) })
	return dump
}

func openDatabase(t testing.TB, server *pgrig.Server) *postgres.Store {
	t.Helper()
	db, err := postgres.Open(t.Context(), server.URL("imroute")+"&connect_timeout=60", slog.New(slog.DiscardHandler))
	must(t, err)
	t.Cleanup(db.Close)
	return db
}
