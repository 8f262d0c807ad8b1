package acl

import (
	"strings"
	"unsafe"

	"imroute/node/internal/base/filter"
)

// Names reports whether a rule lets a user write to the topic prefix+name, and spells out the first level of name. So
// with the prefix "$u/", the rules $u/pump and $u/%u-twin name a recipient. $u/# and $u/+ name nobody, and neither does a
// pattern with %c, because the client chooses that id. Names ignores the rules that deny: ask Allows too.
func (l *List) Names(user, prefix, name string) bool {
	for _, r := range l.users[user] {
		if rest, ok := r.spellsOut(prefix); ok && filter.Match(rest, name) {
			return true
		}
	}
	var buffer [256]byte
	for _, r := range l.patternsFor(user, "") {
		rest, ok := r.spellsOut(prefix)
		if !ok || !r.applies(user, prefix) || strings.Contains(rest, "%c") {
			continue
		}
		if filled := fill(buffer[:0], rest, user, ""); filter.Match(unsafe.String(unsafe.SliceData(filled), len(filled)), name) {
			return true
		}
	}
	return false
}

// spellsOut returns the rest of a rule that allows writing below a prefix, unless that begins with a wildcard.
func (r rule) spellsOut(prefix string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(r.filter, prefix)
	return rest, ok && r.access&Write != 0 && rest != "" && rest[0] != '+' && rest[0] != '#'
}
