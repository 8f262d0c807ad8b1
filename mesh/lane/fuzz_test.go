package lane

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// script is a stream with fixed input from the peer. The stream discards all output.
type script struct {
	io.Reader
	written int
}

func (s *script) Write(b []byte) (int, error)    { s.written += len(b); return len(b), nil }
func (*script) Close() error                     { return nil }
func (*script) SetReadDeadline(time.Time) error  { return nil }
func (*script) SetWriteDeadline(time.Time) error { return nil }

func resumed(dst []byte, message, status uint64) []byte {
	return appendNumbers(dst, kindResume, message, status)
}

func acked(dst []byte, message, status uint64) []byte {
	return appendNumbers(dst, kindAck, message, status)
}

// goodPeer returns the input from a correct peer.
func goodPeer(statuses ...wire.Status) []byte {
	b := hello{session: 9}.append(nil)
	b = resumed(b, 1, 1)
	for id := range uint64(3) {
		m := wire.AppendForward(make([]byte, headBytes), forward(id+1, 8))
		putHead(m, kindMessage, len(m)-headBytes)
		b = append(b, m...)
	}
	for _, st := range statuses {
		r := wire.AppendStatus(make([]byte, headBytes), &st)
		putHead(r, kindStatus, len(r)-headBytes)
		b = append(b, r...)
	}
	return b
}

func run(t testing.TB, in []byte) (*recorder, error) {
	r := newRecorder()
	r.reply = func(_ *Session, seq uint64, m *wire.Forward) (wire.Code, uint64) {
		return wire.Code(seq % 2), 0
	}
	cfg := Config{Handler: plain{r}}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for id := range uint64(5) {
		_, _ = s.Send(forward(id+1, 8), nil)
	}
	err = s.Attach(context.Background(), &script{Reader: bytes.NewReader(in)}, false)
	if cerr := s.Close(); cerr != nil {
		t.Error(cerr)
	}
	if st := s.Stats(); st.QueuedBytes != 0 || st.StatusBytes != 0 {
		t.Errorf("after Close: %+v", st)
	}
	return r, err
}

// plain does not check payloads.
type plain struct{ *recorder }

func (p plain) Message(s *Session, seq uint64, m *wire.Forward) (wire.Code, uint64, string) {
	p.add(event{what: "message", seq: seq, id: m.Counter})
	code, index := p.reply(s, seq, m)
	return code, index, ""
}

func TestMalformed(t *testing.T) {
	good := goodPeer(wire.Status{Ref: 7, Code: wire.Delivered})
	if r, err := run(t, good); !errors.Is(err, io.EOF) || len(r.only("message")) != 3 || len(r.only("status")) != 1 {
		t.Fatalf("an honest peer: %v, %+v", err, r.all())
	}
	record := func(kind byte, body ...byte) []byte {
		b := make([]byte, headBytes, headBytes+len(body))
		putHead(b, kind, len(body))
		return append(b, body...)
	}
	head := func(kind byte, n int) []byte {
		b := make([]byte, headBytes)
		putHead(b, kind, n)
		return b
	}
	for name, in := range map[string][]byte{
		"no hello":           resumed(nil, 1, 1),
		"no session":         hello{}.append(nil),
		"no resume":          append(hello{session: 9}.append(nil), acked(nil, 0, 0)...),
		"resume from zero":   resumed(hello{session: 9}.append(nil), 0, 1),
		"two hellos":         append(bytes.Clone(good), hello{session: 9}.append(nil)...),
		"two resumes":        resumed(bytes.Clone(good), 4, 2),
		"unknown kind":       append(bytes.Clone(good), record(99)...),
		"short ack":          append(bytes.Clone(good), record(kindAck, 1, 2)...),
		"ack of the future":  acked(bytes.Clone(good), 6, 0),
		"status ack too far": acked(bytes.Clone(good), 0, 1000),
		"message too large":  append(bytes.Clone(good), head(kindMessage, maxMessage+1)...),
		"status too large":   append(bytes.Clone(good), head(kindStatus, maxStatus+1)...),
		"damaged message":    append(bytes.Clone(good), record(kindMessage, 0xff)...),
		"damaged status":     append(bytes.Clone(good), record(kindStatus, 0xa0, 0)...),
		"nack of the future": goodPeer(wire.Status{Seq: 6, Code: wire.NotOwner}),
		"knows too much":     hello{session: 9, known: 1, message: 9}.append(nil),
	} {
		_, err := run(t, in)
		if name == "knows too much" { // this input belongs to another session, so it has no effect
			if !errors.Is(err, io.EOF) {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		if !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v, want ErrMalformed", name, err)
		}
	}
}

func FuzzStream(f *testing.F) {
	f.Add(goodPeer())
	f.Add(acked(goodPeer(wire.Status{Seq: 2, Ref: 2, Code: wire.NotOwner, Index: 9}, wire.Status{Ref: 3, Code: wire.Delivered}), 3, 1))
	f.Add(hello{session: 9, known: 5, message: 1, status: 2}.append(nil))
	f.Add([]byte{kindMessage, 0xff, 0xff, 0xff})
	f.Add(append(goodPeer(), kindDefine, 0, 0, 4, 0, 0, 0xa1, 0))
	f.Add(append(goodPeer(), kindShort, 0, 0, 4, 0, 0, 0, 4))
	f.Fuzz(func(t *testing.T, in []byte) {
		r, err := run(t, in)
		if err == nil {
			t.Fatal("a stream cannot end without a reason")
		}
		seq, upto := uint64(0), uint64(0)
		open := map[uint64]bool{1: true, 2: true, 3: true, 4: true, 5: true}
		for _, e := range r.all() {
			switch e.what {
			case "message":
				if seq != 0 && e.seq != seq+1 {
					t.Fatalf("message %d behind %d", e.seq, seq)
				}
				seq = e.seq
			case "acked":
				if e.seq <= upto || e.seq > 5 {
					t.Fatalf("acked %d behind %d", e.seq, upto)
				}
				upto = e.seq
				for id := range open {
					if id <= upto {
						delete(open, id)
					}
				}
			case "lost":
				if !open[e.seq] {
					t.Fatalf("message %d is lost, but was taken", e.seq)
				}
				delete(open, e.seq)
			}
		}
		if len(open) != 0 {
			t.Fatalf("nobody was told of %v", open)
		}
	})
}

// A peer may repeat more messages than necessary. Each must reach the Handler once.
func TestDuplicatesAreDropped(t *testing.T) {
	r := newRecorder()
	s := newSession(t, r, nil)
	for range 3 {
		in := goodPeer(wire.Status{Ref: 7, Code: wire.Delivered}, wire.Status{Ref: 8, Code: wire.Offline})
		if err := s.Attach(context.Background(), &script{Reader: bytes.NewReader(in)}, true); !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
	}
	if m, st := len(r.only("message")), len(r.only("status")); m != 3 || st != 2 {
		t.Errorf("%d messages and %d statuses, want 3 and 2", m, st)
	}
	gap := resumed(hello{session: 9}.append(nil), 5, 1)
	if err := s.Attach(context.Background(), &script{Reader: bytes.NewReader(gap)}, true); !errors.Is(err, ErrMalformed) {
		t.Errorf("a gap: %v", err)
	}
}
