package flagkind

import (
	"slices"
	"strings"
	"testing"
)

func TestSplit(t *testing.T) {
	for _, c := range []struct {
		kind Kind
		text string
		want []string
	}{
		{IsNames, "hall b/#, a;b", []string{"hall b/#", "a;b"}},
		{IsNames, "\uFEFFa,\r\n\r\n\"b,c\"\r\n", []string{"a", "b,c"}},
		{IsNames, "", []string{}},
		{IsAddresses, ",a:1, b:1 c:1;d:1,", []string{"a:1", "b:1", "c:1", "d:1"}},
		{IsKeywords, "send read\nkick", []string{"send", "read", "kick"}},
	} {
		if got, err := c.kind.Split(c.text); err != nil || got == nil || !slices.Equal(got, c.want) {
			t.Errorf("%s %q: %q, %v, want %q", c.kind, c.text, got, err, c.want)
		}
	}
}

func TestEmptyItem(t *testing.T) {
	for _, kind := range []Kind{IsNames, IsAddresses, IsKeywords} {
		for text, want := range map[string][]string{"a,,b": {"a", "b"}, "a\n\nb,c, ,": {"a", "b", "c"}, ",": {}} {
			if got, err := kind.Split(text); err != nil || !slices.Equal(got, want) {
				t.Errorf("%s %q: %q, %v, want %q", kind, text, got, err, want)
			}
		}
	}
}

// FuzzSplit: no item is empty, and a name without a separator stays one item.
func FuzzSplit(f *testing.F) {
	for _, text := range []string{"hall b/#", "a,,b", "\"a,b\"\nc", "a; b", "\""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		names, _ := IsNames.Split(text)
		addrs, _ := IsAddresses.Split(text)
		if slices.Contains(names, "") || slices.Contains(addrs, "") || len(names) > 1 && !strings.ContainsAny(text, ",\n") {
			t.Errorf("%q has the names %q and the addresses %q", text, names, addrs)
		}
	})
}
