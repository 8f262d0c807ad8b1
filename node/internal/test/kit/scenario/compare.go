package scenario

import (
	"maps"
	"slices"
)

// The comparisons of a step "check". Their callers hold journal.mu.

func (c *client) checkCalls() *difference {
	for _, tried := range c.tried {
		// Where paging returns nothing, a driver infers its end from snapshots, and a reload can hide that.
		if tried.answer == nil && tried.name != "loadOlder" && tried.name != "loadNewer" {
			return differs("call without an end", "%s has no answer", tried.name)
		}
		if !codeName.MatchString(plain(tried.answer["error"])) {
			return differs("error without a code", "%s has failed with %s", tried.name, tried.answer["error"])
		}
	}
	return nil
}

// checkOutbox requires that each enqueued message is stored once and in order, unless the user has
// cancelled it or a node has refused it. A refused one must stay in the outbox, and in the list's
// unsent messages. Any tab may have the messages of a closed one.
func (e *execution) checkOutbox(c *client) *difference {
	sent, last := e.sent, map[conversation]int{}
	unsent, isListed := e.unsentTexts(c)
	mayBeElsewhere := e.hasInactiveTab(c)
	for _, o := range c.enqueued {
		seqs, thread := sent.seqs[o.text], c.threads[o.to]
		cancelled := slices.ContainsFunc(o.cancels, func(cancel *call) bool { return cancel.answer["cancelled"] == true })
		shown := slices.ContainsFunc(objects(thread["outbox"]), func(m fields) bool { return m["text"] == o.text })
		listed := slices.Contains(unsent, o.text)
		switch {
		case len(seqs) > 1:
			return differs("message stored twice", "%s has the numbers %v in %s", o.text, seqs, o.to)
		case cancelled && (len(seqs) > 0 || shown || listed):
			return differs("cancelled message", "%s has the numbers %v in %s; in the outbox: %v", o.text, seqs, o.to, shown)
		case len(o.cancels) > 0 || !o.call.succeeded() || sent.deleted[o.text] || o.erased || o.orphan && mayBeElsewhere:
		case sent.refused[o.text]:
			if len(seqs) == 0 && (thread != nil && !shown && !o.orphan || isListed && !listed) {
				return differs("refused message lost", "%s is not in the outbox of %s", o.text, o.to)
			}
		case len(seqs) == 0:
			return differs("message lost", "%s is not stored in %s", o.text, o.to)
		case shown || listed:
			return differs("stored message in the outbox", "%s is number %d in %s", o.text, seqs[0], o.to)
		case o.orphan:
		case seqs[0] < last[o.to] && !o.retried:
			return differs("order of the outbox", "%s is number %d in %s, and an earlier message is number %d", o.text, seqs[0], o.to, last[o.to])
		default:
			last[o.to] = seqs[0]
		}
	}
	return nil
}

// checkMarks requires that no message is unread that the user has marked as read.
func (e *execution) checkMarks(c *client, want *account) *difference {
	if e.hasInactiveTab(c) {
		return nil
	}
	for _, mark := range c.marks {
		if mark.call.name == "markRead" && !mark.call.succeeded() { // only a thread repeats its mark
			continue
		}
		read := integer(want.rows[mark.of.with]["read"])
		for _, m := range want.histories[mark.of] {
			seq := integer(m["seq"])
			if read < seq && seq <= mark.seq && userOf(m["from"]) != c.user && m["recalled"] != true {
				return differs("read mark lost", "%s was read up to %d, and the HTTP API has %d", mark.of, mark.seq, read)
			}
		}
	}
	return nil
}

func (c *client) checkList(want *account) *difference {
	list := c.latest("inbox")
	if list == nil {
		return nil
	}
	if d := compareFields("list", "the list", fields{"loading": false, "stale": false, "error": nil}, list); d != nil {
		return d
	}
	names, stored := c.listed(), slices.Sorted(maps.Keys(want.rows))
	if list["more"] == true && len(names) > 0 {
		stored = slices.DeleteFunc(stored, func(name string) bool { return !slices.Contains(names, name) })
	}
	if slices.Sort(names); !slices.Equal(names, stored) {
		return differs("conversations of the list", "it shows %v, and the HTTP API %v", names, stored)
	}
	for _, row := range objects(list["conversations"]) {
		if d := compareFields("row", row["to"], want.rows[plain(row["to"])], row); d != nil {
			return d
		}
	}
	return compareFields("list", "the list", fields{"unread": want.unread}, list)
}

// checkOrder compares the order of the list, which the HTTP API does not have, with that on another device.
func (c *client) checkOrder(other *client) *difference {
	got, want := c.listed(), other.listed()
	if n := min(len(got), len(want)); !slices.Equal(got[:n], want[:n]) {
		return differs("order of the list", "it shows %v, and %s %v", got, other.who, want)
	}
	return nil
}

func (c *client) listed() (names []string) {
	for _, row := range objects(c.latest("inbox")["conversations"]) {
		names = append(names, plain(row["to"]))
	}
	return names
}

func (c *client) checkThreads(want *account) *difference {
	for _, of := range sortedConversations(c.threads) {
		if c.threads[of]["moreNewer"] == true && !c.openedAt[of] {
			return differs("end of a thread", "%s was opened at its end, and lacks newer messages", of)
		}
		if d := compareThread(of, want, c.threads[of]); d != nil {
			return d
		}
	}
	return nil
}

// compareThread requires a part of the history without gaps, which says at each end whether there is more.
func compareThread(of conversation, want *account, thread fields) *difference {
	if thread == nil {
		return differs("thread without an event", "%s shows nothing", of)
	}
	history, readable := want.histories[of]
	if !readable {
		return compareFields("forbidden thread", of, fields{"loading": false, "error": "forbidden", "messages": []any{}}, thread)
	}
	row := want.rows[of.with]
	current := fields{"loading": false, "stale": false, "error": nil, "unread": row["unread"], "seen": row["seen"]}
	if d := compareFields("thread", of, current, thread); d != nil {
		return d
	}
	shown, first := objects(thread["messages"]), 0
	got, stored := numbers(shown), numbers(history)
	if len(got) > 0 {
		first, _ = slices.BinarySearch(stored, got[0])
	}
	end := min(first+len(got), len(stored))
	hidesOlder, hidesNewer := first > 0 && thread["more"] != true, end < len(stored) && (thread["moreNewer"] != true || len(got) == 0)
	if !slices.Equal(got, stored[first:end]) || hidesOlder || hidesNewer {
		return differs("messages of a thread", "%s shows %v (more: %v, moreNewer: %v), and the HTTP API %v",
			of, got, thread["more"], thread["moreNewer"], stored)
	}
	for i, m := range shown {
		if d := compareFields("message", of, history[first+i], m); d != nil {
			d.detail += " in message " + plain(m["seq"])
			return d
		}
	}
	return nil
}

// compareFields returns the first field of want that got does not match.
func compareFields(what string, where any, want, got fields) *difference {
	if matches(want, got, nil) {
		return nil
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(want)), func(name string) bool { return matches(want[name], got[name], nil) })
	name := slices.Min(names)
	return differs(name+" of a "+what, "%v shows %s, want %s", where, describe(fields{name: got[name]}), describe(fields{name: want[name]}))
}

func numbers(messages []fields) (seqs []int) {
	for _, m := range messages {
		seqs = append(seqs, integer(m["seq"]))
	}
	return seqs
}
