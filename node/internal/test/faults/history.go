package faults

import (
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// History records the operations of a workload, their results, and the faults of processes.
// Times come from Now. Several goroutines may add entries; checkers read a snapshot.
type History struct {
	now func() time.Duration // Now, or a virtual clock

	mu    sync.Mutex
	sdks  []*SDK
	sends []*Send
	rest  Snapshot // everything else
}

// SDK describes one client.Client, from its first dial to its end.
type SDK struct {
	Number   int
	Client   string
	Instance uint64 // 0: the first login never succeeded
	Dial     time.Duration
	States   []SDKState
	Closed   time.Duration // time at which the workload closed the SDK; 0: still open
}

// SDKState is a connection state that an SDK reported.
type SDKState struct {
	At        time.Duration
	Connected bool
	Epoch     wire.Epoch
	Node      string
	Code      wire.Code // reason for a lost connection
}

// Send is one message. Return is 0 while the message has no outcome. With AckNone, Return is
// always 0.
type Send struct {
	SDK          int
	From, To     string
	ID           wire.MessageID
	Ack          wire.AckMode
	Timeout      time.Duration
	Call, Return time.Duration
	Code         wire.Code
	Owner, Text  string
	GivenUp      bool // the SDK was closed before the outcome was known
}

// Refusal reports the failure of a message without acknowledgement.
type Refusal struct {
	ID   wire.MessageID
	At   time.Duration
	Code wire.Code
}

// Received is one message that an SDK passed to its application, before the acknowledgement.
type Received struct {
	SDK   int
	To    string
	From  string
	ID    wire.MessageID
	Epoch wire.Epoch
	At    time.Duration
}

// Lookup is a linearizable look-up with an answer.
type Lookup struct {
	Client       string
	Asked        string // name of the queried node
	Call, Return time.Duration
	Epoch        wire.Epoch // 0: no route
	Owner        string
}

// Kick is a successful kick.
type Kick struct {
	Client       string
	Epoch        wire.Epoch
	Call, Return time.Duration
}

// Actions on processes.
const (
	ProcessStart  = "start"
	ProcessKill   = "kill"
	ProcessStop   = "stop"
	ProcessPause  = "pause"
	ProcessResume = "resume"
)

// Process is an action on a process. The history records the action just before it happens.
type Process struct {
	Node, What string
	At         time.Duration
}

// Snapshot is an immutable copy of a History.
type Snapshot struct {
	SDKs      []SDK
	Sends     []Send
	Received  []Received // in the order of each SDK
	Lookups   []Lookup
	Kicks     []Kick
	Processes []Process
	Refused   []Refusal
	Errands   []Errand
	Stored    []Stored // in the order of their results
	Orderly   []Span   // in rising order
	Ended     time.Duration
}

// Now reads the clock for all times in this package. The nodes use the same clock.
func Now() time.Duration { return clock.Now() }

func newHistory() *History { return &History{now: Now} }

func (h *History) snapshot() Snapshot {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.rest // later entries are appended and do not change this copy
	s.Ended = h.now()
	for _, v := range h.sdks {
		c := *v
		c.States = slices.Clone(v.States)
		s.SDKs = append(s.SDKs, c)
	}
	for _, v := range h.sends {
		s.Sends = append(s.Sends, *v)
	}
	return s
}

// stored returns Snapshot.Stored without the cost of a snapshot.
func (h *History) stored() []Stored {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.rest.Stored
}

func (h *History) note(change func(s *Snapshot, now time.Duration)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change(&h.rest, h.now())
}

func (h *History) noteStored(m Stored) {
	h.note(func(s *Snapshot, _ time.Duration) { s.Stored = append(s.Stored, m) })
}

func (h *History) process(node, what string) {
	h.note(func(s *Snapshot, now time.Duration) { s.Processes = append(s.Processes, Process{node, what, now}) })
}

func (h *History) newSDK(client string) (s *SDK) {
	h.note(func(_ *Snapshot, now time.Duration) {
		s = &SDK{Number: len(h.sdks), Client: client, Dial: now}
		h.sdks = append(h.sdks, s)
	})
	return s
}

func (h *History) sending(s *Send) {
	h.note(func(_ *Snapshot, now time.Duration) {
		s.Call = now
		h.sends = append(h.sends, s)
	})
}

// sent sets the id of a message. With ok false, the SDK refused the message, and the history
// forgets it.
func (h *History) sent(s *Send, id wire.MessageID, ok bool) {
	h.note(func(*Snapshot, time.Duration) {
		s.ID = id
		if !ok {
			h.sends = slices.DeleteFunc(h.sends, func(o *Send) bool { return o == s })
		}
	})
}

// closed records that the workload closed an SDK.
func (h *History) closed(s *SDK) {
	h.note(func(_ *Snapshot, now time.Duration) { s.Closed = now })
}

// clients counts the SDKs that currently report a connection, by node.
func (h *History) clients() map[string]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := map[string]int{}
	for _, s := range h.sdks {
		if n := len(s.States); n > 0 && s.Closed == 0 && s.States[n-1].Connected {
			out[s.States[n-1].Node]++
		}
	}
	return out
}

// served returns the time at which each client first received a message sent at or after since.
// Clients without such a message are missing.
func (h *History) served(since time.Duration) map[string]time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	out := map[string]time.Duration{}
	for _, s := range h.sends {
		if s.Code == wire.Delivered && s.Call >= since {
			if at, ok := out[s.To]; !ok || s.Return < at {
				out[s.To] = s.Return
			}
		}
	}
	return out
}
