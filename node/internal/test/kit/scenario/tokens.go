package scenario

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	maxNesting  = 8
	maxRepeated = 17 << 20 // bytes of a text that is written as COUNT*WORD
)

var (
	tokenForm    = regexp.MustCompile(`^\s*("(?:[^"\\]|\\.)*"|[=\[\]{}]|[^\s=\[\]{}"]+)`)
	numberForm   = regexp.MustCompile(`^(0|[1-9][0-9]*)$`)
	repeatedForm = regexp.MustCompile(`^([0-9]+)\*(.+)$`)
)

// tokens reads the words and values of one line. After its first error, the line seems to have ended.
type tokens struct {
	rest     []string
	captured map[string]bool // by this line and by earlier ones
	err      error
}

func tokenize(line string, captured map[string]bool) *tokens {
	t := &tokens{captured: captured}
	for line != "" {
		m := tokenForm.FindStringSubmatch(line)
		if m == nil {
			t.fail("a quotation mark is not closed")
			break
		}
		t.rest, line = append(t.rest, m[1]), line[len(m[0]):]
	}
	return t
}

func (t *tokens) fail(format string, args ...any) {
	if t.err == nil {
		t.err = fmt.Errorf(format, args...)
	}
	t.rest = nil
}

// take removes the next token if it is one of those given, and returns it.
func (t *tokens) take(wanted ...string) string {
	if len(t.rest) == 0 || !slices.Contains(wanted, t.rest[0]) {
		return ""
	}
	token := t.rest[0]
	t.rest = t.rest[1:]
	return token
}

// need is take for a token that must be there.
func (t *tokens) need(wanted ...string) string {
	token := t.take(wanted...)
	if token == "" {
		t.fail("want %s", strings.Join(wanted, " or "))
	}
	return token
}

// word returns the next token, which is neither punctuation nor quoted.
func (t *tokens) word(what string) string {
	if len(t.rest) == 0 || t.rest[0] == "->" || strings.ContainsAny(t.rest[0], `=[]{}"`) {
		t.fail("want %s", what)
		return ""
	}
	return t.take(t.rest[0])
}

// number returns the next token, which is a positive number.
func (t *tokens) number(what string) int {
	n, err := strconv.ParseInt(t.word(what), 10, 32)
	if err != nil || n <= 0 {
		t.fail("want %s", what)
	}
	return int(n)
}

// fields reads any number of NAME=VALUE.
func (t *tokens) fields(depth int) fields {
	f := fields{}
	for len(t.rest) > 1 && t.rest[1] == "=" {
		name := t.word("the name of a field")
		t.need("=")
		f[name] = t.value(depth)
	}
	return f
}

func (t *tokens) value(depth int) any {
	switch {
	case depth > maxNesting:
		t.fail("values are nested too deeply")
		return nil
	case t.take("{") != "":
		object := t.fields(depth + 1)
		t.need("}")
		return object
	case t.take("[") != "":
		list := []any{}
		for t.err == nil && t.take("]") == "" {
			list = append(list, t.value(depth+1))
		}
		return list
	case len(t.rest) > 0 && t.rest[0][0] == '"':
		var text string
		if err := json.Unmarshal([]byte(t.take(t.rest[0])), &text); err != nil {
			t.fail("a quoted text must be JSON: %w", err)
		}
		return text
	}
	return t.meaningOf(t.word("a value"))
}

func (t *tokens) meaningOf(word string) any {
	if name, ok := strings.CutPrefix(word, "?"); ok {
		t.captured[name] = true
		return capture(name)
	}
	if name, ok := strings.CutPrefix(word, "$"); ok {
		if !t.captured[name] {
			t.fail("no earlier line has ?%s", name)
		}
		return variable(name)
	}
	if m := repeatedForm.FindStringSubmatch(word); m != nil {
		count, err := strconv.Atoi(m[1])
		if err != nil || count > maxRepeated/len(m[2]) {
			t.fail("a repeated text has at most %d bytes", maxRepeated)
			return nil
		}
		return strings.Repeat(m[2], count)
	}
	switch {
	case word == "true", word == "false":
		return word == "true"
	case numberForm.MatchString(word):
		return json.Number(word)
	}
	return word
}
