package faults

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"imroute/mesh/wire"
)

// JournalLine is one event of a node's journal. Package node writes the journal and documents
// the events.
type JournalLine struct {
	At          time.Duration    `json:"at"`
	Event       string           `json:"event"`
	Incarnation wire.Incarnation `json:"incarnation"` // write and told events take the value of the last open event
	Client      string           `json:"client,omitempty"`
	Epoch       wire.Epoch       `json:"epoch,omitempty"`
	Session     string           `json:"session,omitempty"`
	Checked     time.Duration    `json:"checked,omitempty"`
	Until       time.Duration    `json:"until,omitempty"`
	IDs         []wire.MessageID `json:"ids,omitempty"`
}

// Events of a journal.
const (
	journalUp    = "up"
	journalLease = "lease"
	journalDrop  = "drop"
	journalOpen  = "open"
	journalFence = "fence"
	journalWrite = "write"
	journalTold  = "told"
)

// readJournal reads a node's journal in the order of writing. A missing file is an empty
// journal. The last line counts only if it is complete.
func readJournal(path string) ([]JournalLine, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseJournal(b)
}

func parseJournal(b []byte) ([]JournalLine, error) {
	var out []JournalLine
	type tenure struct {
		client string
		epoch  wire.Epoch
	}
	opened := map[tenure]wire.Incarnation{}
	for n := 1; ; n++ {
		line, rest, whole := bytes.Cut(b, []byte("\n"))
		if !whole {
			return out, nil
		}
		b = rest
		if len(line) == 0 {
			continue
		}
		var l JournalLine
		if err := json.Unmarshal(line, &l); err != nil {
			if bytes.HasPrefix(b, []byte("\n")) {
				continue // a kill cut the line short, so its event did not happen
			}
			return nil, fmt.Errorf("journal, line %d: %w: %q", n, err, line)
		}
		switch t := (tenure{l.Client, l.Epoch}); l.Event {
		case journalOpen:
			opened[t] = l.Incarnation
		case journalWrite, journalTold:
			l.Incarnation = opened[t]
		}
		out = append(out, l)
	}
}
