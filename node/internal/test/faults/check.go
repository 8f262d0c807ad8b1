package faults

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
)

// Evidence is the complete input of the checkers.
type Evidence struct {
	History  Snapshot
	Journals map[string][]JournalLine // by node, in the order of writing
	Timings  Timings

	WithoutReceipts bool // some nodes ask for none, or recipients may lose a backlog: only the ack client proves an arrival
}

// Violation describes a broken guarantee.
type Violation struct {
	Check string // the checker's name
	Text  string
}

func (v Violation) String() string { return v.Check + ": " + v.Text }

func violations(check string, texts []string) (out []Violation) {
	for _, text := range texts {
		out = append(out, Violation{check, text})
	}
	return out
}

// checker looks for violations of one guarantee in docs/reference/guarantees.md. A checker is a pure
// function.
type checker struct {
	name  string
	check func(e *Evidence) []string
}

func checkers() []checker {
	return []checker{
		{"lease", checkLease},
		{"one-owner", checkOneOwner},
		{"routes", checkRoutes},
		{"delivered", checkDelivered},
		{"order", checkOrder},
		{"duplicates", checkDuplicates},
		{"late", checkLate},
		{"answered", checkAnswered},
		{"kicked", checkKicked},
		{"served", checkServed},
	}
}

// maxReports limits the reports of one checker: the first few show the problem.
const maxReports = 10

func Check(e *Evidence) []Violation {
	var out []Violation
	for _, c := range checkers() {
		found := c.check(e)
		if n := len(found); n > maxReports {
			found = append(found[:maxReports:maxReports], fmt.Sprintf("and %d more", n-maxReports))
		}
		for _, text := range found {
			out = append(out, Violation{c.name, text})
		}
	}
	return out
}

// life identifies an incarnation: a node, and the number that the table gave to this run of it.
type life struct {
	node string
	inc  wire.Incarnation
}

// checkLease (G3, G7): a node writes messages and answers Delivered only while a lease covers
// it. The node checked its lease at some time between Checked and At. The checker therefore
// accepts every lease that was granted before At and was still valid at Checked.
func checkLease(e *Evidence) []string {
	var out []string
	for _, node := range slices.Sorted(maps.Keys(e.Journals)) {
		until := map[wire.Incarnation]time.Duration{} // the latest expiry among the leases granted so far
		dropped := map[wire.Incarnation]time.Duration{}
		for _, l := range e.Journals[node] {
			switch l.Event {
			case journalLease:
				until[l.Incarnation] = max(until[l.Incarnation], l.Until)
			case journalDrop:
				dropped[l.Incarnation] = l.At
			case journalWrite, journalTold:
				if at := dropped[l.Incarnation]; at != 0 && l.Checked > at {
					out = append(out, fmt.Sprintf("%s, incarnation %d: %s of %v to %s %v after the incarnation ended", node, l.Incarnation, l.Event, l.IDs, l.Client, l.Checked-at))
				} else if u := until[l.Incarnation]; l.Checked >= u {
					out = append(out, fmt.Sprintf("%s, incarnation %d: %s of %v to %s at %v, %v after the end of its lease", node, l.Incarnation, l.Event, l.IDs, l.Client, l.Checked, l.Checked-u))
				}
			}
		}
	}
	return out
}

// tenure holds the journal entries about one epoch of one client.
type tenure struct {
	client  string
	epoch   wire.Epoch
	by      life
	opened  time.Duration // 0: never
	fenced  time.Duration // 0: never
	written []time.Duration
	session string
}

// tenures collects the epochs of every client in rising order.
func tenures(e *Evidence) (map[string][]*tenure, []string) {
	type key struct {
		client string
		epoch  wire.Epoch
	}
	byKey := map[key]*tenure{}
	out := map[string][]*tenure{}
	var wrong []string
	for _, node := range slices.Sorted(maps.Keys(e.Journals)) {
		for _, l := range e.Journals[node] {
			if l.Event != journalOpen && l.Event != journalFence && l.Event != journalWrite {
				continue
			}
			k, by := key{l.Client, l.Epoch}, life{node, l.Incarnation}
			t := byKey[k]
			if t == nil {
				t = &tenure{client: l.Client, epoch: l.Epoch, by: by}
				byKey[k] = t
				out[l.Client] = append(out[l.Client], t)
			}
			if t.by != by {
				wrong = append(wrong, fmt.Sprintf("%s, epoch %d: both %s (incarnation %d) and %s (incarnation %d) owned the epoch", l.Client, l.Epoch, t.by.node, t.by.inc, node, l.Incarnation))
				continue
			}
			switch l.Event {
			case journalOpen:
				if t.opened != 0 {
					wrong = append(wrong, fmt.Sprintf("%s, epoch %d: opened twice at %s", l.Client, l.Epoch, node))
				}
				t.opened, t.session = l.At, l.Session
			case journalFence:
				if t.fenced == 0 {
					t.fenced = l.At
				}
			case journalWrite:
				t.written = append(t.written, l.Checked)
				if t.opened == 0 {
					wrong = append(wrong, fmt.Sprintf("%s, epoch %d: %s wrote to a session that was not open", l.Client, l.Epoch, node))
				}
			}
		}
	}
	for _, ts := range out {
		slices.SortFunc(ts, func(a, b *tenure) int { return cmp.Compare(a.epoch, b.epoch) })
	}
	return out, wrong
}

