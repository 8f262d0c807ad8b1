package faults

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// episode is the evidence of one short story: an author writes to a reader and to a group, the
// reader joins and leaves that group, and texts are recalled or deleted. Nodes, devices, an MQTT session
// and a backup may serve them.
type episode struct {
	Said    []said
	Removed map[string]time.Duration // by text: when its recall or deletion was answered
	Served  []servedText
	Devices map[string][]heard // by client id, in the order in which the application learned it
	Leaves  int
	// Doubtful says that a join or leave was repeated. Its first attempt may take effect at any time.
	Doubtful bool
	Finished bool // all devices have the last message
}

// said is a stored message. Each has another text.
type said struct {
	Text      string
	Group     bool
	ForReader bool // the reader was a member then
}

// servedText is a text in the answer to a question that began at Call.
type servedText struct {
	Text, By string
	Call     time.Duration
}

// heard is a message, a recall or a leave.
type heard struct {
	With         string
	Seq          uint64
	Message      bool
	Text         string // empty: it was recalled
	Recall, All  bool
	Left         bool
	SessionBegan time.Duration // of the device's first login with this position
}

// checkDeleted: what was deleted stays deleted, and a device gets what was said while its user was
// a member.
func checkDeleted(e *episode) (out []string) {
	served := slices.Clone(e.Served)
	for _, name := range slices.Sorted(maps.Keys(e.Devices)) {
		for _, h := range e.Devices[name] {
			served = append(served, servedText{h.Text, "the sync of " + name, h.SessionBegan})
		}
		if e.Finished {
			out = append(out, e.checkDevice(name)...)
		}
	}
	for _, s := range served {
		if at, removed := e.Removed[s.Text]; removed && s.Call > at {
			out = append(out, fmt.Sprintf("%s served %q, although it was removed %v before the question", s.By, s.Text, s.Call-at))
		}
	}
	return out
}

// checkDevice keeps texts as an application would, and compares what is left with what was said.
func (e *episode) checkDevice(name string) (out []string) {
	var kept []heard
	leaves := 0
	for _, h := range e.Devices[name] {
		switch {
		case h.Message:
			kept = append(kept, h)
		case h.Left:
			leaves++
		case h.Recall:
			kept = slices.DeleteFunc(kept, func(m heard) bool {
				return m.With == h.With && (m.Seq == h.Seq || h.All && m.Seq < h.Seq)
			})
		}
	}
	for _, s := range e.Said {
		has := slices.ContainsFunc(kept, func(m heard) bool { return m.Text == s.Text })
		_, removed := e.Removed[s.Text]
		switch {
		case s.Group && e.Doubtful:
		case has && removed:
			out = append(out, fmt.Sprintf("%s still has %q, which was removed", name, s.Text))
		case has && !s.ForReader:
			out = append(out, fmt.Sprintf("%s has %q, which was said while its user was no member", name, s.Text))
		case !has && !removed && s.ForReader:
			out = append(out, fmt.Sprintf("%s lacks %q", name, s.Text))
		}
	}
	if leaves < e.Leaves && !e.Doubtful {
		out = append(out, fmt.Sprintf("%s has learned of %d of %d leaves", name, leaves, e.Leaves))
	}
	return out
}
