package writerconn

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/testdata/kit/seed"
)

// listStore has changes in memory. Feed returns few at a time, so that catching up takes steps.
type listStore struct {
	changes []store.Change
	onFeed  func() // runs once, during the next Feed
}

func (*listStore) Timeline() store.Timeline { return store.Timeline{} }

func (s *listStore) Last() store.At {
	if len(s.changes) == 0 {
		return 0
	}
	return s.changes[len(s.changes)-1].At
}

func (s *listStore) Feed(_ context.Context, after store.At) ([]store.Change, error) {
	if f := s.onFeed; f != nil {
		s.onFeed = nil
		f()
	}
	first := slices.IndexFunc(s.changes, func(c store.Change) bool { return c.At > after })
	if first < 0 {
		return nil, nil
	}
	return s.changes[first:min(first+5, len(s.changes))], nil
}

func (s *listStore) add(op store.Op) store.At {
	s.changes = append(s.changes, store.Change{At: s.Last() + 1, Op: op})
	return s.Last()
}

func toUser(name string) store.Op {
	return store.Op{Kind: store.Send, From: "sender", To: store.Address{Name: name}}
}

func inGroup(kind store.Kind, from, group string) store.Op {
	return store.Op{Kind: kind, From: from, To: store.Address{Kind: wire.ToGroup, Name: group}}
}

func inbox(name string) Interest { return InboxOf(wire.ClientID{ID: name}) }

func group(name string) Interest {
	return MessagesOf(wire.Topic{Kind: wire.TopicGroup, Name: name})
}

// connRig is both ends of a connection, with the frames that are on their way. The test moves each frame.
type connRig struct {
	t        *testing.T
	outlet   *outlet
	wants    wants
	arrivals arrivals
	up, down [][]byte

	position   store.At
	got        []store.At // dispatched
	gaps       int        // that dispatch has seen
	sent       int        // changes that the writer has written
	onDispatch func(*store.Change)
}

func newConnRig(t *testing.T, f *fanout) *connRig {
	r := &connRig{t: t, position: f.at, onDispatch: func(*store.Change) {}}
	r.connect(f)
	r.settle()
	return r
}

// connect replaces the connection. Frames on their way are lost.
func (r *connRig) connect(f *fanout) {
	if r.outlet != nil {
		r.outlet.close()
		r.arrivals.reached(never)
	}
	r.up, r.down = nil, nil
	r.outlet = f.open(r.position, make(chan struct{}, 1))
	r.wants.restart(r.position)
	r.arrivals = arrivals{wants: &r.wants, dispatch: r.dispatch, skip: r.skip}
	r.wants.selectOnly()
}

func (r *connRig) dispatch(c *store.Change) {
	if c.At <= r.position {
		r.t.Fatalf("change %d comes at position %d", c.At, r.position)
	}
	if c.At != r.position+1 {
		r.gaps++
	}
	r.position, r.got = c.At, append(r.got, c.At)
	r.onDispatch(c)
}

func (r *connRig) skip(at store.At) {
	if at < r.position {
		r.t.Fatalf("the position goes back from %d to %d", r.position, at)
	}
	r.position = at
}