// checkOneOwner (G2): at any time, only one session of a client receives messages. After a later
// session opens, no earlier session receives anything. The time of a write is the time at which
// the owner checked its lease.
func checkOneOwner(e *Evidence) []string {
	byClient, out := tenures(e)
	for _, client := range slices.Sorted(maps.Keys(byClient)) {
		ts := byClient[client]
		var next *tenure // among the tenures with a higher epoch, the first to open
		for _, t := range slices.Backward(ts) {

			for _, at := range t.written {
				if next != nil && at > next.opened {
					out = append(out, fmt.Sprintf("%s: %s delivered under epoch %d, %v after %s had opened epoch %d", client, t.by.node, t.epoch, at-next.opened, next.by.node, next.epoch))
				}
				if t.fenced != 0 && at > t.fenced {
					out = append(out, fmt.Sprintf("%s: %s delivered under epoch %d, %v after the owner had fenced the session", client, t.by.node, t.epoch, at-t.fenced))
				}
			}
			if t.opened != 0 && (next == nil || t.opened < next.opened) {
				next = t
			}
		}
	}
	return append(out, checkSDKEpochs(e)...)
}

// checkSDKEpochs: an SDK sees rising epochs from one session to the next.
func checkSDKEpochs(e *Evidence) []string {
	var out []string
	for _, s := range e.History.SDKs {
		var last wire.Epoch
		for _, st := range s.States {
			if st.Connected && st.Epoch <= last {
				out = append(out, fmt.Sprintf("%s: a session with epoch %d was followed by a session with epoch %d", s.Client, last, st.Epoch))
			}
			if st.Connected {
				last = st.Epoch
			}
		}
	}
	return out
}

// checkDelivered (G3): for each message reported as delivered, an owner wrote the message and
// then found its lease still valid, and the recipient has the message. No message that was reported
// as offline has arrived (G4).
func checkDelivered(e *Evidence) []string {
	type receipt struct {
		client string
		id     wire.MessageID
	}
	had, told := map[receipt]bool{}, map[receipt]bool{}
	for _, r := range e.History.Received {
		had[receipt{r.To, r.ID}] = true
	}
	for _, lines := range e.Journals {
		for _, l := range lines {
			if l.Event == journalTold {
				for _, id := range l.IDs {
					told[receipt{l.Client, id}] = true
				}
			}
		}
	}
	var out []string
	for _, s := range e.History.Sends {
		r := receipt{s.To, s.ID}
		if s.Code == wire.Offline && had[r] {
			out = append(out, fmt.Sprintf("%v from %s to %s was reported as offline, but the client received the message", s.ID, s.From, s.To))
		}
		if s.Code != wire.Delivered || s.Return == 0 {
			continue
		}
		if !told[r] {
			out = append(out, fmt.Sprintf("%v from %s to %s was reported as delivered, but no owner journal confirms that", s.ID, s.From, s.To))
		}
		if !had[r] && (s.Ack == wire.AckClient || !e.WithoutReceipts) {
			out = append(out, fmt.Sprintf("%v from %s to %s with ack %s was reported as delivered, but the client never received the message", s.ID, s.From, s.To, s.Ack))
		}
	}
	return out
}

// checkOrder (G5): an SDK receives the messages of one sender session in sending order. The
// checker skips two messages if the sender lost its session between sending and receiving them.
func checkOrder(e *Evidence) []string {
	sends := map[wire.MessageID]*Send{}
	for i := range e.History.Sends {
		s := &e.History.Sends[i]
		sends[s.ID] = s
	}
	type pair struct {
		sdk      int
		instance uint64
	}
	highest := map[pair]Received{}
	var out []string
	for _, r := range e.History.Received {
		k := pair{r.SDK, r.ID.Instance}
		last, ok := highest[k]
		if !ok || r.ID.Counter > last.ID.Counter {
			highest[k] = r
			continue
		}
		if r.ID.Counter == last.ID.Counter {
			continue // duplicates belong to checkDuplicates
		}
		s := sends[r.ID]
		if s != nil && lostSession(e, s.SDK, s.Call, r.At) {
			continue
		}
		out = append(out, fmt.Sprintf("%s received %v of %s (epoch %d, at %v) after %v (epoch %d, at %v)", r.To, r.ID, r.From, r.Epoch, r.At, last.ID, last.Epoch, last.At))
	}
	return out
}

