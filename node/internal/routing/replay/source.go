package replay

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// source is an incarnation that has lists. A client with resume names it in its ticket.
//
// Other clients name nothing. So a node that has lists for them announces itself to all nodes, which then ask it about
// each client that returns. The fence of the former session waits for that announcement, and the next session opens
// only after the fence. So the next node knows in time that it must hold messages back.
type source struct {
	node        wire.NodeID
	incarnation wire.Incarnation
}

const (
	announceTimeout = time.Second
	announceEvery   = 500 * time.Millisecond
	announcedFor    = 3 * time.Second
)

func (sv *Service) lives(s source) bool {
	incarnation, live := sv.cfg.Table.Incarnation(s.node)
	return live && incarnation == s.incarnation
}

func (sv *Service) startAnnouncingLocked() {
	if sv.announced == nil {
		done := make(chan struct{})
		sv.announced = done
		sv.tasks.Go(func() {
			sv.announce()
			close(done)
			for clock.Sleep(sv.ctx, announceEvery) && sv.keepAnnouncing() {
				sv.announce()
			}
		})
	}
}

func (sv *Service) announce() {
	ctx, cancel := context.WithTimeout(sv.ctx, announceTimeout)
	defer cancel()
	allnodes.Each(sv.cfg.Table.Nodes(), func(_ int, n raftfsm.Node) {
		if n.ID == sv.cfg.Self || n.State != raftfsm.Down && sv.cfg.Mesh.Connected(n.ID) {
			// A node that misses this fetches nothing, and senders learn who has missed their messages.
			q := Request{Step: stepAnnounce, Incarnation: sv.cfg.Incarnation}
			_ = sv.cfg.Quorum.Ask(ctx, n.ID, wire.CallReplay, q, new(Reply))
		}
	})
}

func (sv *Service) keepAnnouncing() bool {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	for _, lists := range sv.absent {
		if slices.ContainsFunc(lists, func(l *List) bool { return !l.client.Resumes() }) {
			return true
		}
	}
	sv.announced = nil
	return false
}

// AwaitAnnouncement returns when the client's next node can find the list. It follows Close, and precedes the fence.
func (l *List) AwaitAnnouncement() {
	sv := l.client.sv
	sv.mu.Lock()
	announced := sv.announced
	sv.mu.Unlock()
	if announced != nil && !l.client.Resumes() {
		select {
		case <-announced:
		case <-sv.ctx.Done():
		}
	}
}

func (sv *Service) noteSource(s source) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	sv.sources[s] = clock.Now() + announcedFor
}

func (sv *Service) announcedSources() (all []source) {
	sv.mu.Lock()
	defer sv.mu.Unlock()
	for s, until := range sv.sources {
		if clock.Now() < until {
			all = append(all, s)
		} else {
			delete(sv.sources, s)
		}
	}
	return all
}

// ticket names a list. It is no secret: a list is given only to the id and the instance that it belongs to.
type ticket struct {
	source
	serial uint64
}

func (t ticket) String() string {
	var b []byte
	for _, n := range [...]uint64{uint64(t.node), uint64(t.incarnation), t.serial} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

func parseTicket(text string) (t ticket, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) != 24 {
		return t, false
	}
	t.node = wire.NodeID(binary.BigEndian.Uint64(b))
	t.incarnation = wire.Incarnation(binary.BigEndian.Uint64(b[8:]))
	t.serial = binary.BigEndian.Uint64(b[16:])
	return t, t.serial != 0
}
