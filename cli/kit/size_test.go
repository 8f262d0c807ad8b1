package kit

import "testing"

func TestSize(t *testing.T) {
	for text, want := range map[string]uint32{"0": 0, "4096": 4096, "1.5MB": 1_500_000, "10 mib": 10 << 20, "3GiB": 3 << 30} {
		var got uint32
		if err := (Size[uint32]{&got}).Set(text); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1", "MB", "10 apples", "1,5GB", "4GiB", "99999EB"} {
		var got uint32
		if err := (Size[uint32]{&got}).Set(text); err == nil {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}
