package mesh

import (
	"encoding/binary"
	"net"
	"runtime"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

const (
	receiveRuns   = 8
	receiveBuffer = 1 << 16 // the longest run of datagrams that the kernel returns
	receiveOOB    = 128

	// quic-go drops packets of a connection while 256 others wait to be processed. The peer takes
	// such a drop for congestion. So quic-go gets at most openMost packets in advance. The rest
	// waits in the socket.
	openMost  = 208
	openCheck = 32 // packets between two checks
	openPause = 50 * time.Microsecond
	// Packets of strangers, and of connections that end, are never counted as processed. After
	// openWait all packets count as processed. Each further wait is shorter, so a stranger cannot
	// delay the others for long. A busy system may stop a thread for some milliseconds.
	openWait    = 16 * time.Millisecond
	openWaitMin = 2 * openPause
)

// receiver is a socket that reads runs of datagrams and limits how far quic-go reads ahead.
//
// With UDP generic receive offload, the kernel joins datagrams of one sender into a run. A run
// passes the kernel once, and the kernel's work is most of the cost of receiving.
//
// Only quic-go's reading goroutine may call ReadBatch.
type receiver struct {
	*net.UDPConn
	batch *datagramReader
	runs  []ipv4.Message

	// The unread runs are runs[at:n]. The first one continues at off, in datagrams of size bytes.
	at, n     int
	off, size int

	processed func() uint64 // packets that the connections have processed
	base      uint64        // value of processed at the last reset
	given     uint64        // packets given to quic-go since the last reset
	unchecked int           // packets given to quic-go since the last check
	patience  time.Duration // limit of the next wait
}

// received wraps the socket for quic-go. processed counts the packets that the connections have
// processed.
func received(conn *net.UDPConn, processed func() uint64) net.PacketConn {
	raw, err := conn.SyscallConn()
	if err != nil {
		return conn
	}
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_UDP, unix.UDP_GRO, 1) // old kernels return single datagrams
	})
	r := &receiver{UDPConn: conn, runs: make([]ipv4.Message, receiveRuns), processed: processed, patience: openWait}
	for i := range r.runs {
		r.runs[i].Buffers = [][]byte{make([]byte, receiveBuffer)}
		r.runs[i].OOB = make([]byte, receiveOOB)
	}
	r.batch = newDatagramReader(raw, r.runs)
	return r
}

// WriteMsgUDP is how quic-go sends its packets.
func (r *receiver) WriteMsgUDP(b, oob []byte, to *net.UDPAddr) (n, oobn int, err error) {
	if sendNow(r.batch.socket, b, oob, to) {
		return len(b), len(oob), nil
	}
	return r.UDPConn.WriteMsgUDP(b, oob, to)
}

// ReadBatch fills ms with at least one datagram. It reads from the socket only if no run is left.
func (r *receiver) ReadBatch(ms []ipv4.Message, _ int) (int, error) {
	if r.unchecked >= openCheck {
		r.unchecked = 0
		r.awaitRoom()
	}
	if r.at == r.n {
		n, err := r.batch.read()
		if n <= 0 || err != nil {
			return n, err
		}
		r.at, r.n = 0, n
		r.begin()
	}
	k := 0
	for k < len(ms) && r.at < r.n {
		run := &r.runs[r.at]
		b := run.Buffers[0][r.off:min(r.off+r.size, run.N)]
		m := &ms[k]
		m.N = copy(m.Buffers[0], b)
		m.NN = copy(m.OOB, run.OOB[:run.NN])
		m.Addr, m.Flags = run.Addr, run.Flags
		k++
		if r.off += len(b); r.off >= run.N {
			r.at++
			r.begin()
		}
	}
	r.given += uint64(k)
	r.unchecked += k
	return k, nil
}

// begin sets off and size for runs[at].
func (r *receiver) begin() {
	if r.at == r.n {
		return
	}
	run := &r.runs[r.at]
	r.off, r.size = 0, max(run.N, 1)
	if size := segmentSize(run.OOB[:run.NN]); size > 0 {
		r.size = size
	}
}

// segmentSize returns the size of a run's datagrams, or 0 for a single datagram. The last datagram
// may be shorter.
func segmentSize(oob []byte) int {
	for len(oob) > 0 {
		h, data, rest, err := unix.ParseOneSocketControlMessage(oob)
		if err != nil {
			return 0
		}
		if h.Level == unix.IPPROTO_UDP && h.Type == unix.UDP_GRO && len(data) >= 4 {
			return int(binary.NativeEndian.Uint32(data))
		}
		oob = rest
	}
	return 0
}

// awaitRoom waits while quic-go has too many unprocessed packets.
func (r *receiver) awaitRoom() {
	if r.open() <= openMost {
		return
	}
	runtime.Gosched()
	begun := time.Now()
	for r.open() > openMost {
		if time.Since(begun) >= r.patience {
			r.given, r.base = 0, r.processed()
			r.patience = max(r.patience/2, openWaitMin)
			return
		}
		time.Sleep(openPause)
	}
	r.patience = openWait
}

// open is the number of unprocessed packets. The connections may count more packets than quic-go
// got, for example several packets of one datagram. Then all packets were processed.
func (r *receiver) open() uint64 {
	done := r.processed() - r.base
	if done > r.given {
		r.given, r.base = 0, r.base+done
		return 0
	}
	return r.given - done
}
