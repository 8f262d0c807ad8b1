package ops

import (
	"io"
	"strings"
	"testing"

	"imroute/cli/kit"
)

// TestProgress: a large backup reports each tenth once, and a small one reports nothing.
func TestProgress(t *testing.T) {
	for total, want := range map[int64]int{muchData: 10, muchData / 2: 0} {
		var notes strings.Builder
		streams := kit.System()
		streams.Err = &notes
		p := &progress{ReaderAt: zeros{}, total: total, a: kit.NewApp(streams)}
		if _, err := io.Copy(io.Discard, io.NewSectionReader(p, 0, total)); err != nil {
			t.Fatal(err)
		}
		got := notes.String()
		if strings.Count(got, "\n") != want || want > 0 && !strings.Contains(got, "100 % of 100") {
			t.Errorf("%d bytes: want %d lines:\n%s", total, want, got)
		}
	}
}

func TestProgressOnATerminal(t *testing.T) {
	var screen strings.Builder
	p := &progress{a: kit.NewApp(kit.IOStreams{Err: &screen, ErrTTY: true}), doing: "backing up", total: 100}
	_, _ = p.Write(make([]byte, 25))
	_, _ = p.Write(make([]byte, 75))
	p.end()
	got := screen.String()
	if !strings.HasPrefix(got, "\rbacking up: 25 %") || !strings.Contains(got, "100 %") || strings.Count(got, "\n") != 1 {
		t.Errorf("%q", got)
	}
}

type zeros struct{}

func (zeros) ReadAt(b []byte, _ int64) (int, error) { return len(b), nil }
