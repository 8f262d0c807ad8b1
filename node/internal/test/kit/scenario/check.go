package scenario

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// difference is the failure of a step "check".
type difference struct {
	who    string
	aspect string // what differs, without names or numbers: shrinking keeps it
	detail string
}

func differs(aspect, format string, args ...any) *difference {
	return &difference{aspect: aspect, detail: fmt.Sprintf(format, args...)}
}

func (d *difference) Error() string { return fmt.Sprintf("%s: %s: %s", d.who, d.aspect, d.detail) }

// check waits until each app that has a network and is in the foreground agrees with the HTTP API.
// With fresh, a new client of each user must then show the same.
func (e *execution) check(ctx context.Context, fresh bool) error {
	devices := map[string][]*client{} // by user
	e.journal.update(func() {
		for _, name := range slices.Sorted(maps.Keys(e.clients)) {
			c := e.clients[name]
			c.network = nil
			if e.isActive(c) {
				devices[c.user] = append(devices[c.user], c)
			}
		}
	})
	if err := e.checkStorages(ctx); err != nil {
		return err
	}
	users := slices.Sorted(maps.Keys(devices))
	unfinished := func(c *client) *difference { return cmp.Or(c.defect, c.checkCalls(), e.checkOutbox(c)) }
	for _, user := range users {
		if err := e.awaitEach(ctx, devices[user], unfinished); err != nil {
			return err
		}
	}
	for _, user := range users {
		if fresh {
			c, err := e.startFresh(ctx, user, e.openThreads(devices[user]))
			if err != nil {
				return err
			}
			devices[user] = slices.Insert(devices[user], 0, c)
		}
		if err := e.awaitAgreement(ctx, user, devices[user]); err != nil {
			return err
		}
	}
	return nil
}

// isReachable reports whether an app runs, has a network and is in the foreground. The caller holds journal.mu.
func (c *client) isReachable() bool { return c.user != "" && !c.cutOff() && !c.background }

// isActive reports whether an app can be expected to be current. The caller holds journal.mu.
func (e *execution) isActive(c *client) bool {
	return c.isReachable() && !e.banned[c.user] && !c.isKicked()
}

func (c *client) isKicked() bool { return c.latest("ended")["reason"] == "kicked" }

// awaitEach waits until compare finds no difference in any device, and else returns the last one.
func (e *execution) awaitEach(ctx context.Context, devices []*client, compare func(*client) *difference) error {
	var found *difference
	agree := func() bool {
		for _, c := range devices {
			if c.isKicked() { // by a node that had yet to learn of the end of a ban
				continue
			}
			if found = compare(c); found != nil {
				found.who = c.who
				return false
			}
		}
		return true
	}
	if e.journal.until(ctx, agree) != nil {
		return found
	}
	return nil
}

// awaitAgreement reads the account again and again, because changes may still be on their way to the store.
func (e *execution) awaitAgreement(ctx context.Context, user string, devices []*client) (last error) {
	for wait := 250 * time.Millisecond; ctx.Err() == nil; wait = min(2*wait, 4*time.Second) {
		want, err := e.readAccount(ctx, user, e.openThreads(devices))
		if err != nil {
			last = cmp.Or(last, err)
			pause(ctx, wait)
			continue
		}
		round, cancel := context.WithTimeout(ctx, wait)
		last = e.awaitEach(round, devices, func(c *client) *difference {
			return cmp.Or(e.checkMarks(c, want), c.checkList(want), c.checkThreads(want), c.checkOrder(devices[0]), e.checkOutbox(c))
		})
		cancel()
		if last == nil {
			return nil
		}
	}
	return cmp.Or(last, context.Cause(ctx))
}

func (e *execution) openThreads(devices []*client) []conversation {
	open := map[conversation]fields{}
	e.journal.update(func() {
		for _, c := range devices {
			maps.Copy(open, c.threads)
		}
	})
	return sortedConversations(open)
}

func sortedConversations(threads map[conversation]fields) []conversation {
	return slices.SortedFunc(maps.Keys(threads), func(a, b conversation) int { return cmp.Compare(a.String(), b.String()) })
}

// startFresh starts an app without a storage that shows the list and some threads.
func (e *execution) startFresh(ctx context.Context, user string, threads []conversation) (*client, error) {
	c, err := e.client(fmt.Sprintf("%s/fresh%d", user, len(e.all)))
	if err != nil {
		return nil, err
	}
	steps := []step{{name: "connect", fields: fields{"app": true}}, {name: "inbox", fields: fields{}}}
	for _, of := range threads {
		steps = append(steps, step{name: "thread", fields: of.args()})
	}
	for _, s := range steps {
		if err := e.try(ctx, c, s); err != nil {
			return nil, err
		}
	}
	return c, nil
}
