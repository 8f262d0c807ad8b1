package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const messagesEach = 10 // of a conversation

func agent(conversations int) string { return fmt.Sprint("agent", conversations) }

// converse writes to that many customers in turn, so that the conversations are interleaved in the store.
func converse(at node, conversations int) error {
	c, err := loginChat(at, agent(conversations)+"/desk", false)
	if err != nil {
		return err
	}
	defer c.close()
	var sends []fields
	text := strings.Repeat("hello ", 50)
	for i := range conversations * messagesEach {
		to := fmt.Sprint("customer", i%conversations)
		sends = append(sends, fields{"type": "send", "to": to, "keep": true, "timeout_ms": 60_000, "payload": text})
	}
	for batch := range slices.Chunk(sends, 250) {
		if err := c.request(batch...); err != nil {
			return err
		}
	}
	return nil
}

func conversationsScene() scene {
	const few, many = 500, 5000
	var at node
	// newDevice times a request of a device that has nothing yet.
	newDevice := func(request string, conversations, samples int) probe {
		return medianOf(samples, func() (float64, error) {
			c, err := loginChat(at, agent(conversations)+"/"+fresh(), true)
			if err != nil {
				return 0, err
			}
			defer c.close()
			took, err := millis(func() error { return c.request(fields{"type": request}) })
			if want := conversations * messagesEach; err == nil && request == "sync" && c.arrived["deliver"] != want {
				err = fmt.Errorf("the sync brought %d of %d messages", c.arrived["deliver"], want)
			}
			return took, err
		})
	}
	row := func(name, request string, samples int) costRow {
		return costRow{
			name: name + " with 5,000 conversations", against: "with 500", unit: "ms",
			work: newDevice(request, many, samples), reference: newDevice(request, few, samples),
		}
	}
	return scene{
		prepare: func(r *rig) error {
			nodes, err := r.cluster(1, 0)
			if err != nil {
				return err
			}
			at = nodes[0]
			return errors.Join(converse(at, few), converse(at, many))
		},
		rows: []costRow{row("the first sync", "sync", 1), row("the first page of the list", "list", 9)},
	}
}

func watchersScene() scene {
	memory := twoProbes(watcherMemory)
	return scene{rows: []costRow{{
		name: "heap and stacks of a user who watches 500 friends", against: "who watches nobody", unit: "KiB",
		work: memory[1], reference: memory[0],
	}}}
}

// watcherMemory returns the KiB of a user before and after watching. It starts a new node, because
// a used one would have memory to spare.
func watcherMemory() (each [2]float64, err error) {
	const users, friends, idsPerFrame = 600, 500, 64
	var r rig
	defer r.stop()
	nodes, err := r.cluster(1, 0)
	if err != nil {
		return each, err
	}
	empty, err := liveBytes(nodes[0])
	if err != nil {
		return each, err
	}
	chats := make([]*chat, users)
	defer func() {
		for _, c := range chats {
			c.close()
		}
	}()
	login := func(i int) (err error) {
		chats[i], err = loginChat(nodes[0], fmt.Sprintf("user%d/phone", i), false)
		return err
	}
	watch := func(i int) error {
		var ids []string
		for friend := range friends {
			ids = append(ids, fmt.Sprint("user", (i+1+friend)%users))
		}
		var frames []fields
		for some := range slices.Chunk(ids, idsPerFrame) {
			frames = append(frames, fields{"type": "watch", "ids": some})
		}
		return chats[i].request(frames...)
	}
	for i, step := range []func(int) error{login, watch} {
		if err := inParallel(users, 32, step); err != nil {
			return each, err
		}
		used, err := liveBytes(nodes[0])
		if err != nil {
			return each, err
		}
		each[i] = (used - empty) / users / 1024
	}
	return each, nil
}

var memoryLines = regexp.MustCompile(`(?m)^# (?:HeapAlloc|Stack) = (\d+)`)

// liveBytes returns the heap and the stacks of a node after a garbage collection.
func liveBytes(n node) (sum float64, err error) {
	var profile []byte
	for range 2 { // the second collection empties the pools
		answer, err := (&http.Client{Timeout: patience}).Get("http://" + n.admin + "/debug/pprof/heap?gc=1&debug=1")
		if err != nil {
			return 0, err
		}
		profile, err = io.ReadAll(answer.Body)
		if err := errors.Join(err, answer.Body.Close()); err != nil {
			return 0, err
		}
	}
	lines := memoryLines.FindAllSubmatch(profile, -1)
	if len(lines) != 2 {
		return 0, fmt.Errorf("not a heap profile: %.200s", profile)
	}
	for _, line := range lines {
		size, _ := strconv.ParseFloat(string(line[1]), 64) // it has only digits
		sum += size
	}
	return sum, nil
}