func (r *connRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// frames returns what write writes, each frame with its type in front.
func (r *connRig) frames(write func(*bufio.Writer)) (all [][]byte) {
	var b bytes.Buffer
	out := bufio.NewWriter(&b)
	write(out)
	r.check(out.Flush())
	for in := bufio.NewReader(&b); b.Len()+in.Buffered() > 0; {
		kind, body, err := readAny(in)
		r.check(err)
		all = append(all, append([]byte{kind}, body...))
	}
	return all
}

// writerReads lets up to n frames of the node reach the writer.
func (r *connRig) writerReads(n int) {
	r.up = append(r.up, r.frames(func(out *bufio.Writer) { r.check(r.wants.flush(out)) })...)
	for ; n > 0 && len(r.up) > 0; n-- {
		f := r.up[0]
		r.up = r.up[1:]
		r.check(r.outlet.read(f[0], f[1:]))
	}
}

func (r *connRig) writerWrites() (more bool) {
	d, err := r.outlet.next(r.t.Context())
	r.check(err)
	r.sent += len(d.changes)
	r.down = append(r.down, r.frames(func(out *bufio.Writer) { writeDelivery(out, &d) })...)
	return d.more
}

// nodeReads lets up to n frames of the writer reach the node.
func (r *connRig) nodeReads(n int) {
	for ; n > 0 && len(r.down) > 0; n, r.down = n-1, r.down[1:] {
		if f := r.down[0]; f[0] == frameChange {
			r.check(r.arrivals.change(f[1:]))
		} else {
			r.check(r.arrivals.progress(f[1:]))
		}
	}
}

const allFrames = 1 << 30

// settle moves frames until the node has all that it needs.
func (r *connRig) settle() {
	for range 10_000 {
		r.writerReads(allFrames)
		more := r.writerWrites()
		r.nodeReads(allFrames)
		if !more && len(r.wants.open) == 0 {
			return
		}
	}
	r.t.Fatal("the line does not come to rest")
}

func (r *connRig) expect(want ...store.At) {
	r.t.Helper()
	if !slices.Equal(r.got, want) || r.gaps > 0 {
		r.t.Errorf("the node dispatched %v with %d gaps, want %v", r.got, r.gaps, want)
	}
}

// inVirtualTime runs f with a new store. Time passes only in pass.
func inVirtualTime(t *testing.T, f func(t *testing.T, s *listStore, fan *fanout)) {
	clock.UseRuntime()
	synctest.Test(t, func(t *testing.T) {
		s := &listStore{}
		f(t, s, newFanout(s, 1))
	})
}

func pass(d time.Duration) { <-time.After(d) }

// TestOnlyNeededChanges: a message costs the other nodes nothing, not even a wake-up.
func TestOnlyNeededChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		var nodes []*connRig
		for i := range 15 {
			r := newConnRig(t, f)
			r.wants.add(inbox(fmt.Sprint("user", i)))
			r.settle()
			<-r.outlet.news
			nodes = append(nodes, r)
		}
		at := s.add(toUser("user7"))
		s.add(toUser("away"))
		nodes[0].writerWrites()
		for i, r := range nodes {
			if woken := len(r.outlet.news) > 0; woken != (i == 7) {
				t.Errorf("line %d woken: %t", i, woken)
			}
			r.settle()
			if i == 7 {
				r.expect(at)
			} else {
				r.expect()
			}
			if r.position != s.Last() {
				t.Errorf("node %d stays at %d", i, r.position)
			}
		}
		nodes[7].wants.remove(inbox("user7"))
		s.add(inGroup(store.Send, "user7", "team"))
		nodes[7].writerReads(allFrames)
		s.add(toUser("user7"))
		recall := s.add(inGroup(store.Recall, "user7", "team")) // for former members
		nodes[7].settle()
		nodes[7].expect(at, recall)
	})
}

// TestMessageOvertakesWant: bob logs in, and the writer leaves out a message to him before it learns
// of that. He gets it, before the later one that was on its way. He gets none from before his login.
func TestMessageOvertakesWant(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		r, other := newConnRig(t, f), newConnRig(t, f)
		r.wants.add(inbox("carol"))
		pass(time.Second)
		r.settle()
		pass(300 * time.Millisecond)
		s.add(toUser("bob"))
		other.settle()
		pass(time.Millisecond)

		r.wants.add(inbox("bob"))
		forBob, forCarol := s.add(toUser("bob")), s.add(toUser("carol"))
		r.writerWrites()
		r.nodeReads(allFrames)
		r.expect()
		r.settle()
		r.expect(forBob, forCarol)
	})
}

// TestJoinElsewhere: bob joins a group with another device. The writer leaves out the group's next
// message before this node has the Join.
func TestJoinElsewhere(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		r := newConnRig(t, f)
		r.wants.add(ChangesOf(wire.ClientID{ID: "bob"}))
		r.onDispatch = func(c *store.Change) {
			if c.Kind == store.Join {
				r.wants.add(group("team"))
			}
		}
		r.settle()
		s.add(inGroup(store.Send, "alice", "team"))
		join, message := s.add(inGroup(store.Join, "bob", "team")), s.add(inGroup(store.Send, "alice", "team"))
		r.writerWrites()
		pass(time.Second)
		r.settle()
		later := s.add(inGroup(store.Send, "alice", "team"))
		r.settle()
		r.expect(join, message, later)
	})
}

// TestWantOutlivesWriter: the next writer sends what the former one has left out.
func TestWantOutlivesWriter(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		r := newConnRig(t, f)
		r.wants.add(inbox("bob"))
		at := s.add(toUser("bob"))
		r.writerWrites()
		r.nodeReads(allFrames)
		r.connect(newFanout(s, 2))
		r.settle()
		r.expect(at)
	})
}

// TestJumpReachesAll: after a restore every reader must ask again, so every node must see the gap.
func TestJumpReachesAll(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) {
		r := newConnRig(t, f)
		s.add(toUser("away"))
		s.changes = append(s.changes, store.Change{At: 1000, Op: toUser("away")})
		r.settle()
		if r.gaps != 1 || r.position != 1000 {
			t.Errorf("%d gaps, position %d", r.gaps, r.position)
		}
	})
}

