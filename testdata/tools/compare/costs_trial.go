package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"imroute/testdata/kit/driver"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
)

const usualText = "a message of ordinary length, with about a hundred characters in it, as people write them all day"

// trial is one run of a feature, with users of its own. After its first failure, its methods and
// those of its users do nothing.
type trial struct {
	rig
	stage *stage
	at    []node // where its clients connect
	users []*actor
	err   error
}

func (t *trial) end() {
	_ = inParallel(len(t.users), callsAtOnce, func(i int) error { return t.users[i].close() }) // the trial has its result
	t.stop()
}

// check runs a step unless an earlier one has failed.
func (t *trial) check(step func() error) {
	if t.err == nil {
		t.err = step()
	}
}

// api makes so many calls to the HTTP API. They do not pass the gate.
func (t *trial) api(calls int, request func(i int) (method, path string, body fields)) {
	t.check(func() error {
		return inParallel(calls, callsAtOnce, func(i int) error { return t.stage.nodes[0].call(request(i)) })
	})
}

// numbered puts a number in place of the # in a name, as drivers do when they repeat a command.
func numbered(name string, i int) string { return strings.Replace(name, "#", strconv.Itoa(i), 1) }

// freshSeries returns a name for numbered.
func freshSeries() string { return fresh() + "-#" }

func storedMessage(from, to string) fields {
	return fields{"from": from, "to": to, "keep": true, "payload": usualText}
}

// store sends so many stored messages. Either name may be a series.
func (t *trial) store(messages int, from, to string) {
	t.api(messages, func(i int) (string, string, fields) {
		return http.MethodPost, "messages", storedMessage(numbered(from, i), numbered(to, i))
	})
}

// actor is a client of a driver, or a user in whose name a back end acts.
type actor struct {
	trial  *trial
	id     string
	at     node
	handle string // the driver's "who"

	changed chan struct{}
	mu      sync.Mutex
	latest  map[string]driver.Fields // events by their name
}

// user returns a user of a follower, who is not connected yet.
func (t *trial) user(follower int) *actor {
	u := &actor{trial: t, id: fresh(), at: t.at[1+follower%2], changed: make(chan struct{}, 1), latest: map[string]driver.Fields{}}
	t.users = append(t.users, u)
	return u
}

// connect takes further arguments of that command.
func (u *actor) connect(more fields) *actor {
	u.trial.check(func() error { return u.login(more) })
	return u
}

func (u *actor) login(more fields) error {
	s := u.trial.stage
	if s.process == nil {
		return nil
	}
	u.handle = s.process.Register("c", func(event driver.Fields) {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.latest[fmt.Sprint(event["event"])] = event
		select {
		case u.changed <- struct{}{}:
		default:
		}
	})
	url := "ws://" + u.at.ws + "/v1/ws"
	switch {
	case s.tls:
		url = "wss://" + u.at.ws + "/v1/ws"
	case s.peers() == offersBackEnd:
		url = u.at.admin
	}
	// Nodes in development mode do not check tokens.
	command := fields{"client": u.id, "urls": []string{url}, "tokens": []string{""}, "secret": base64.StdEncoding.EncodeToString(make([]byte, 32))}
	maps.Copy(command, more)
	_, err := u.call("connect", command)
	return err
}

func (u *actor) close() error {
	if u.handle == "" {
		return nil
	}
	defer u.trial.stage.process.Forget(u.handle)
	_, err := u.call("close", fields{})
	return err
}

// do gives a command, and waits for its answer. Numbers are ints.
func (u *actor) do(verb string, arguments fields) (answer driver.Fields) {
	u.trial.check(func() (err error) {
		answer, err = u.call(verb, arguments)
		return err
	})
	return answer
}

func (u *actor) call(verb string, arguments fields) (driver.Fields, error) {
	process := u.trial.stage.process
	if process == nil {
		return u.callHTTP(verb, arguments)
	}
	command := driver.Fields{"who": u.handle, "do": verb, "brief": true}
	for name, value := range arguments {
		if n, isNumber := value.(int); isNumber {
			value = strconv.Itoa(n)
		}
		command[name] = value
	}
	answers := make(chan driver.Fields, 1)
	if err := process.Send(command, func(answer driver.Fields) { answers <- answer }); err != nil {
		return nil, err
	}
	select {
	case answer := <-answers:
		if answer["error"] != nil {
			return nil, fmt.Errorf("%s: %v", verb, answer["error"])
		}
		return answer, nil
	case <-process.Broken.Done():
		return nil, context.Cause(process.Broken)
	case <-time.After(patience):
		return nil, fmt.Errorf("%s: no answer", verb)
	}
}

// read gives a command whose answer must have so many entries in a list.
func (u *actor) read(verb string, arguments fields, list string, entries int) {
	answer := u.do(verb, arguments)
	u.trial.check(func() error {
		if !has(answer, fields{list: entries}) {
			return fmt.Errorf("%s: got %v, want %d %s", verb, answer, entries, list)
		}
		return nil
	})
}

// await waits until the latest event of a name has these fields.
func (u *actor) await(name string, want fields) {
	u.trial.check(func() error {
		for timeout := time.After(patience); ; {
			u.mu.Lock()
			event := u.latest[name]
			u.mu.Unlock()
			if event != nil && has(event, want) {
				return nil
			}
			select {
			case <-u.changed:
			case <-timeout:
				return fmt.Errorf("the latest event %s is %v, want %v", name, event, want)
			}
		}
	})
}

func has(got driver.Fields, want fields) bool {
	for name, value := range want {
		if fmt.Sprint(got[name]) != fmt.Sprint(value) {
			return false
		}
	}
	return true
}
