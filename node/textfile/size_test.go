package textfile

import "testing"

func TestParseSize(t *testing.T) {
	for text, want := range map[string]uint64{"010": 10, " 512Mi\n": 512 << 20, "1MB": 1e6, "1_000": 1000, "0x10": 16} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"100.000", "100,000", "1.5", "1.5 B", "-1"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}