// lostSession reports whether an SDK had no session at any time between from and to.
func lostSession(e *Evidence, sdk int, from, to time.Duration) bool {
	if sdk < 0 || sdk >= len(e.History.SDKs) {
		return false
	}
	connected := false
	for _, st := range e.History.SDKs[sdk].States {
		switch {
		case st.At <= from:
			connected = st.Connected
		case st.At <= to:
			return true
		}
	}
	return !connected
}

// lateness is how inexact a long time-out may be: a gateway counts it by a coarse clock.
const lateness = time.Second

// checkLate: no owner writes a message after its time-out. Frames carry the time that is left,
// because clocks differ. So the time in the buffers of a suspended process or of a broken
// connection does not count.
func checkLate(e *Evidence) []string {
	due := map[wire.MessageID]time.Duration{}
	for _, s := range e.History.Sends {
		due[s.ID] = s.Call + s.Timeout
	}
	buffered, paused := lateness+e.Timings.Idle, map[string]time.Duration{}
	for _, p := range e.History.Processes {
		switch p.What {
		case ProcessPause:
			paused[p.Node] = p.At
		case ProcessResume:
			buffered += p.At - paused[p.Node]
		}
	}
	var out []string
	for node, lines := range e.Journals {
		for _, l := range lines {
			for _, id := range l.IDs {
				if at, sent := due[id]; sent && l.Event == journalWrite && l.Checked > at+buffered {
					out = append(out, fmt.Sprintf("%s wrote %v to %s %v after its time-out", node, id, l.Client, l.Checked-at))
				}
			}
		}
	}
	return out
}

// jobsSuffix ends the ids of counters that count stored jobs.
const jobsSuffix = "-jobs"

// getsJobs reports whether an id gets a message again after its handler or its commit has failed. The checkers jobs
// and commits judge these ids.
func getsJobs(id string) bool {
	return strings.HasPrefix(id, jobPrefix) || strings.HasSuffix(id, jobsSuffix)
}

// checkDuplicates (G6): no owner writes a message twice under one epoch, and no SDK passes a
// message to the application twice.
func checkDuplicates(e *Evidence) []string {
	type written struct {
		client string
		epoch  wire.Epoch
		id     wire.MessageID
	}
	var out []string
	seen := map[written]string{}
	for _, node := range slices.Sorted(maps.Keys(e.Journals)) {
		for _, l := range e.Journals[node] {
			if l.Event != journalWrite || getsJobs(l.Client) {
				continue
			}
			for _, id := range l.IDs {
				w := written{l.Client, l.Epoch, id}
				if by, twice := seen[w]; twice {
					out = append(out, fmt.Sprintf("%v was written twice to %s under epoch %d, by %s and %s", id, l.Client, l.Epoch, by, node))
				}
				seen[w] = node
			}
		}
	}
	type handed struct {
		sdk int
		id  wire.MessageID
	}
	had := map[handed]bool{}
	for _, r := range e.History.Received {
		h := handed{r.SDK, r.ID}
		if had[h] {
			out = append(out, fmt.Sprintf("%s received %v twice from one SDK", r.To, r.ID))
		}
		had[h] = true
	}
	return out
}

// answerSlack allows for a busy machine: an answer may come this much later than the time-out.
const answerSlack = 15 * time.Second

// checkAnswered (G8): a sender that asked for an acknowledgement gets an answer within the
// time-out.
func checkAnswered(e *Evidence) []string {
	var out []string
	for _, s := range e.History.Sends {
		if s.Ack == wire.AckNone {
			continue
		}
		switch end := s.Return; {
		case end == 0 && e.History.Ended-s.Call > s.Timeout+answerSlack:
			out = append(out, fmt.Sprintf("%v from %s to %s was never answered", s.ID, s.From, s.To))
		case end != 0 && end-s.Call > s.Timeout+answerSlack:
			out = append(out, fmt.Sprintf("%v from %s to %s was answered (%s) after %v; its time-out was %v", s.ID, s.From, s.To, s.Code, end-s.Call, s.Timeout))
		}
	}
	return out
}

// checkKicked: after a successful kick, no message is delivered under that epoch or an earlier
// one.
func checkKicked(e *Evidence) []string {
	byClient, _ := tenures(e)
	var out []string
	for _, k := range e.History.Kicks {
		for _, t := range byClient[k.Client] {
			if t.epoch > k.Epoch {
				continue
			}
			for _, at := range t.written {
				if at > k.Return {
					out = append(out, fmt.Sprintf("%s was kicked from epoch %d, but %s delivered under epoch %d %v later", k.Client, k.Epoch, t.by.node, t.epoch, at-k.Return))
				}
			}
		}
	}
	return out
}
