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
	ofFew, ofMany := few.first(), many.first()
	row := func(name string, work, reference probe) costRow {
		return costRow{name: fmt.Sprint(name, ", ", s), against: "with 500", unit: "ms", work: work, reference: reference}
	}
	return scene{
		prepare: func(r *rig) error { return errors.Join(few.prepare(r, s), many.prepare(r, s)) },
		rows: []costRow{
			row("a cold first page of 5,000 conversations", ofMany[0], ofFew[0]),
			row("the unread total of 5,000 conversations", ofMany[1], ofFew[1]),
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
		for turn := 0; turn < costRounds() && err == nil; turn++ {
			message := fields{"from": customer, "to": agent(turn), "keep": true, "payload": "hello"}
			err = d.at.call(http.MethodPost, "messages", message)
		}
		return err
	})
}

// first times two requests that the user has never made before: for the list, and then for the unread total.
func (d *desks) first() [2]probe {
	round := 0
	return twoProbes(func() (took [2]float64, err error) {
		c, err := loginChat(d.at, agent(round)+"/"+fresh(), true)
		if err != nil {
			return took, err
		}
		defer c.close()
		round++
		for i, request := range []string{"list", "unread"} {
			if took[i], err = millis(func() error { return c.request(fields{"type": request}) }); err != nil {
				break
			}
		}
		return took, err
	})
}

func (d *desks) groups() (float64, error) {
	return millis(func() error { return d.at.call(http.MethodGet, "groups?all=true&limit=100", nil) })
}
