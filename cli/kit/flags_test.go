package kit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
)

func typedCommand() *cobra.Command {
	c := &cobra.Command{}
	f := c.Flags()
	f.Duration("ttl", 0, "")
	f.Bool("dev", false, "")
	f.Int("rate", 0, "")
	flagkind.Folder(f, new(string), "data", "", "")
	flagkind.File(f, new(string), "roots", "")
	flagkind.Text(f, new(string), "sort-key", "", "")
	f.String("name", "", "")
	f.StringSlice("hosts", []string{"default"}, "")
	f.StringSlice("group", nil, "")
	ListOfNames(f, "group")
	readAsTyped(c)
	return c
}

func TestFlagsAsTyped(t *testing.T) {
	home, err := os.UserHomeDir()
	if err != nil {
		t.Skip("there is no home folder")
	}
	for _, c := range []struct{ flag, typed, want string }{
		{"ttl", "1h30m", "1h30m0s"},
		{"ttl", "1h 30 min", "1h30m0s"},
		{"ttl", "30d", "720h0m0s"},
		{"ttl", "1.5 Days", "36h0m0s"},
		{"ttl", " 30S\n", "30s"},
		{"ttl", "30", "want a number and a unit"},
		{"ttl", "1,5h", "want a number and a unit"},
		{"ttl", "6M", "months are no unit"},
		{"ttl", "6 months", "months are no unit"},
		{"ttl", "999y", "too long"},
		{"dev", "yes", "true"},
		{"dev", "Off", "false"},
		{"dev", "perhaps", "want true or false"},
		{"rate", "010", "10"},
		{"rate", "0", "0"},
		{"rate", "1,000", "want a whole number"},
		{"data", "~/imdata", filepath.Join(home, "imdata")},
		{"data", "~other", "~other"},
		{"roots", "~/ca.pem", filepath.Join(home, "ca.pem")},
		{"sort-key", "~/x", "~/x"},
		{"name", "~/x", "~/x"},
		{"hosts", "a\r\nb\r\n\r\nc\r\n", "[a,b,c]"},
		{"hosts", "a, b c;d,", "[a,b,c,d]"},
		{"group", "my room, \"a,b\"\nlobby", `[my room,"a,b",lobby]`},
	} {
		value := typedCommand().Flag(c.flag).Value
		if err := value.Set(c.typed); err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("--%s %q: %v, want %q", c.flag, c.typed, err, c.want)
			}
		} else if value.String() != c.want {
			t.Errorf("--%s %q is %q, want %q", c.flag, c.typed, value, c.want)
		}
	}
}

func TestListFlagIsRepeated(t *testing.T) {
	c := typedCommand()
	if err := c.ParseFlags([]string{"--hosts", "a", "--hosts", "b c", "--dev"}); err != nil {
		t.Fatal(err)
	}
	if hosts, dev := c.Flag("hosts").Value.String(), c.Flag("dev").Value.String(); hosts != "[a,b,c]" || dev != "true" {
		t.Errorf("hosts %s, dev %s", hosts, dev)
	}
}

// A node may have its data in a folder named ~.
func TestExistingTildeFolderStays(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/imdata", 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := ExpandHome("~/imdata"); err != nil || got != "~/imdata" {
		t.Errorf("%q, %v", got, err)
	}
}

func FuzzDuration(f *testing.F) {
	for _, text := range []string{"6m", "1y 2w", "1.5 hours", "-3s", "0", "1e9d"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := ParseDuration(text)
		if plain, notGo := time.ParseDuration(text); notGo == nil && (err != nil || d != plain) {
			t.Fatalf("%q is %v, %v; Go reads %v", text, d, err, plain)
		}
		if err != nil {
			return
		}
		words := DurationInWords(d)
		if again, err := ParseDuration(words); err != nil || (again-d).Abs() > time.Microsecond {
			t.Fatalf("%q is %v, which is written %q and read as %v, %v", text, d, words, again, err)
		}
	})
}

func TestLifetimeRefusesWhatMayBeMonths(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"6m": 0, " 12 m ": 0, "1.5m": 0, "1y6m": 0, "1 year 6m": 0, "6M": 0,
		"6min": 6 * time.Minute, "6m0s": 6 * time.Minute, "1h6m": 66 * time.Minute, "13m": 13 * time.Minute, "6ms": 6 * time.Millisecond,
	} {
		var got time.Duration
		if err := (Lifetime{To: &got, MostMonths: 12}).Set(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q is %v, %v: want %v", text, got, err, want)
		}
	}
}
