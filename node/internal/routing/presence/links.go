package presence

import (
	"context"
	"net"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

const (
	dialWait  = 2 * time.Second
	dialAgain = 200 * time.Millisecond
	maxNews   = 4 * maxMembers // frames that wait for another node; then the stream begins anew
)

// Members knows the members that groups have on this node.
type Members interface {
	// Follow calls f for up to most sessions of a group, and then for each one that comes or
	// leaves. It ends when Follow is called with the same key and nil. f must not block.
	Follow(group wire.Topic, key any, most int, f func(user string, in bool))
}

// link is the stream to a node on which watched groups have members.
type link struct {
	end   context.CancelFunc
	rooms map[wire.Topic]*room
	out   *stream
}

func (p *Presence) linkLocked(r *room, h raftfsm.Holder) {
	l := p.rooms.links[h]
	if l == nil {
		ctx, end := context.WithCancel(p.ctx)
		l = &link{end: end, rooms: map[wire.Topic]*room{}}
		p.rooms.links[h] = l
		p.work.Go(func() { p.connect(ctx, h, l) })
	}
	l.rooms[r.group] = r
	l.out.put(r.group, wire.Frame{Type: wire.TypeWatch})
}

func (p *Presence) unlinkLocked(r *room, h raftfsm.Holder) {
	l := p.rooms.links[h]
	l.out.put(r.group, wire.Frame{Type: wire.TypeUnwatch})
	if delete(l.rooms, r.group); len(l.rooms) == 0 {
		l.end()
		delete(p.rooms.links, h)
	}
}

// connect keeps a stream to a node until ctx ends. Each stream begins with all sessions.
func (p *Presence) connect(ctx context.Context, h raftfsm.Holder, l *link) {
	for again := true; again; again = clock.Sleep(ctx, dialAgain) {
		dial, cancel := context.WithTimeout(ctx, dialWait)
		conn, err := p.cfg.Open(dial, h)
		cancel()
		if err != nil {
			continue
		}
		s := p.newStream(conn)
		p.rooms.mu.Lock()
		l.out = s
		for t := range l.rooms {
			s.put(t, wire.Frame{Type: wire.TypeWatch})
		}
		p.rooms.mu.Unlock()
		s.hear(ctx, func(t wire.Topic, f *wire.Frame) {
			p.rooms.mu.Lock()
			defer p.rooms.mu.Unlock()
			if r := l.rooms[t]; r != nil {
				r.hearLocked(r.from[h], f)
				p.changedLocked(r)
			}
		})
	}
}

// Seq of the frames between nodes.
const (
	begins   = 1 // all sessions follow
	complete = 2 // these were all
)

func (r *room) hearLocked(from *source, f *wire.Frame) {
	if f.Seq == begins {
		r.forgetLocked(from)
	}
	from.complete = from.complete || f.Seq == complete
	for _, user := range f.IDs {
		r.countLocked(from, user, 1)
	}
	for _, user := range f.Left {
		if from.sessions[user] > 0 { // of a very large group, not all were told
			r.countLocked(from, user, -1)
		}
	}
}

// Tell tells another node about the members here, until the stream ends. See Config.Open.
func (p *Presence) Tell(c net.Conn, here Members) {
	s := p.newStream(c)
	groups := map[wire.Topic]struct{}{}
	s.hear(p.ctx, func(t wire.Topic, f *wire.Frame) {
		if f.Type == wire.TypeUnwatch {
			here.Follow(t, s, 0, nil)
			delete(groups, t)
			return
		}
		groups[t] = struct{}{}
		s.put(t, wire.Frame{Type: wire.TypeMembers, Seq: begins})
		here.Follow(t, s, maxMembers, func(user string, in bool) {
			if in {
				s.put(t, wire.Frame{Type: wire.TypeMembers, IDs: []string{user}})
			} else {
				s.put(t, wire.Frame{Type: wire.TypeMembers, Left: []string{user}})
			}
		})
		s.put(t, wire.Frame{Type: wire.TypeMembers, Seq: complete})
	})
	for t := range groups {
		here.Follow(t, s, 0, nil)
	}
}

// stream carries frames between two nodes: watch and unwatch one way, members the other.
type stream struct {
	net.Conn
	out work.Queue[[]byte]
}

func (p *Presence) newStream(c net.Conn) *stream {
	s := &stream{Conn: c}
	s.out = work.Queue[[]byte]{Group: &p.work, Limit: maxNews, Batch: 1024, Do: func(b [][]byte) {
		_, _ = s.Write(slices.Concat(b...)) // hear notices a broken stream
	}}
	return s
}

// put queues a frame about a group. A stream that is not open yet begins with all groups.
func (s *stream) put(t wire.Topic, f wire.Frame) {
	if f.Tenant, f.To = t.Tenant, t.Name; s != nil && s.out.Add(wire.AppendFrame(nil, &f)) != nil {
		s.stop()
	}
}

// stop makes hear return.
func (s *stream) stop() { _ = s.SetDeadline(time.Unix(1, 0)) }

// hear calls f for each frame until the stream or ctx ends.
func (s *stream) hear(ctx context.Context, f func(wire.Topic, *wire.Frame)) {
	defer s.Close()
	defer s.stop()
	defer context.AfterFunc(ctx, s.stop)()
	frames := wire.NewFrameReader(s, 0)
	defer frames.Close()
	for next := new(wire.Frame); frames.Next(next) == nil; {
		f(wire.Topic{Tenant: next.Tenant, Kind: wire.TopicGroup, Name: next.To}, next)
	}
}