// TestNothingMissed interleaves logins, logouts, joins, messages, single frames and changes of the
// writer at random. A node must dispatch each change that is stored while a session needs it.
func TestNothingMissed(t *testing.T) {
	for run := range uint64(100) {
		random := rand.New(rand.NewPCG(seed.Of(t), run))
		inVirtualTime(t, func(t *testing.T, s *listStore, f *fanout) { interleave(t, random, s, f) })
		if t.Failed() {
			t.Fatalf("in run %d", run)
		}
	}
}

func interleave(t *testing.T, random *rand.Rand, s *listStore, f *fanout) {
	r, other := newConnRig(t, f), newConnRig(t, f)
	since := map[Interest]store.At{} // sessions need the changes after these
	begin := func(i Interest, at store.At) {
		if old, has := since[i]; has {
			since[i] = min(old, at)
			return
		}
		since[i] = at
		r.wants.add(i)
	}
	verify := func(i Interest) {
		for _, c := range s.changes {
			needed := c.At > since[i] && c.At <= r.position && slices.Contains(audienceOf(&c, nil).interests, i)
			if needed && !slices.Contains(r.got, c.At) {
				t.Fatalf("the node is at %d without change %d, which it needs since %d", r.position, c.At, since[i])
			}
		}
	}
	r.onDispatch = func(c *store.Change) {
		if c.Kind == store.Join {
			begin(group(c.To.Name), c.At)
		}
	}
	for range 600 {
		name := fmt.Sprint(random.IntN(4))
		one := []Interest{inbox(name), ChangesOf(wire.ClientID{ID: name}), group(name)}[random.IntN(3)]
		switch step := random.IntN(100); {
		case step < 10:
			begin(one, s.Last())
		case step < 22:
			if _, has := since[one]; has {
				verify(one)
				delete(since, one)
				r.wants.remove(one)
			}
		case step < 50:
			ops := []store.Op{toUser(name), inGroup(store.Send, "sender", name), inGroup(store.Join, fmt.Sprint(random.IntN(4)), name)}
			s.add(ops[random.IntN(len(ops))])
		case step < 57:
			r.writerReads(1 + random.IntN(4))
		case step < 60:
			s.onFeed = func() { r.writerReads(1) }
		case step < 70:
			r.writerWrites()
		case step < 85:
			r.nodeReads(1 + random.IntN(12))
		case step < 92:
			other.settle()
		case step < 99:
			pass(time.Millisecond)
		default:
			f = newFanout(s, f.term+1)
			r.connect(f)
			other.connect(f)
		}
	}
	r.settle()
	for i := range since {
		verify(i)
		r.wants.remove(i)
	}
	r.settle()
	if r.position != s.Last() || r.gaps > 0 {
		t.Errorf("the node is at %d of %d, and saw %d gaps", r.position, s.Last(), r.gaps)
	}
	if here, there := len(r.wants.needed), len(r.outlet.interests); here+there+r.arrivals.bytes > 0 {
		t.Errorf("left over: %d interests at the node, %d at the writer, %d bytes held", here, there, r.arrivals.bytes)
	}
}

// TestHeldIsBounded: a writer that confirms nothing cannot fill the node's memory.
func TestHeldIsBounded(t *testing.T) {
	var w wants
	w.restart(0)
	w.selectOnly()
	w.add(inbox("bob"))
	a := arrivals{wants: &w}
	c := store.Change{Op: toUser("carol")}
	c.Payload = make([]byte, MaxPayload)
	for c.At = 1; a.change(c.AppendTo(nil)) == nil; c.At++ {
		if a.bytes > maxHeld {
			t.Fatalf("%d bytes are held", a.bytes)
		}
	}
	if c.At < maxHeld/MaxPayload {
		t.Errorf("the line ends at change %d already", c.At)
	}
}

// FuzzInterestFrames gives both ends of a connection arbitrary frames about interests.
func FuzzInterestFrames(f *testing.F) {
	f.Add(frameWant, appendNumbers(nil, 1, 2, 3))
	f.Add(frameUnwant, appendNumbers(nil, 1))
	f.Add(frameProgress, appendNumbers(nil, 1, uint64(never), 3))
	f.Fuzz(func(t *testing.T, kind byte, body []byte) {
		s := &listStore{}
		r := newConnRig(t, newFanout(s, 1))
		s.add(toUser("bob"))
		r.writerWrites()
		if err := r.outlet.read(kind, body); kind == frameWant && (err == nil) != (len(body) == 24) {
			t.Errorf("a want of %d bytes: %v", len(body), err)
		}
		r.writerWrites()
		if err := r.arrivals.progress(body); err == nil && len(body) != 24 {
			t.Errorf("a progress of %d bytes is accepted", len(body))
		}
	})
}
