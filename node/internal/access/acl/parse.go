package acl

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// Parse reads an ACL file as textfile.Read returns it. An error begins with the number of the line.
func Parse(text []byte) (*List, error) {
	p := parser{list: &List{users: map[string][]rule{}}}
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		if err := p.read(trim(line)); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	denyFirst := func(a, b rule) int { return cmp.Or(cmp.Compare(a.access, b.access), cmp.Compare(a.filter, b.filter)) }
	for _, rules := range p.list.users {
		slices.SortFunc(rules, denyFirst)
	}
	slices.SortFunc(p.list.patterns, denyFirst)
	p.list.digest = p.list.hash()
	return p.list, nil
}

func (l *List) hash() string {
	sum := sha256.New()
	add := func(rules []rule) {
		for _, r := range rules {
			fmt.Fprintln(sum, r.access, r.filter)
		}
	}
	add(l.patterns)
	for _, user := range slices.Sorted(maps.Keys(l.users)) {
		fmt.Fprintln(sum, "user", user)
		add(l.users[user])
	}
	return hex.EncodeToString(sum.Sum(nil))
}

type parser struct {
	list *List
	user string // of the last line "user"
}

func trim(s string) string { return strings.Trim(s, " \t\r\n\v\f") }

// read takes one line. Only a space separates its words, as in Mosquitto.
func (p *parser) read(line string) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "user":
		if p.user = trim(rest); p.user == "" {
			return errors.New("want user NAME")
		}
		return nil
	case "topic":
		r, err := parseRule(word, rest)
		p.list.users[p.user] = append(p.list.users[p.user], r)
		return err
	case "pattern":
		r, err := parseRule(word, rest)
		p.list.patterns = append(p.list.patterns, r)
		return err
	}
	word, _, _ = strings.Cut(word, ":") // a password file in the wrong place must not get into the log
	return fmt.Errorf("%.40q is unknown: want user, topic or pattern, and then a space", word)
}

var accesses = map[string]Access{"read": Read, "write": Write, "readwrite": Read | Write, "deny": deny}

func parseRule(word, text string) (rule, error) {
	first, rest, hasAccess := strings.Cut(strings.TrimLeft(text, " "), " ")
	r := rule{Read | Write, first}
	if !hasAccess && looksLikeAccess(first) {
		return r, fmt.Errorf("%+.64q looks like an access: write one in lower case, then a plain space and the filter. "+
			"For a topic of that name, write readwrite before it", first)
	}
	if hasAccess {
		access, known := accesses[first]
		if !known {
			return r, fmt.Errorf("%.40q is no access: want read, write, readwrite or deny before a filter with spaces", first)
		}
		r = rule{access, trim(rest)}
	}
	if r.filter == "" {
		return r, fmt.Errorf("want %s [read|write|readwrite|deny] FILTER", word)
	}
	if r.access == deny && strings.TrimFunc(r.filter, isBlank) != r.filter {
		return r, fmt.Errorf("%+.64q begins or ends with an invisible character, so it would deny another topic", r.filter)
	}
	levels := strings.Split(r.filter, "/")
	for i, level := range levels {
		if len(level) > 1 && strings.ContainsAny(level, "+#") || level == "#" && i < len(levels)-1 {
			return r, fmt.Errorf("%.64q is no topic filter: + and # stand for a whole level, and # only for the last", r.filter)
		}
	}
	return r, nil
}

// looksLikeAccess reports whether a line's only word reads as an access, alone or before a filter. Mosquitto takes such
// a word for a filter with the access readwrite, so a line that was meant to deny would leave its topic open.
func looksLikeAccess(word string) bool {
	fields := strings.FieldsFunc(word, isBlank)
	if len(fields) == 0 {
		return false
	}
	access, known := accesses[strings.ToLower(fields[0])]
	return known && (access == deny || len(fields) > 1)
}

// isBlank reports whether an editor may show a character as a space, or not at all.
func isBlank(r rune) bool {
	return r == '\u2800' || unicode.In(r, unicode.Z, unicode.Cc, unicode.Cf, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}
