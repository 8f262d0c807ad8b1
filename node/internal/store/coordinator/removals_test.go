package coordinator

import (
	"errors"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// recordingSession is bob's session. It records the payloads of messages, and "-" for one that is gone.
type recordingSession struct {
	Session
	texts []string
}

func (*recordingSession) Client() wire.ClientID { return wire.ClientID{ID: "bob"} }
func (*recordingSession) ID() wire.SessionID    { return wire.SessionID{} }

func (s *recordingSession) QueueShared(f *wire.Shared) wire.Code { return s.Queue(f.Frame()) }

func (s *recordingSession) Queue(f *wire.Frame) wire.Code {
	switch {
	case f.Type == wire.TypeRecall:
	case f.Code == wire.Gone:
		s.texts = append(s.texts, "-"+string(f.Payload))
	default:
		s.texts = append(s.texts, string(f.Payload))
	}
	return wire.None
}

func change(at store.At, kind store.Kind, from, to string, seq store.Seq) *live {
	c := &live{At: at, Kind: kind, From: from, To: store.Address{Name: to}, Seq: seq, Sender: 1}
	if kind == store.Send {
		c.Payload = []byte("text")
	}
	return c.encoded()
}

// TestRecallWhileBehind: live messages wait at the node until the client has the earlier ones.
func TestRecallWhileBehind(t *testing.T) {
	s := &recordingSession{}
	r := &Reader{s: s, behind: true}
	r.offer(change(1, store.Send, "alice", "bob", 1))
	r.offer(change(2, store.Send, "carol", "bob", 1))
	r.offer(change(3, store.Recall, "alice", "bob", 1))
	r.passLaterLocked()
	if got := strings.Join(s.texts, " "); got != "- text" {
		t.Errorf("the client gets %s", got)
	}
}

// TestDeletionOvertakesReply: the client has the deletion before the page that was read earlier.
func TestDeletionOvertakesReply(t *testing.T) {
	s := &recordingSession{}
	r := &Reader{s: s}
	removed, stop := r.watchRemovals()
	defer stop()
	r.offer(change(9, store.Forget, "alice", "bob", 2))
	for _, c := range []*live{
		change(1, store.Send, "bob", "alice", 1),
		change(2, store.Send, "alice", "bob", 2),
		change(3, store.Send, "alice", "bob", 3),
		change(4, store.Send, "carol", "alice", 1), // forwarded from a conversation of others
	} {
		if err := r.queueStored(&c.Change, removed, 1); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(s.texts, " "); got != "- - text text" {
		t.Errorf("the client gets %s", got)
	}
	for i := range store.At(maxRemovals) {
		r.offer(change(10+i, store.Recall, "carol", "bob", 1))
	}
	if err := r.queueStored(&change(3, store.Send, "alice", "bob", 3).Change, removed, 1); !errors.Is(err, errOutdated) {
		t.Errorf("after more recalls than the reader remembers: %v", err)
	}
}
