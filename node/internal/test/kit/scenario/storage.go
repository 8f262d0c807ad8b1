package scenario

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"
)

// What the runner knows of the apps' storages, and of the tabs that share one.

const storagePoll = 50 * time.Millisecond

// savedPayload finds the texts in a saved value, also in JSON within JSON.
var savedPayload = regexp.MustCompile(`payload\\*":\\*"([^"\\]+)`)

// sharing returns the clients that have or had the storage of c, including c. The caller holds journal.mu.
func (e *execution) sharing(c *client) (clients []*client) {
	for _, other := range e.clients {
		if other == c || c.storage != "" && other.storage == c.storage {
			clients = append(clients, other)
		}
	}
	return clients
}

// hasInactiveTab reports whether a tab that cannot send may have adopted the outbox of c. The caller holds journal.mu.
func (e *execution) hasInactiveTab(c *client) bool {
	return c.isTab && slices.ContainsFunc(e.sharing(c), func(tab *client) bool { return tab.user != "" && !e.isActive(tab) })
}

// unsentTexts returns what the inboxes of c and its tabs show as unsent, and whether all of them report that. The
// caller holds journal.mu.
func (e *execution) unsentTexts(c *client) (texts []string, isListed bool) {
	isListed = true
	for _, tab := range e.sharing(c) {
		if tab == c || c.isTab && tab.user != "" {
			unsent := tab.latest("unsent")["messages"]
			isListed = isListed && unsent != nil
			for _, m := range objects(unsent) {
				texts = append(texts, plain(m["text"]))
			}
		}
	}
	return texts, isListed
}

// recordStorage notes what a command does to all clients of a storage. The caller holds journal.mu.
func (e *execution) recordStorage(c *client, command string) {
	for _, other := range e.sharing(c) {
		switch command {
		case "connect":
			other.loggedOut = false
		case "erase":
			other.erased, other.loggedOut, other.marks = other.erased || other == c, other == c, nil
			for _, o := range other.enqueued {
				o.erased = true
			}
		}
	}
}

// checkStorages requires that a logout leaves only texts that were enqueued later, and a ban only unsent ones.
func (e *execution) checkStorages(ctx context.Context) error {
	if !slices.Contains(e.script.needs, "tabs") {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(e.clients)) {
		c := e.clients[name]
		var loggedOut, banned bool
		var unsent, enqueuedLater []string
		e.journal.update(func() {
			loggedOut, banned = c.loggedOut, e.banned[c.user] && c.storage != ""
			for _, tab := range e.sharing(c) {
				banned = banned && tab.isReachable()
				for _, o := range tab.enqueued {
					unsent = append(unsent, o.text)
					if !o.erased {
						enqueuedLater = append(enqueuedLater, o.text)
					}
				}
			}
		})
		var err error
		if loggedOut {
			err = e.awaitStorage(ctx, c, "text after a logout", onlyOf(enqueuedLater))
		} else if banned {
			err = e.awaitStorage(ctx, c, "text after a ban", onlyOf(unsent))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func onlyOf(allowed []string) func(texts []string) bool {
	return func(texts []string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !slices.Contains(allowed, text) })
	}
}

// awaitSavedText carries out the steps "saved" and "unsaved".
func (e *execution) awaitSavedText(ctx context.Context, c *client, text string, want bool) error {
	return e.awaitStorage(ctx, c, "saved texts", func(texts []string) bool { return slices.Contains(texts, text) == want })
}

// awaitStorage waits until the texts in a client's storage are right.
func (e *execution) awaitStorage(ctx context.Context, c *client, aspect string, areRight func(texts []string) bool) error {
	var texts []string
	for ctx.Err() == nil {
		begun, err := e.begin(c, "saved", fields{})
		if err != nil {
			return err
		}
		if e.finish(ctx, begun, fields{}) == nil {
			values, _ := begun.answer["values"].([]any)
			texts = nil
			for _, match := range savedPayload.FindAllStringSubmatch(fmt.Sprint(values), -1) {
				texts = append(texts, match[1])
			}
			if areRight(texts) {
				return nil
			}
		}
		pause(ctx, storagePoll)
	}
	found := differs(aspect, "the storage has %.200s", fmt.Sprint(texts))
	found.who = c.who
	return found
}
