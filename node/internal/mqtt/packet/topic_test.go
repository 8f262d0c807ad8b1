package packet_test

import (
	"regexp"
	"strings"
	"testing"

	"imroute/node/internal/base/filter"
	"imroute/node/internal/mqtt/packet"
)

var matches = []struct {
	filter, topic string
	want          bool
}{
	{"a/b", "a/b", true},
	{"a/b", "a/B", false},
	{"a/b", "a/b/", false},
	{"a/b/", "a/b", false},
	{"a/#", "a", true},
	{"a/#", "a/", true},
	{"a/#", "a/b/c", true},
	{"a/#", "ab", false},
	{"a/+", "a", false},
	{"a/+", "a/", true},
	{"a/+", "a/b/c", false},
	{"a/+/#", "a", false},
	{"+/+", "/a", true},
	{"+", "/a", false},
	{"#", "/", true},
	{"#", "$a", false},
	{"+/b", "$a/b", false},
	{"$a/#", "$a/b", true},
	{"a/+", "a/$b", true},
}

func TestMatch(t *testing.T) {
	for _, c := range matches {
		if got := filter.Match(c.filter, c.topic); got != c.want {
			t.Errorf("Match(%q, %q) = %t", c.filter, c.topic, got)
		}
	}
}

func TestLongestTopic(t *testing.T) {
	longest := strings.Repeat("x", packet.MaxString)
	for _, check := range []func(string) error{packet.CheckTopic, packet.CheckFilter} {
		if check(longest) != nil || check(longest+"x") == nil {
			t.Errorf("the limit is not %d bytes", packet.MaxString)
		}
	}
}

// filterSyntax and matchByRegexp state the rules a second time, in another way.
var filterSyntax = regexp.MustCompile(`^((\+|[^+#/]*)/)*(\+|#|[^+#/]*)$`)

func disallowed(r rune) bool {
	return r < 0x20 || r >= 0x7f && r <= 0x9f || r >= 0xfdd0 && r <= 0xfdef || r&0xfffe == 0xfffe
}

func matchByRegexp(filter, topic string) bool {
	if topic[0] == '$' && (filter[0] == '+' || filter[0] == '#') {
		return false
	}
	pattern := strings.NewReplacer(`\+`, `[^/]*`, `/#`, `(/.*)?`, `#`, `.*`).Replace(regexp.QuoteMeta(filter))
	return regexp.MustCompile(`(?s)^` + pattern + `$`).MatchString(topic)
}

func FuzzFilter(f *testing.F) {
	for _, c := range matches {
		f.Add(c.filter, c.topic)
	}
	f.Add("a/#/b", "a+")
	for _, edge := range "\x1f ~\x7f\u009f\u00a0\ufdcf\ufdd0\ufffd\ufffe\U0001ffff" {
		f.Add(string(edge), string(edge))
	}
	f.Fuzz(func(t *testing.T, text, topic string) {
		_, _, shared := packet.SplitShare(text)
		err := packet.CheckFilter(text)
		if shared || !packet.ValidString(text) || len(text) > 500 {
			return
		}
		if valid := text != "" && filterSyntax.MatchString(text) && !strings.ContainsFunc(text, disallowed); valid != (err == nil) {
			t.Fatalf("%q: %v", text, err)
		}
		if err != nil || packet.CheckTopic(topic) != nil {
			return
		}
		if got := filter.Match(text, topic); got != matchByRegexp(text, topic) {
			t.Fatalf("Match(%q, %q) = %t", text, topic, got)
		}
	})
}
