package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// results is a table that a long test prints and saves.
type results struct {
	file, title, command string
	method               string // how to read the table, if it needs saying
	rows                 []string
}

func (r *results) row(cells ...any) {
	r.rows = append(r.rows, fmt.Sprintf(strings.Repeat("| %v ", len(cells))+"|", cells...))
	if len(r.rows) == 1 {
		r.rows = append(r.rows, strings.Repeat("| --- ", len(cells))+"|")
	}
}

// resultsFolder is ignored by git.
const resultsFolder = "../../../../.results"

func (r *results) table() string { return strings.Join(r.rows, "\n") + "\n" }

// publish prints the table, and writes it to resultsFolder.
func (r *results) publish(t *testing.T) {
	t.Helper()
	t.Log("\n" + r.table())
	intro := fmt.Sprintf("Written by `%s` on %s. %s", r.command, time.Now().Format(time.DateOnly), r.method)
	text := fmt.Sprintf("# %s\n\n%s\n\n%s", r.title, strings.TrimSpace(intro), r.table())
	if err := os.MkdirAll(resultsFolder, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(resultsFolder, r.file), []byte(text), 0o644); err != nil {
		t.Error(err)
	}
}
