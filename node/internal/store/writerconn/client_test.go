package writerconn

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// idle is a Receiver that stays at position 0, and counts its flushes.
type idle struct {
	Receiver
	flushes int
}

func (*idle) Position() store.At { return 0 }
func (r *idle) Flush()           { r.flushes++ }

// answerTo returns what the sender learns when the writer answers code to an op that was sent so often.
func answerTo(t *testing.T, op store.Op, sent int, code wire.Code) (got wire.Code) {
	l := NewClient(t.Context(), ClientConfig{Receiver: &idle{}})
	l.Add(op, time.Hour, func(a store.Answer, why *wire.Error) {
		got = a.Code
		if why != nil {
			got = why.Code
		}
	})
	l.open[1].sent = sent
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	if err := errors.Join(writeAnswer(w, &answered{1, store.Answer{Code: code}}), w.Flush()); err != nil {
		t.Fatal(err)
	}
	if err := l.read(bufio.NewReader(&b)); !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return got
}

// TestFullAfterRepeat: "full" means that a message is not stored. Nobody knows that of a message
// which an earlier writer got, too.
func TestFullAfterRepeat(t *testing.T) {
	for sent, want := range map[int]wire.Code{1: wire.Full, 2: wire.Timeout} {
		if got := answerTo(t, store.Op{}, sent, wire.Full); got != want {
			t.Errorf("sent %d times: %v, want %v", sent, got, want)
		}
	}
}

// TestRefusalsAfterRepeat: a deletion can hide that an earlier writer stored a message.
func TestRefusalsAfterRepeat(t *testing.T) {
	for _, code := range []wire.Code{wire.Gone, wire.OutOfOrder, wire.Forbidden} {
		for kind, inDoubt := range map[store.Kind]bool{store.Send: true, store.Read: true, store.Recall: false} {
			if got := answerTo(t, store.Op{Kind: kind}, 2, code); (got == wire.Timeout) != inDoubt {
				t.Errorf("%v for a repeated op of kind %d becomes %v", code, kind, got)
			}
		}
	}
}

// TestSupersededSaveAfterRepeat: an earlier writer may have saved the state before the next holder loaded it.
func TestSupersededSaveAfterRepeat(t *testing.T) {
	for kind, want := range map[store.Kind]wire.Code{store.SaveState: wire.Timeout, store.ClearState: wire.Timeout, store.Reserve: wire.Superseded} {
		first, repeat := answerTo(t, store.Op{Kind: kind}, 1, wire.Superseded), answerTo(t, store.Op{Kind: kind}, 2, wire.Superseded)
		if first != wire.Superseded || repeat != want {
			t.Errorf("kind %d: %v at first and %v after a repeat, want %v after a repeat", kind, first, repeat, want)
		}
	}
}

// TestFlushBeforeWaiting: messages that the node has gathered must not wait for the network.
func TestFlushBeforeWaiting(t *testing.T) {
	r := &idle{}
	if _, err := (flushing{bytes.NewReader(nil), r.Flush}).Read(make([]byte, 1)); !errors.Is(err, io.EOF) || r.flushes != 1 {
		t.Errorf("%d flushes before a read: %v", r.flushes, err)
	}
}
