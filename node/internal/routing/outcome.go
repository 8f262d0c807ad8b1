package routing

import (
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Sender learns the outcomes of its messages.
type Sender interface {
	// Ended is called at most once for each message, from any goroutine. It must not block.
	Ended(counter uint64, o wire.Outcome)
}

// Restricted is a Sender that may send only to some clients.
type Restricted interface {
	Sender
	MaySendTo(client string) bool
	// SeesCauses reports whether it may learn why a program has failed.
	SeesCauses() bool
}

// Queuer is a Sender whose message may also wait in the store. Such a message is not lost if nobody gets it live.
type Queuer interface {
	Queued() bool
}

// Hider is a Sender whose client does not learn of every refusal.
type Hider interface {
	HidesRefusal(ack wire.AckMode) bool
}

// allowed removes the devices from list, in place, whose own ids the token of s does not allow. A
// token for client:dora does not reach dora/phone, whichever name the message uses.
func allowed(s Sender, list []raftfsm.Device) []raftfsm.Device {
	if len(list) == 0 {
		return list
	}
	limited, ok := s.(Restricted)
	if !ok {
		return list
	}
	return slices.DeleteFunc(list, func(d raftfsm.Device) bool { return !limited.MaySendTo(d.Client.ID) })
}

// explained gives a text to the refusal of an uninvited message, for which the recipient's node sends only the code.
func explained(m *wire.Forward, o wire.Outcome) wire.Outcome {
	if m.Uninvited && o.Code == wire.Forbidden {
		o.Text = access.TextUninvited
	}
	return o
}

// codeOf drops the text of a refusal, where no sender would get it.
func codeOf(code wire.Code, _ string) wire.Code { return code }

// tell gives a sender the outcome of a message. s is nil if the sender has gone.
func (r *Router) tell(s Sender, counter uint64, o wire.Outcome) {
	r.stats.Outcomes.Add(o.Code)
	if s != nil {
		s.Ended(counter, o)
	}
}

// tally adds up the outcomes of a message's parts. A part is one device, one node or one session.
type tally struct {
	mu     sync.Mutex
	open   int          // parts without an outcome
	found  bool         // a recipient existed, reached or not
	sum    wire.Outcome // Count and Missed of all parts; Code and Text of the worst failure
	closed bool         // sum was returned, with its memory
}

// expect adds a part that has a recipient.
func (t *tally) expect() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open++
	t.found = true
}

// add notes the outcome of one part. It returns true for the last one.
func (t *tally) add(o wire.Outcome) (last bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open--
	if t.closed {
		return false
	}
	t.found = t.found || o.Code == wire.Delivered
	t.sum.Count += min(o.Count, ^uint32(0)-t.sum.Count)
	for _, id := range o.Missed.IDs {
		if o.Missed.Count > 0 && slices.Contains(t.sum.Missed.IDs, id) { // its replay list and its next session both name it
			o.Missed.Count--
		}
	}
	t.sum.Missed.Join(o.Missed)
	if severity(o.Code) > severity(t.sum.Code) {
		t.sum.Code, t.sum.Text = o.Code, o.Text
	}
	return t.open == 0
}

// severity orders codes. A code that leaves more open is worse.
func severity(code wire.Code) int {
	switch code {
	case wire.None, wire.Delivered, wire.Offline, wire.NotOwner:
		return 0
	case wire.Unavailable:
		return 2
	case wire.Timeout:
		return 3
	case wire.Unknown:
		return 4
	}
	return 1
}

// Durations measures by code. Only results of a send count.
type Durations [32]raftgroup.Durations

func (d *Durations) add(code wire.Code, took time.Duration) {
	if int(code) < len(d) {
		d[code].Add(took)
	}
}

// Read returns the codes that occurred.
func (d *Durations) Read() map[wire.Code]raftgroup.Histogram {
	out := map[wire.Code]raftgroup.Histogram{}
	for code := range d {
		if h := d[code].Read(); h.Count > 0 {
			out[wire.Code(code)] = h
		}
	}
	return out
}

// refusedWith returns the outcome of a message whose task start refused with code.
func refusedWith(code wire.Code) wire.Outcome {
	if code == wire.Unknown {
		return wire.Outcome{Code: code, Text: textStopping}
	}
	return wire.Outcome{Code: code, Text: textFull}
}
