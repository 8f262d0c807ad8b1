package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"
)

const (
	roomMembers  = 500
	roomMessages = 50_000
)

// oldMessages returns the body of an import.
func oldMessages(room string, messages int) fields {
	page := make([]fields, messages)
	for i := range page {
		page[i] = fields{
			"key": fresh(), "from": "ann", "kind": "group", "to": room,
			"time": "2024-05-01T12:00:00Z", "payload": "an old message",
		}
	}
	return fields{"messages": page}
}

func importRoom(at node, room string, messages int) error {
	const page = 1000
	for range messages / page {
		if err := at.call(http.MethodPost, "import", oldMessages(room, page)); err != nil {
			return err
		}
	}
	return nil
}

// roomJobsScene measures how long a persistent client waits while a room is imported, and then deleted.
func roomJobsScene(s store) scene {
	var others bystanders
	longest := twoProbes(func() ([2]float64, error) {
		room := fresh()
		imported, importErr := others.during(func() error { return importRoom(others.at, room, roomMessages) })
		deleted, err := others.during(func() error { return others.at.call(http.MethodDelete, "groups/"+room, nil) })
		return [2]float64{imported[1], deleted[1]}, errors.Join(importErr, err)
	})
	return scene{
		prepare: func(r *rig) error {
			at, err := s.node(r)
			if err != nil {
				return err
			}
			return others.connect(r, at)
		},
		rows: []costRow{
			others.row(1, "an import of 50,000 messages", s, longest[0]),
			others.row(1, "the deletion of a room with 50,000 messages", s, longest[1]),
		},
	}
}

// pushes is a node with a webhook, and two rooms whose members are absent.
type pushes struct {
	at      node
	arrived chan int // events in a request
}

func pushScene(s store) scene {
	p := &pushes{arrived: make(chan int, roomMembers)}
	return scene{
		prepare: func(r *rig) error { return p.prepare(r, s) },
		rows: []costRow{{
			name:    fmt.Sprintf("the pushes to %d members of a room with 50,000 imported messages, %s", roomMembers, s),
			against: "with 5,000", unit: "ms", work: p.after("large"), reference: p.after("small"),
		}},
	}
}

func (p *pushes) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var body struct{ Events []struct{} }
	_ = json.NewDecoder(r.Body).Decode(&body) // the probe misses its events then
	select {
	case p.arrived <- len(body.Events):
	case <-r.Context().Done():
	}
}

func (p *pushes) prepare(r *rig, s store) (err error) {
	hook := httptest.NewServer(p)
	r.atStop(hook.Close)
	p.at, err = s.node(r, "--webhook", hook.URL, "--webhook-secret", "a-secret-for-this-scene", "--webhook-events", "kept")
	if err != nil {
		return err
	}
	return errors.Join(p.fill("small", roomMessages/10), p.fill("large", roomMessages))
}

func (p *pushes) fill(room string, messages int) error {
	err := inParallel(roomMembers, callsAtOnce, func(int) error {
		return p.at.call(http.MethodPut, "groups/"+room+"/members/"+fresh(), nil)
	})
	if err != nil {
		return err
	}
	return importRoom(p.at, room, messages)
}

// after returns the time from a message to its last push.
func (p *pushes) after(room string) probe {
	send := func() error {
		message := fields{"from": "ann", "kind": "group", "to": room, "keep": true, "payload": "hello"}
		err := p.at.call(http.MethodPost, "messages", message)
		for left := roomMembers; left > 0 && err == nil; {
			select {
			case n := <-p.arrived:
				left -= n
			case <-time.After(patience):
				err = fmt.Errorf("%d pushes are missing", left)
			}
		}
		return err
	}
	return func(int) (float64, error) { return millis(send) }
}
