package ops

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"imroute/cli/kit"
	"imroute/node/admin"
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

func TestListWithoutBackups(t *testing.T) {
	var out, notes strings.Builder
	streams := kit.System()
	streams.Out, streams.Err = &out, &notes
	cmd := newBackupListCmd(kit.NewApp(streams))
	cmd.SetArgs([]string{t.TempDir()})
	if err := cmd.Execute(); err != nil || out.Len() > 0 || !strings.Contains(notes.String(), "no automatic backups") {
		t.Errorf("%q and %q: %v", &out, &notes, err)
	}
}

func TestRestoreWaitsForAnElection(t *testing.T) {
	election := admin.Errorf(admin.StatusUnavailable, "no writer")
	for _, c := range []struct {
		refusal      error
		times, tries int
	}{
		{election, 2, 3},
		{election, 100, 16},
		{admin.Errorf(admin.StatusUnavailable, "partly done").WithHint("run the command again, with --replace"), 1, 1},
		{admin.Errorf(admin.StatusTimeout, "unknown"), 1, 1},
		{admin.Errorf(admin.StatusConflict, "not empty"), 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			tries := 0
			err := acrossElection(t.Context(), func() error {
				if tries++; tries <= c.times {
					return c.refusal
				}
				return nil
			})
			if tries != c.tries || (err == nil) != (tries > c.times) {
				t.Errorf("%v: %d tries ended with %v, want %d", c.refusal, tries, err, c.tries)
			}
		})
	}
}
