// Package acl reads Mosquitto's ACL files, and answers what they allow in the same way as Mosquitto.
package acl

import (
	"strings"
	"unsafe"

	"imroute/node/internal/base/filter"
)

// Access is a set of rights. A rule without any denies both.
type Access uint8

// The rights to a topic.
const (
	Read Access = 1 << iota
	Write

	deny Access = 0
)

// rule is a line "topic" or "pattern". Each list has the rules that deny first.
type rule struct {
	access Access
	filter string
}

// List is the content of an ACL file. It never changes, so several goroutines may use it.
type List struct {
	users    map[string][]rule // the empty name has those of anonymous clients
	patterns []rule
	digest   string
}

// Digest is equal for files with the same rules, whatever their order and comments.
func (l *List) Digest() string { return l.digest }

// Allows reports whether a client has a right to a topic. user is empty for an anonymous client. The
// user's own rules decide first, and then the patterns. Allows allocates only for very long patterns.
func (l *List) Allows(user, clientID string, want Access, topic string) bool {
	for _, r := range l.users[user] {
		if r.concerns(want) && filter.Match(r.filter, topic) {
			return r.access != deny
		}
	}
	patterns := l.patternsFor(user, clientID)
	if len(patterns) == 0 {
		return false
	}
	var buffer [256]byte
	for _, r := range patterns {
		if !r.concerns(want) || !r.applies(user, topic) {
			continue
		}
		filled := fill(buffer[:0], r.filter, user, clientID)
		if filter.Match(unsafe.String(unsafe.SliceData(filled), len(filled)), topic) {
			return r.access != deny
		}
	}
	return false
}

func (l *List) patternsFor(user, clientID string) []rule {
	if len(l.patterns) == 0 || strings.ContainsAny(user, "+#") || strings.ContainsAny(clientID, "+#") {
		return nil // the client "#" must not get the topics of all
	}
	return l.patterns
}

// applies reports whether a pattern counts for a user and a topic or filter.
func (r rule) applies(user, topic string) bool {
	if user == "" && strings.Contains(r.filter, "%u") {
		return false
	}
	// Under the pattern %c/#, a client that calls itself $u would reach every inbox.
	return r.access == deny || !strings.HasPrefix(topic, "$") || strings.HasPrefix(r.filter, "$")
}

func (r rule) concerns(want Access) bool { return r.access == deny || r.access&want != 0 }

// fill appends a pattern with the names of a client in place of %u and %c.
func fill(dst []byte, pattern, user, clientID string) []byte {
	for {
		before, after, found := strings.Cut(pattern, "%")
		dst = append(dst, before...)
		switch {
		case !found:
			return dst
		case strings.HasPrefix(after, "u"):
			dst, pattern = append(dst, user...), after[1:]
		case strings.HasPrefix(after, "c"):
			dst, pattern = append(dst, clientID...), after[1:]
		default:
			dst, pattern = append(dst, '%'), after
		}
	}
}
