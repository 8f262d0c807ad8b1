package coordinator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// flaky is a store that fails once.
type flaky struct {
	ready
	err    error
	stored []uint64
}

func (f *flaky) Append(ops []store.Op, done func([]store.Answer, error)) {
	if err := f.err; err != nil {
		f.err = nil
		done(nil, err)
		return
	}
	for _, op := range ops {
		f.stored = append(f.stored, op.ID)
	}
	done(make([]store.Answer, len(ops)), nil)
}

func TestBrokenConnectionIsPlain(t *testing.T) {
	err := plain(fmt.Errorf("asking: %w", errors.Join(mesh.ErrUnreachable, errors.New("Application error 0x4"))))
	if got := err.Error(); strings.Contains(got, "0x4") || !strings.Contains(got, "try again") {
		t.Error(got)
	}
}

// TestNoOvertaking: after a failure the node sends the ops of its connection again, in their order. Until
// then the writer must store no later one. Other connections go on.
func TestNoOvertaking(t *testing.T) {
	k := Coordinator{cfg: withTable()}
	k.writer.init(&k)
	s := &flaky{err: errors.New("no majority")}
	k.driver = openDriver{storage: s}
	writerConn, end := context.WithCancelCause(t.Context())
	defer end(nil)
	failed := 0
	for id := range uint64(4) {
		ctx := writerConn
		if id == 2 {
			ctx = t.Context()
		}
		k.writer.append([]written{{store.Op{Kind: store.Send, ID: id}, func(_ store.Answer, err error) {
			if err != nil {
				failed++
				end(err)
			}
		}, ctx}})
	}
	if got := fmt.Sprint(s.stored); got != "[2]" || failed != 3 {
		t.Errorf("the writer stored %s after a failure, and %d ops failed", got, failed)
	}
}

// slowDisk is a store that takes 4 ms for a batch. It records the size and the start of each.
type slowDisk struct {
	ready
	began   time.Time
	batches []string
}

func (s *slowDisk) Append(ops []store.Op, done func([]store.Answer, error)) {
	s.batches = append(s.batches, fmt.Sprint(len(ops), " at ", time.Since(s.began)))
	time.AfterFunc(4*time.Millisecond, func() { done(make([]store.Answer, len(ops)), nil) })
}

// TestPauses: the writer pauses after a batch of several ops, unless a large one waits. The pause
// is short if the senders of that batch are back.
func TestPauses(t *testing.T) {
	type op struct{ ms, sender, size int }
	for want, ops := range map[string][]op{
		"1 at 0s, 2 at 4ms, 2 at 12ms": {{0, 1, 1}, {1, 2, 1}, {3, 3, 1}, {9, 2, 1}, {10, 3, 1}},
		"1 at 0s, 2 at 4ms, 3 at 18ms": {{0, 1, 1}, {1, 2, 1}, {3, 3, 1}, {9, 2, 1}, {10, 4, 1}, {15, 5, 1}},
		"1 at 0s, 2 at 4ms, 2 at 14ms": {{0, 1, 1}, {1, 2, 1}, {3, 3, 1}, {9, 4, 1}, {14, 5, 3 * largeBatch}},
	} {
		synctest.Test(t, func(t *testing.T) {
			k := Coordinator{cfg: withTable()}
			k.writer.init(&k)
			s := &slowDisk{began: time.Now()}
			k.driver = openDriver{storage: s}
			for _, o := range ops {
				<-time.After(time.Duration(o.ms)*time.Millisecond - time.Since(s.began))
				op := store.Op{Kind: store.Send, From: fmt.Sprint("sender", o.sender), Payload: make([]byte, o.size)}
				if err := k.writer.add(written{op, func(store.Answer, error) {}, t.Context()}); err != nil {
					t.Fatal(err)
				}
			}
			k.group.Wait()
			if got := strings.Join(s.batches, ", "); got != want {
				t.Errorf("batches: %s; want %s", got, want)
			}
		})
	}
}

// picky is a store that defers op 1, and refuses op 2.
type picky struct{ flaky }

func (*picky) Screen(ops []store.Op) (verdicts []error) {
	for _, op := range ops {
		verdicts = append(verdicts, map[uint64]error{1: store.ErrLater, 2: &store.Failure{Refused: true}}[op.ID])
	}
	return verdicts
}

// TestOpsFailAlone: an op that is slow, refused or unknown does not hold up its batch.
func TestOpsFailAlone(t *testing.T) {
	s := &picky{}
	k := Coordinator{cfg: withTable(), driver: openDriver{storage: s}}
	k.writer.init(&k)
	var failed, deferred []uint64
	k.writer.queue.Do = func(all []written) { deferred = append(deferred, all[0].op.ID) }
	var batch []written
	for id, kind := range []store.Kind{store.Send, store.Forget, store.Quota, 200, store.Send} {
		op := store.Op{Kind: kind, ID: uint64(id)}
		batch = append(batch, written{op, func(a store.Answer, err error) {
			if err != nil || a.Code == wire.BadRequest {
				failed = append(failed, op.ID)
			}
		}, t.Context()})
	}
	<-k.writer.store(batch)
	k.group.Wait()
	if got := fmt.Sprint(s.stored, deferred, failed); got != "[0 4] [1] [3 2]" {
		t.Errorf("stored, deferred and failed: %s", got)
	}
}

// withTable returns the least that a writer needs.
func withTable() Config {
	return Config{Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Clock: walltime.New(nil), Lease: fixedLease(true)}
}

// fixedLease holds always or never.
type fixedLease bool

func (l fixedLease) Holds(time.Duration) bool { return bool(l) }
