package mesh

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// locateStagger is the head start of each address of a member over the next.
const locateStagger = 100 * time.Millisecond

// DirectAddr returns the IP address and port of a peer. It is empty unless both connections to the peer are
// up, without a detour.
func (m *Mesh) DirectAddr(id wire.NodeID) string {
	p := m.peer(id)
	if p == nil {
		return ""
	}
	raft, data := p.slots[kindRaft].current(), p.slots[kindData].current()
	if raft == nil || data == nil || raft.relay() != 0 || data.relay() != 0 {
		return ""
	}
	return data.conn.RemoteAddr().String()
}

// timeToDial limits one attempt to connect to a member. If locate has to probe, that takes a handshake more.
func (m *Mesh) timeToDial(id wire.NodeID) time.Duration {
	if len(m.cfg.Directory.Alternatives(id)) > 0 {
		return 2 * m.limits.dialTimeout
	}
	return m.limits.dialTimeout
}

// locate returns the address to dial for a member: addr, or the first of Directory.Alternatives and addr at
// which the member answers. The probes overlap, so a dead address or name server delays no other. If none
// succeeds, the error is that of addr.
func (m *Mesh) locate(ctx context.Context, id wire.NodeID, addr string) (string, error) {
	candidates := m.cfg.Directory.Alternatives(id)
	if len(candidates) == 0 {
		return addr, nil
	}
	if direct := m.DirectAddr(id); direct != "" && !slices.Contains(candidates, direct) {
		candidates = slices.Insert(candidates, 0, direct) // the member has just dialled from a new address
	}
	candidates = append(candidates, addr)
	ctx, cancel := context.WithTimeoutCause(ctx, m.limits.dialTimeout, errNoAnswer)
	defer cancel()
	answered := make([]string, len(candidates))
	errs := make([]error, len(candidates))
	var probes sync.WaitGroup
	for i, candidate := range candidates {
		probes.Go(func() {
			select {
			case <-time.After(time.Duration(i) * locateStagger):
				answered[i], errs[i] = m.probeAt(ctx, id, candidate)
			case <-ctx.Done():
				errs[i] = context.Cause(ctx)
			}
			if errs[i] == nil {
				cancel()
			}
		})
	}
	probes.Wait()
	for i, err := range errs {
		if err == nil {
			return answered[i], nil
		}
	}
	return "", errs[len(errs)-1]
}

// probeAt returns the resolved address if the member answers there, even with a refusal.
func (m *Mesh) probeAt(ctx context.Context, id wire.NodeID, addr string) (string, error) {
	mine := &hello{Node: m.self, Process: m.process, Probe: true}
	conn, _, err := connect(ctx, m.transport, m.identity.Load(), kindData, id, addr, mine)
	switch {
	case errors.Is(err, ErrNotMember):
		return addr, nil
	case err != nil:
		return "", err
	}
	_ = conn.CloseWithError(closeBye, "")
	return conn.RemoteAddr().String(), nil
}
