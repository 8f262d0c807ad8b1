package mesh

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/quic-go/quic-go"
)

// A connection is stalled if the peer's keep-alives arrive while data does not get through. The usual cause
// is a path whose MTU has fallen: quic-go never lowers its packet size (its issue 3955), but a new
// connection discovers it again. DESIGN.md has the rules.

const (
	// stallProbes is how many probes in a row a stalled connection fails.
	stallProbes = 2
	// stallProbeBytes fills several packets of the largest size.
	stallProbeBytes = 4 << 10
	// stallProgress is a number of bytes whose delivery during a probe proves progress by itself.
	stallProgress = 1 << 20

	stallReason = "the connection made no progress"
	stallHint   = "large packets get lost: check the MTU of the network, and its tunnels and firewalls"
)

// stallWatch follows the counters of a connection.
type stallWatch struct {
	last    quic.ConnectionStats
	unacked uint64 // bytes sent since the last sample that showed an acknowledgement
}

// suspect reports whether the time since the last call looks like a stall: the peer was heard, but packets to
// it were lost or not acknowledged, and little arrived.
func (w *stallWatch) suspect(now quic.ConnectionStats) bool {
	was := w.last
	w.last = now
	sent := now.BytesSent - was.BytesSent
	lost := now.BytesLost - min(was.BytesLost, now.BytesLost)
	w.unacked += sent
	if now.LatestRTT != was.LatestRTT { // only an acknowledgement changes it
		w.unacked = 0
	}
	heard := now.PacketsReceived > was.PacketsReceived
	return heard && (lost > 0 || w.unacked > firstPacketSize) && sent < lost+stallProgress
}

// awaitStall returns true once a connection is stalled, and false once it has ended.
func awaitStall(conn *quic.Conn, probeWait time.Duration) bool {
	var w stallWatch
	tick := time.NewTicker(probeWait / 3)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-conn.Context().Done():
			return false
		}
		for failed := 0; w.suspect(conn.ConnectionStats()); failed++ {
			if failed == stallProbes {
				return conn.Context().Err() == nil
			}
			if !probeUnanswered(conn, probeWait+8*w.last.SmoothedRTT) {
				w = stallWatch{last: conn.ConnectionStats()}
				break
			}
		}
	}
}

// probeUnanswered sends full packets ahead of all other streams, and reports whether the peer ignored them.
// They are a call of kind 0, which members of all versions refuse, and for which guests reset the stream.
func probeUnanswered(conn *quic.Conn, wait time.Duration) bool {
	ctx, cancel := context.WithTimeout(conn.Context(), wait)
	defer cancel()
	st, err := conn.OpenStreamSync(ctx)
	if err != nil { // calls use up the streams of a stalled connection, and the peer grants no more
		return true
	}
	defer resetStream(st)
	began := time.Now()
	st.SetPriority(0, false)
	_ = st.SetDeadline(began.Add(wait))
	head := binary.BigEndian.AppendUint32([]byte{streamCall, 0}, uint32(wait.Milliseconds()))
	if err = writeBlock(st, make([]byte, stallProbeBytes), head...); err == nil {
		_, err = st.Read(make([]byte, 1))
	}
	if _, reset := errors.AsType[*quic.StreamError](err); reset {
		return time.Since(began) >= streamHeadWait // by then the peer has given up waiting for the first packet
	}
	return err != nil
}

// replaceWhenStalled closes l if it stalls. The Raft connection goes with it. It uses the same path, and
// would otherwise stall at its next large entry, for longer than a lease lasts.
func (p *peer) replaceWhenStalled(l *link) {
	if !awaitStall(l.conn, p.m.limits.stallWait) {
		return
	}
	p.m.log.Warn("a connection makes no progress and is replaced", "peer", p.id, "conn", l.kind.String(), "hint", stallHint)
	_ = l.conn.CloseWithError(closeStalled, stallReason)
	if raft := p.slots[kindRaft].current(); raft != nil && time.Since(raft.installed) > stallProbes*p.m.limits.stallWait {
		_ = raft.conn.CloseWithError(closeReplaced, "another connection made no progress")
	}
}

// endedByStall reports whether either side has closed a connection as stalled.
func endedByStall(conn *quic.Conn) bool {
	app, ok := errors.AsType[*quic.ApplicationError](context.Cause(conn.Context()))
	return ok && app.ErrorCode == closeStalled
}
