package acl

import (
	"encoding/binary"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"imroute/node/textfile"
)

const sample = `topic read public/#
# a comment
user ann
topic #
topic deny secret/#
topic read $SYS/#

user zoë b
topic write  with space/+
topic read
pattern read devices/%c/#
pattern write users/%u/in-%c
pattern deny devices/%c/key
pattern %c/own
user ann
topic write $u/bob
`

func parsed(t testing.TB, text string) *List {
	l, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestAllows(t *testing.T) {
	l := parsed(t, sample)
	for _, tc := range []struct {
		why, user, id, topic string
		want                 Access
	}{
		{"lines before a user are for anonymous clients", "", "c", "public/news", Read},
		{"and for nobody else", "bob", "c", "public/news", deny},
		{"the default is both", "ann", "c", "any/thing", Read | Write},
		{"a later deny wins", "ann", "c", "secret", deny},
		{"a wildcard matches no $", "ann", "c", "$app/x", deny},
		{"a filter with $ does", "ann", "c", "$SYS/broker/uptime", Read},
		{"a user has several sections", "ann", "c", "$u/bob", Write},
		{"names and filters have spaces", "zoë b", "c", "with space/x", Write},
		{"one word is a filter", "zoë b", "c", "read", Read | Write},
		{"patterns are for everybody", "", "c", "devices/c/x", Read},
		{"but only with the own id", "bob", "c", "devices/d/x", deny},
		{"an id may have levels", "bob", "c/d", "devices/c/d/x", Read},
		{"placeholders are parts of levels", "bob", "c", "users/bob/in-c", Write},
		{"a name is not filled in again", "%c", "c", "users/c/in-c", deny},
		{"%u is not for anonymous clients", "", "c", "users//in-c", deny},
		{"a pattern's deny wins over patterns", "bob", "c", "devices/c/key", deny},
		{"but not over the user's rules", "ann", "c", "devices/c/key", Read | Write},
		{"an id with a wildcard gets no pattern", "bob", "+", "devices/c/x", deny},
		{"nor does such a user", "#", "c", "devices/c/x", deny},
		{"an id opens no topic with $", "bob", "$u", "$u/own", deny},
		{"a long id", "bob", strings.Repeat("c", 999), strings.Repeat("c", 999) + "/own", Read | Write},
	} {
		for _, right := range []Access{Read, Write} {
			if got := l.Allows(tc.user, tc.id, right, tc.topic); got != (tc.want&right != 0) {
				t.Errorf("%s: right %d is %t", tc.why, right, got)
			}
		}
	}
	if parsed(t, "").Allows("ann", "c", Read, "x") {
		t.Error("an empty file allows something")
	}
}

func TestReadsAll(t *testing.T) {
	l := parsed(t, sample)
	for _, tc := range []struct {
		user, id, filter string
		want             bool
	}{
		{"", "c", "public/#", true},
		{"", "c", "public/+/x", true},
		{"", "c", "public", true},
		{"", "c", "+/news", false},
		{"", "c", "#", false},
		{"ann", "c", "jobs/#", true},
		{"ann", "c", "#", false},
		{"ann", "c", "+", false},
		{"ann", "c", "+/x", false},
		{"ann", "c", "$app/#", false},
		{"ann", "c", "$SYS/+", true},
		{"ann", "c", "devices/c/#", true},
		{"bob", "c", "devices/c/#", false},
		{"bob", "c", "devices/c/+", false},
		{"bob", "c", "devices/c/+/x", true},
		{"bob", "c", "users/bob/in-c", false},
		{"bob", "c", "c/own/#", false},
		{"bob", "+", "+/own", false},
		{"bob", "$u", "$u/own", false},
	} {
		if l.ReadsAll(tc.user, tc.id, tc.filter) != tc.want {
			t.Errorf("%+v does not hold", tc)
		}
	}
}

func TestAllowsAllocatesNothing(t *testing.T) {
	l := parsed(t, sample)
	if n := testing.AllocsPerRun(100, func() { l.Allows("bob", "sensor-1", Read, "devices/sensor-1/state") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// asWindowsSaves returns a text with CRLF in each encoding of Notepad and PowerShell.
func asWindowsSaves(text string) [][]byte {
	text = strings.ReplaceAll(text, "\n", "\r\n")
	all := [][]byte{[]byte(text), []byte("\uFEFF" + text)}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		encoded, _ := binary.Append(nil, order, utf16.Encode([]rune("\uFEFF"+text)))
		all = append(all, encoded)
	}
	return all
}

func TestFilesOfWindows(t *testing.T) {
	for _, text := range asWindowsSaves(sample) {
		path := filepath.Join(t.TempDir(), "acl")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		text, err := textfile.Read(path, len(text))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Parse(text); err != nil || !reflect.DeepEqual(got, parsed(t, sample)) {
			t.Errorf("%.20q: got %v, %v", text, got, err)
		}
	}
}

var faulty = map[string]string{
	"user":             "want user NAME",
	"topic":            "want topic [read",
	"pattern  ":        "want pattern [read",
	"topic reed a":     `"reed" is no access`,
	"topic a b":        `"a" is no access`,
	"topic read a/#/b": "no topic filter",
	"pattern read %c+": "no topic filter",
	"topics a":         `"topics" is unknown`,
	"topic\ta":         "and then a space",
	"ann:$6$salt$hash": `"ann" is unknown`,

	"topic deny\ta":         "looks like an access",
	"topic deny\u00a0a/b":   "looks like an access",
	"pattern deny\u200b%c":  "looks like an access",
	"topic \tdeny\ta":       "looks like an access",
	"topic DENY\u3000a":     "looks like an access",
	"topic read\ta":         "looks like an access",
	"topic deny":            "looks like an access",
	"topic deny\ta b":       "is no access",
	"topic deny \u00a0a":    "invisible character",
	"pattern deny %c\u200b": "invisible character",
}

func TestFaultyLineIsNamed(t *testing.T) {
	for line, want := range faulty {
		_, err := Parse([]byte("# für alle\ntopic a\n" + line + "\n"))
		if err == nil || !strings.HasPrefix(err.Error(), "line 3: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}

// FuzzParse: a file is refused with its line, or a user's deny of everything closes all that it allows.
func FuzzParse(f *testing.F) {
	for _, text := range asWindowsSaves(sample) {
		f.Add(text, "ann", "c", "devices/c/x")
	}
	for _, line := range slices.Sorted(maps.Keys(faulty)) {
		f.Add([]byte(line), "", "%u", "a")
	}
	f.Fuzz(func(t *testing.T, text []byte, user, id, topic string) {
		l, err := Parse(text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") {
				t.Fatalf("the error names no line: %v", err)
			}
			return
		}
		denies := func(r rule) bool { return r.access == deny && r.filter == "#" && !strings.HasPrefix(topic, "$") }
		if l.Allows(user, id, Read|Write, topic) && slices.ContainsFunc(l.users[user], denies) {
			t.Fatalf("%q is allowed in spite of a deny", topic)
		}
	})
}
