package backups

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestNewerBackupIsNamed(t *testing.T) {
	place, monday := Folder{Dir: t.TempDir()}, time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)
	older, newer := nameOf("00000000000000ab", monday, false), nameOf("00000000000000cd", monday.Add(time.Hour), true)
	for _, name := range []string{older, newer} {
		if err := os.WriteFile(place.Path(name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for chosen, want := range map[string]bool{older: true, "by-hand": true, newer: false} {
		if got := newerThan(t.Context(), place, chosen, monday); strings.Contains(fmt.Sprint(got), newer) != want {
			t.Errorf("the hints for %s are %q", chosen, got)
		}
	}
}

func TestRestoreFlagsWithoutEffect(t *testing.T) {
	for args, want := range map[string]string{
		"": "[]", "--restore-from=backups": "[]", "--restore-from=": "is empty", "--restore-identity=key": "without --restore-from",
	} {
		var flags Flags
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.Define(set)
		err := set.Parse(strings.Fields(args))
		if got := flags.RestoreHints(func(string) bool { return false }); err != nil || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%q: the hints are %q: %v", args, got, err)
		}
	}
}
