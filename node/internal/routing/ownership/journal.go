package ownership

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// Journal is a file in which this node records how it uses its right to deliver. Tests check the
// node's conduct by this file (package faults).
//
// The kernel has each line before the event, so a kill loses none. On Linux all processes of a
// machine share the clock of the times. A nil Journal records nothing.
type Journal struct {
	log *slog.Logger

	mu sync.Mutex
	f  *os.File
}

// JournalLine is one event. The event decides which fields are set:
//
//	up     an incarnation began
//	lease  a renewal sent at Checked was granted: the lease holds until Until
//	drop   the incarnation gave its lease up
//	open   the session of Client was given Epoch and may get messages from now on
//	fence  deliveries to Client under Epoch have ended; the removal of its row is proposed next
//	write  the lease was valid at Checked; the messages IDs are written next
//	told   the lease was valid at Checked; Delivered is answered next for the messages IDs
//
// Lines of write and told belong to the incarnation of the client's epoch, which the line open
// names.
type JournalLine struct {
	At          time.Duration    `json:"at"` // set by Write
	Event       string           `json:"event"`
	Incarnation wire.Incarnation `json:"incarnation,omitempty"`
	Client      string           `json:"client,omitempty"`
	Epoch       wire.Epoch       `json:"epoch,omitempty"`
	Session     string           `json:"session,omitempty"`
	Checked     time.Duration    `json:"checked,omitempty"`
	Until       time.Duration    `json:"until,omitempty"`
	IDs         []wire.MessageID `json:"ids,omitempty"`
}

// OpenJournal appends to a file. Without a path it returns nil.
func OpenJournal(path string, log *slog.Logger) (*Journal, error) {
	if path == "" {
		return nil, nil
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("journal: %w", err)
	}
	// A kill may have cut the last line short. The empty line marks it.
	if _, err := f.WriteString("\n\n"); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("journal: %w", err)
	}
	log.Warn("writing a journal of all deliveries, which is slow and for tests only", "file", path)
	return &Journal{log: log, f: f}, nil
}

// Now returns the time for JournalLine.Checked, or 0 without a journal.
func (j *Journal) Now() time.Duration {
	if j == nil {
		return 0
	}
	return clock.Now()
}

// Write appends a line.
func (j *Journal) Write(l JournalLine) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	l.At = clock.Now() // set under the lock, so that the lines are in the order of their times
	b, err := json.Marshal(l)
	if err == nil {
		_, err = j.f.Write(append(b, '\n'))
	}
	if err != nil {
		j.log.Error("journal", "err", err)
	}
}

// Close closes the file.
func (j *Journal) Close() error {
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.f.Close()
}
