package store

import "time"

// Tail has the latest changes of a store, without gaps. Other nodes and clients that come back read
// most of what they need from there. Its owner locks it. The zero value is empty.
type Tail struct {
	ring       []Change // has each change at its number modulo tailChanges
	from, upto At       // the tail has the changes behind from
	size       int
}

// Limits of a Tail.
const (
	tailChanges = 1 << 13
	tailBytes   = 16 << 20
)

// Add adds the changes that follow. If others came in between, it forgets the earlier ones.
func (t *Tail) Add(fresh []Change) {
	if t.ring == nil {
		t.ring = make([]Change, tailChanges)
	}
	for i := range fresh {
		c := &fresh[i]
		if c.At != t.upto+1 {
			t.Clear()
			t.from, t.upto = c.At-1, c.At-1
		}
		for t.from < t.upto && (t.upto-t.from == tailChanges || t.size+Size(c) > tailBytes) {
			t.dropFirst()
		}
		t.ring[c.At%tailChanges], t.upto, t.size = *c, c.At, t.size+Size(c)
	}
}

// Clear forgets all changes.
func (t *Tail) Clear() {
	for t.from < t.upto {
		t.dropFirst()
	}
}

func (t *Tail) dropFirst() {
	t.from++
	c := &t.ring[t.from%tailChanges]
	t.size, *c = t.size-Size(c), Change{}
}

// Erase takes the payload of a message that was recalled or deleted. A deleted message that may be a job leaves a gap, because
// its id must still get it.
func (t *Tail) Erase(at At, deleted bool) {
	if c := t.Find(at); c != nil {
		t.size -= Size(c)
		if deleted && c.Kind == Send && c.Queueing != nil {
			c.Time = time.Time{}
		}
		if Withdraw(c); deleted {
			c.Kind = 0
		}
		t.size += Size(c)
	}
}

// Rewrite replaces the payload of a change, unless that is gone.
func (t *Tail) Rewrite(at At, payload []byte) {
	if c := t.Find(at); c != nil && !c.Gone {
		t.size += len(payload) - len(c.Payload)
		c.Payload = payload
	}
}

// Rename takes the name of a deleted user from a change.
func (t *Tail) Rename(at At) {
	if c := t.Find(at); c != nil {
		t.size += len(Nobody) - len(c.From) - len(c.Trace)
		c.From, c.Trace = Nobody, ""
	}
}

// Relink is SetPrevious for a change of the tail.
func (t *Tail) Relink(at, previous At) {
	if c := t.Find(at); c != nil {
		c.before = previous
	}
}

// Find returns a change, or nil if the tail does not have it.
func (t *Tail) Find(at At) *Change {
	if at <= t.from || at > t.upto {
		return nil
	}
	return &t.ring[at%tailChanges]
}

// After returns some changes that follow one. It returns none if the tail does not have the next.
func (t *Tail) After(at At) []Change {
	if t.Find(at+1) == nil {
		return nil
	}
	some := make([]Change, min(t.upto-at, MaxFeed))
	for i := range some {
		some[i] = *t.Find(at + 1 + At(i))
	}
	return some
}
