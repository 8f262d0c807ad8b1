package main

import (
	"errors"
	"fmt"
	"net/http"
)

// desks is a node with a number of groups, and for each turn a user with as many unread conversations.
type desks struct {
	size int
	at   node
}

func listsScene(s store) scene {
	few, many := &desks{size: 500}, &desks{size: 5000}
	row := func(name string, work, reference probe) growthRow {
		return growthRow{name: fmt.Sprint(name, ", ", s), against: "with 500", unit: "ms", work: work, reference: reference}
	}
	return scene{
		prepare: func(r *rig) error { return errors.Join(few.prepare(r, s), many.prepare(r, s)) },
		rows: []growthRow{
			row("a cold first page of 5,000 conversations", many.first("list"), few.first("list")),
			row("the unread total of 5,000 conversations", many.first("unread"), few.first("unread")),
			row("a page of `groups?all=true` with 5,000 groups", medianOf(5, many.groups), medianOf(5, few.groups)),
		},
	}
}

func (d *desks) prepare(r *rig, s store) (err error) {
	if d.at, err = s.node(r); err != nil {
		return err
	}
	return inParallel(d.size, callsAtOnce, func(i int) error {
		customer := fmt.Sprint("customer", i)
		err := d.at.call(http.MethodPut, fmt.Sprintf("groups/group%d/members/%s", i, customer), nil)
		for turn := 0; turn < *turns && err == nil; turn++ {
			message := fields{"from": customer, "to": agent(turn), "keep": true, "payload": "hello"}
			err = d.at.call(http.MethodPost, "messages", message)
		}
		return err
	})
}

// first times a request that the user has never made before.
func (d *desks) first(request string) probe {
	return func(turn int) (float64, error) {
		c, err := loginChat(d.at, agent(turn)+"/"+fresh(), true)
		if err != nil {
			return 0, err
		}
		defer c.close()
		return millis(func() error { return c.request(fields{"type": request}) })
	}
}

func (d *desks) groups() (float64, error) {
	return millis(func() error { return d.at.call(http.MethodGet, "groups?all=true&limit=100", nil) })
}
