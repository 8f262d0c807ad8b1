package idkinds

import (
	"fmt"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// Once a kind is removed, its ids go to a shorter kind or to whoever logs in under their names, together with their
// states and the messages that wait for them. This file finds out whether there are any.

// FindData describes one thing that the store has for the ids of a kind, or returns "" if it has nothing. all has the
// kind, and the longer ones whose ids do not count.
func FindData(ask store.Asking, all raftfsm.IDKinds, kind raftfsm.IDKind) (string, error) {
	d := dataSearch{ask: ask, all: all, kind: kind, idle: map[string]bool{}}
	prefix := wire.ClientID{Tenant: kind.Tenant, ID: kind.Prefix}
	for _, step := range []struct {
		has  string
		find func() (id string, err error)
	}{
		{"a state", d.inStates},
		{"a message that is set aside", func() (string, error) { return d.inIndex(store.SetAsideWithPrefix(prefix), d.isOfKind) }},
		{"a job that waits", func() (string, error) { return d.inIndex(store.JobsWithPrefix(prefix), d.isOfKind) }},
		{"a scheduled message", d.inSchedules},
		{"a stored message that is not done", func() (string, error) { return d.inIndex(store.WakeList(kind.Prefix).Keys(), d.hasWork) }},
		{"a stored message that is not done", d.inFeed},
	} {
		if id, err := step.find(); err != nil {
			return "", err
		} else if id != "" {
			return fmt.Sprintf("%.80q has %s", id, step.has), nil
		}
	}
	return "", nil
}

type dataSearch struct {
	ask  store.Asking
	all  raftfsm.IDKinds
	kind raftfsm.IDKind
	idle map[string]bool // ids for which hasWork has found nothing
}

// mostIdle bounds the memory of a search. An id that it has forgotten costs another read.
const mostIdle = 100_000

func (d *dataSearch) isOfKind(id wire.ClientID) (bool, error) {
	kind, _ := d.all.Of(id)
	return kind == d.kind, nil
}

func (d *dataSearch) hasWork(id wire.ClientID) (bool, error) {
	if ofKind, _ := d.isOfKind(id); !ofKind || d.idle[id.ID] {
		return false, nil
	}
	if len(d.idle) == mostIdle {
		clear(d.idle)
	}
	_, pending, err := store.ReadPendingWork(d.ask, id, true)
	d.idle[strings.Clone(id.ID)] = !pending
	return pending, err
}

func (d *dataSearch) inStates() (string, error) {
	ids := store.IDs{ID: wire.ClientID{Tenant: d.kind.Tenant, ID: d.kind.Prefix}, IsPrefix: true}
	for p := (store.Paging{Most: store.MaxPage}); ; {
		states, next, err := store.ListStates(d.ask, ids, p)
		for _, state := range states {
			if ofKind, _ := d.isOfKind(state.ID); ofKind {
				return state.ID.ID, nil
			}
		}
		if p.From = next; err != nil || next == nil {
			return "", err
		}
	}
}

func (d *dataSearch) inSchedules() (string, error) {
	totals, err := store.ReadTotals(d.ask)
	if err != nil {
		return "", err
	}
	if !totals.HasIndexes() {
		return d.inIndex(store.AllScheduled(), d.isOfKind)
	}
	return d.inIndex(store.SchedulesWithPrefix(wire.ClientID{Tenant: d.kind.Tenant, ID: d.kind.Prefix}), d.isOfKind)
}

// inIndex returns the first id in a range of an index that matches.
func (d *dataSearch) inIndex(keys store.Keys, matches func(wire.ClientID) (bool, error)) (string, error) {
	for {
		entries, err := store.ReadIndex(d.ask, keys, store.MaxPage)
		for _, e := range entries {
			if found, err := matches(e.ID); found || err != nil {
				return e.ID.ID, err
			}
			keys.From = store.Only(e.Position).To
		}
		if err != nil || len(entries) < store.MaxPage {
			return "", err
		}
	}
}

// inFeed looks at the messages that the kind's wake list does not cover, because no instance with Sync has run since.
func (d *dataSearch) inFeed() (id string, _ error) {
	at, err := store.WakeList(d.kind.Prefix).Position(d.ask)
	if err != nil {
		return "", err
	}
	err = readFeed(d.ask, d.kind.Tenant, &at, func(c *store.Change) (bool, error) {
		if c.To.Kind != wire.ToClient {
			return false, nil
		}
		found, err := d.hasWork(wire.ClientID{Tenant: c.Tenant, ID: c.To.Name})
		if found {
			id = c.To.Name
		}
		return found, err
	})
	return id, err
}

// readFeed offers a tenant's messages after a position, until found returns true or an error. The position follows
// the pages in which nothing was found.
func readFeed(ask store.Asking, tenant string, at *store.At, found func(*store.Change) (bool, error)) error {
	for more := true; more; {
		page, err := ask(store.FeedQuery{Tenant: tenant, Since: *at, Limit: store.MaxPage})
		if err != nil {
			return err
		}
		if *at != 0 && (page.Void || page.Expired != 0) { // a restore or retention has passed the position
			*at = 0
			continue
		}
		for i := range page.Changes {
			if c := &page.Changes[i]; c.Kind == store.Send && !c.Gone {
				if stop, err := found(c); stop || err != nil {
					return err
				}
			}
		}
		*at, more = page.At, page.More
	}
	return nil
}
