package settings

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// compared returns the hints for nodes n1, n2 and so on, which have these flags.
func compared(t *testing.T, nodes ...[]Flag) (hints []string) {
	q, replies := NewRequest(), map[string]Reply{}
	for i, flags := range nodes {
		r, _ := New([]Group{{"hooks", flags}}, nil).Answer(t.Context(), 0, &q) // it never fails
		replies[fmt.Sprint("n", i+1)] = *r
	}
	for _, hint := range Compare(replies) {
		hints = append(hints, strings.TrimSuffix(strings.TrimPrefix(hint, "the nodes' settings of hooks differ: "), ". Give all nodes the same"))
	}
	return hints
}

func TestOddNodeIsNamed(t *testing.T) {
	file := func(content string) []Flag {
		path := filepath.Join(t.TempDir(), "acl")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return []Flag{File("acl", path)}
	}
	hook := func(url, secret string) []Flag { return []Flag{Value("url", url), Value("secret", secret)} }
	for want, nodes := range map[string][][]Flag{
		"--url, --secret are missing on node n2, unlike on nodes n1, n3": {hook("a", "s"), hook("", ""), hook("a", "s")},
		"--secret is different on node n1, unlike on nodes n2, n3":       {hook("a", "t"), hook("a", "s"), hook("a", "s")},
		"--url is set on node n3, unlike on nodes n1, n2":                {hook("", ""), hook("", ""), hook("a", "")},
		"--url is missing on node n1, unlike on node n2":                 {hook("", ""), hook("a", "")},
		"--acl is different on node n3, unlike on nodes n1, n2":          {file("x"), file("x"), file("y"), {File("acl", "missing")}},
	} {
		if got := compared(t, nodes...); !slices.Equal(got, []string{want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	equal := compared(t,
		[]Flag{Set("kinds", []string{"a", "b"}), Value("timeout", 0, 2), Value("only here", true)},
		[]Flag{Set("kinds", []string{"b", "a"}), Value("timeout", 2, 2)})
	if len(equal) > 0 {
		t.Errorf("equal settings give %q", equal)
	}
}

func TestRepliesCannotBeMatched(t *testing.T) {
	own := New([]Group{{"hooks", []Flag{Value("secret", "hush")}}}, nil)
	first, _ := own.Answer(t.Context(), 0, new(NewRequest()))
	second, _ := own.Answer(t.Context(), 0, new(NewRequest()))
	if a, b := first.Flags[0].Hash, second.Flags[0].Hash; bytes.Equal(a, b) || bytes.Contains(a, []byte("hush")) {
		t.Errorf("the hashes are %x and %x", a, b)
	}
}
