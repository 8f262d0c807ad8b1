package wire

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
)

// Shared is a deliver frame for many sessions. The sessions' frames differ only in the epoch, so
// Shared encodes all other bytes once. It never changes, and several goroutines may use it.
type Shared struct {
	frame  Frame  // without epoch; shares memory with tcp
	tcp    []byte // with a placeholder for the epoch
	epoch  int    // offset of the placeholder in tcp
	serial uint64

	once               sync.Once
	jsonHead, jsonTail []byte // before and behind the epoch

	memoOnce sync.Once
	memo     any
}

var lastSerial atomic.Uint64

// NewShared makes a deliver frame of f. It copies f and ignores the epoch.
func NewShared(f *Frame) *Shared {
	g := Frame{
		Type: TypeDeliver, From: f.From, To: f.To, ID: f.ID, Instance: f.Instance, Ack: f.Ack, Kind: f.Kind,
		Payload: f.Payload, Epoch: math.MaxUint64, Seq: f.Seq, At: f.At, Time: f.Time, Refs: f.Refs, Code: f.Code, Trace: f.Trace,
		Open: f.Open, Imported: f.Imported, Data: f.Data, Incomplete: f.Incomplete, Stopped: f.Stopped,
	}
	s := &Shared{tcp: AppendFrame(make([]byte, 0, FrameSize(&g)+len(f.Props)), &g), epoch: LengthBytes + fixedHeader}
	if f.Instance != 0 {
		s.epoch += 8
	}
	_ = DecodeFrame(s.tcp[LengthBytes:], &s.frame) // AppendFrame wrote it
	s.frame.Epoch, s.serial = 0, lastSerial.Add(1)
	s.extend(f)
	return s
}

// Frame returns the frame without epoch. The caller must not change it.
func (s *Shared) Frame() *Frame { return &s.frame }

// Serial is above 0, and higher for a frame that this process has made later.
func (s *Shared) Serial() uint64 { return s.serial }

// Memo returns the frame in the form of another protocol. Only the first call runs convert, so all
// callers must pass the same function.
func (s *Shared) Memo(convert func(*Frame) any) any {
	s.memoOnce.Do(func() { s.memo = convert(&s.frame) })
	return s.memo
}

// Size is the number of bytes that Append appends.
func (s *Shared) Size() int { return len(s.tcp) }

// Append appends the TCP form for a session with this epoch.
func (s *Shared) Append(dst []byte, epoch Epoch) []byte {
	start := len(dst)
	dst = append(dst, s.tcp...)
	binary.BigEndian.PutUint64(dst[start+s.epoch:], uint64(epoch))
	return dst
}

// Split returns the bytes of Append in two parts. The tail is the same memory for all sessions, and
// must not be changed.
func (s *Shared) Split(epoch Epoch) (head, tail []byte) {
	return binary.BigEndian.AppendUint64(s.tcp[:s.epoch:s.epoch], uint64(epoch)), s.tcp[s.epoch+8:]
}

// SplitJSON is Split for the bytes of AppendJSON.
func (s *Shared) SplitJSON(epoch Epoch) (head, tail []byte) {
	s.once.Do(s.encodeJSON)
	return strconv.AppendUint(s.jsonHead, uint64(epoch), 10), s.jsonTail // jsonHead has no room to append to
}

// SizeJSON is the number of bytes that AppendJSON appends.
func (s *Shared) SizeJSON(epoch Epoch) int {
	s.once.Do(s.encodeJSON)
	var digits [20]byte
	return len(s.jsonHead) + len(strconv.AppendUint(digits[:0], uint64(epoch), 10)) + len(s.jsonTail)
}

// AppendJSON appends the WebSocket form for a session with this epoch.
func (s *Shared) AppendJSON(dst []byte, epoch Epoch) []byte {
	s.once.Do(s.encodeJSON)
	dst = strconv.AppendUint(append(dst, s.jsonHead...), uint64(epoch), 10)
	return append(dst, s.jsonTail...)
}

func (s *Shared) encodeJSON() {
	f := s.frame
	f.Epoch = math.MaxUint64
	b, err := AppendFrameJSON(nil, &f)
	if err != nil { // only an unknown kind or ack mode, and Validate refuses both
		return
	}
	// No text of a client can look like the placeholder: JSON escapes the quotes inside strings.
	const key, placeholder = `"epoch":"`, `18446744073709551615`
	at := bytes.Index(b, []byte(key+placeholder)) + len(key)
	s.jsonHead, s.jsonTail = b[:at:at], b[at+len(placeholder):]
}
