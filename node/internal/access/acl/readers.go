package acl

import (
	"slices"
	"strings"
)

func (l *List) indexReaders() {
	for user, rules := range l.users {
		for _, r := range rules {
			if r.access&Read != 0 {
				users, _ := l.readers.Get(r.filter)
				l.readers.Put(r.filter, append(users, user))
			}
		}
	}
}

// otherUser stands for the users that have no rules of their own. No file can name it.
const otherUser = "\x00"

// AnyoneReads reports whether some client may read a topic, if it chooses its id to fit a pattern. admits
// tells which users can log in.
func (l *List) AnyoneReads(topic string, admits func(user string) bool) bool {
	levels := strings.Split(topic, "/")
	reads := func(user string) bool {
		return slices.ContainsFunc(levels, func(clientID string) bool { return l.Allows(user, clientID, Read, topic) })
	}
	logsInAndReads := func(user string) bool { return admits(user) && reads(user) }
	l.indexed.Do(l.indexReaders)
	for _, users := range l.readers.Matching(topic) {
		if slices.ContainsFunc(users, logsInAndReads) {
			return true
		}
	}
	return reads(otherUser) || slices.ContainsFunc(levels, logsInAndReads)
}
