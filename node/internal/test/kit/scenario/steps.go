package scenario

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"imroute/testdata/kit/driver"
)

// execution is one run of one script, in a tenant of its own.
type execution struct {
	script  *script
	tenant  string
	cluster *cluster
	driver  *driver.Process
	journal *journal
	ctx     context.Context // of the proxies
	clients map[string]*client
	all     []*client // also the killed ones
	sent    *sentTexts
	banned  map[string]bool // by user; guarded by journal.mu
	vars    fields
	line    int // of the present step
}

// client is what the runner knows of one client in the driver.
type client struct {
	*proxy
	handle    string // its "who" for the driver
	connected bool   // the driver has had its connect
	begun     []*call
	awaited   int // length of the log up to the last awaited frame

	// Guarded by journal.mu.
	app
	events map[string][]fields // by their name
	seen   map[string]int      // how many of them "sees" has taken
}

// call is a command that the driver has got.
type call struct {
	name   string
	answer fields // guarded by journal.mu; nil until it has come
}

// succeeded reports whether the answer has come, without an error. The caller holds journal.mu.
func (c *call) succeeded() bool { return c.answer != nil && plain(c.answer["error"]) == "" }

// latest returns the last event of a name, or nil. The caller holds journal.mu.
func (c *client) latest(name string) fields {
	if events := c.events[name]; len(events) > 0 {
		return events[len(events)-1]
	}
	return nil
}

// client returns the client of that name. A fault may name it before it connects.
func (e *execution) client(name string) (*client, error) {
	if c := e.clients[name]; c != nil {
		return c, nil
	}
	p, err := openProxy(e.ctx, name, e.cluster.nodes, e.journal, e.sent)
	if err != nil {
		return nil, err
	}
	c := &client{proxy: p, events: map[string][]fields{}, seen: map[string]int{}}
	c.handle = e.driver.Register("c", func(event fields) {
		kind := plain(event["event"])
		delete(event, "who")
		delete(event, "event")
		e.journal.update(func() {
			c.events[kind] = append(c.events[kind], event)
			e.journal.note("%s: event %s %s", name, kind, described(event))
			if kind == "thread" {
				c.showThread(event, c.latest("inbox"))
			}
		})
	})
	e.clients[name], e.all = c, append(e.all, c)
	return c, nil
}

// do carries out one step. ctx bounds its waits.
func (e *execution) do(ctx context.Context, s step) error {
	e.journal.update(func() { e.journal.note("line %d: %.200s", s.line, s.text) })
	s.fields, s.outcome = resolve(s.fields, e.vars), resolve(s.outcome, e.vars)
	if seq, ok := s.fields["seq"].(string); ok {
		var err error
		if s.fields["seq"], err = e.numberMessages(seq); err != nil {
			return s.unlessTried(err)
		}
	}
	switch {
	case slices.Contains(clusterVerbs, s.verb):
		return e.cluster.operate(ctx, s)
	case s.verb == "api":
		return e.doAPI(s)
	case s.verb == "check":
		return e.check(ctx, s.name == "fresh")
	case s.verb == "pause":
		pause(e.ctx, time.Duration(s.amount)*time.Millisecond)
		return nil
	}
	return e.doForClient(ctx, s)
}

func (e *execution) doForClient(ctx context.Context, s step) error {
	c, err := e.client(s.who)
	if err != nil {
		return err
	}
	switch s.verb {
	case "call", "begin", "finish":
		return e.doCommand(ctx, c, s)
	case "try":
		return e.try(ctx, c, s)
	case "sees":
		return e.sees(ctx, c, s)
	case "shows":
		return e.shows(ctx, c, s)
	case "saved", "unsaved":
		return e.awaitSavedText(ctx, c, s.name, s.verb == "saved")
	case "await":
		return e.await(ctx, c, s)
	case "never", "never-saw":
		e.journal.update(func() { err = c.never(s) })
	case "at":
		e.journal.update(func() { c.network = append(c.network, &fault{step: s}) })
	case "without":
		e.journal.update(func() { c.without = append(c.without, &fault{step: s}) })
	case "cut", "silence", "offline":
		e.journal.update(func() {
			c.disturb(s.verb)
			c.cutAt = len(c.log)
		})
	case "online":
		e.journal.update(func() { c.offline, c.rate = false, 0 })
	case "slow":
		e.journal.update(func() { c.rate = s.amount })
	case "only-json":
		e.journal.update(func() { c.onlyJSON = true })
	case "release":
		c.release()
	case "tell":
		s.fields["type"] = s.name
		err = c.tell(frame{fields: s.fields})
	}
	return err
}

func (e *execution) doCommand(ctx context.Context, c *client, s step) error {
	if s.verb != "finish" {
		begun, err := e.begin(c, s.name, s.fields)
		if err != nil {
			return err
		}
		if s.verb == "call" {
			return e.finish(ctx, begun, s.outcome)
		}
		c.begun = append(c.begun, begun)
		return nil
	}
	if len(c.begun) == 0 {
		return errors.New("no command has begun")
	}
	oldest := c.begun[0]
	c.begun = c.begun[1:]
	return e.finish(ctx, oldest, s.outcome)
}

// begin gives the driver a command.
func (e *execution) begin(c *client, name string, args fields) (*call, error) {
	f := frame{fields: args}.with(fields{"type": name})
	e.journal.update(func() { f = c.filter(passage{frame: f, direction: "command"})[0] })
	command := f.with(fields{"type": nil, "who": c.handle, "do": name}).fields
	if name == "connect" {
		e.completeConnect(c, command)
	} else if !c.connected {
		return nil, fmt.Errorf("%s has not connected", c.who)
	}
	if name == "kill" {
		if err := e.replaceKilled(c); err != nil {
			return nil, err
		}
	}
	begun := &call{name: name}
	e.journal.update(func() {
		c.record(name, command, begun)
		e.recordStorage(c, name)
	})
	return begun, e.driver.Send(numbersAsText(command), func(answer fields) {
		delete(answer, "id")
		e.journal.update(func() {
			begun.answer = answer
			e.journal.note("%s: answer to %s %s", c.who, name, described(answer))
		})
	})
}

// completeConnect adds the id and the address to a connect, and turns lists of claims into tokens. A holder
// gets the key instead.
func (e *execution) completeConnect(c *client, command fields) {
	id := cmp.Or(plain(command["client"]), c.who)
	command["client"] = id
	command["urls"] = []any{webSocketURL(c.addrs[cmp.Or(plain(command["node"]), "n1")])}
	if command["app"] == true && command["node"] == "n2" { // an app may start after that node's death
		command["urls"] = append(command["urls"].([]any), webSocketURL(c.addrs["n1"]))
	}
	delete(command, "node")
	if storage := plain(command["storage"]); storage != "" {
		command["storage"] = e.tenant + "-" + storage
	}
	claims, _ := command["tokens"].([]any)
	if len(claims) == 0 {
		claims = []any{nil}
	}
	var tokens []any
	for _, more := range claims {
		if text, ok := more.(string); ok {
			tokens = append(tokens, text)
			continue
		}
		more, _ := more.(fields)
		tokens = append(tokens, e.cluster.token(e.tenant, id, more))
	}
	command["tokens"] = tokens
	if command["holder"] == true {
		claims := fields{"tenant": e.tenant}
		more, _ := command["claims"].(fields)
		maps.Copy(claims, more)
		command["secret"], command["claims"] = base64.StdEncoding.EncodeToString(e.cluster.secret), claims
	}
	c.connected = true
}

// finish waits for the answer to a command. Unless want names an error, the command must succeed.
func (e *execution) finish(ctx context.Context, begun *call, want fields) error {
	var answer fields
	if err := e.journal.until(ctx, func() bool { answer = begun.answer; return answer != nil }); err != nil {
		return fmt.Errorf("no answer: %w", err)
	}
	if want["error"] == nil {
		want["error"] = ""
	}
	if !matches(want, answer, e.vars) {
		return fmt.Errorf("the answer is %s", describe(answer))
	}
	return nil
}

// sees takes the next event of a name, which must match. So a later "sees" finds a repeat.
func (e *execution) sees(ctx context.Context, c *client, s step) error {
	var event fields
	err := e.journal.until(ctx, func() bool {
		if next := c.seen[s.name]; next < len(c.events[s.name]) {
			event = c.events[s.name][next]
			c.seen[s.name]++
		}
		return event != nil
	})
	if err != nil {
		return fmt.Errorf("no event %s: %w", s.name, err)
	}
	if !matches(s.fields, event, e.vars) {
		return fmt.Errorf("the next %s is %s", s.name, describe(event))
	}
	return nil
}

// shows waits until the latest event of a name matches.
func (e *execution) shows(ctx context.Context, c *client, s step) error {
	var latest fields
	err := e.journal.until(ctx, func() bool {
		if latest = c.latest(s.name); s.name == "thread" && s.fields["to"] != nil {
			latest = c.threads[conversationOf(s.fields)]
		}
		return latest != nil && matches(s.fields, latest, e.vars)
	})
	if err != nil {
		return fmt.Errorf("the latest %s is %s: %w", s.name, describe(latest), err)
	}
	return nil
}

// await waits for a frame after the last awaited one, and after the last cut. With "afterMs", the
// frame must not follow the last awaited one sooner than that; a busy machine only makes it later.
func (e *execution) await(ctx context.Context, c *client, s step) error {
	least := time.Duration(integer(s.fields["afterMs"])) * time.Millisecond
	delete(s.fields, "afterMs")
	var gap time.Duration
	err := e.journal.until(ctx, func() bool {
		i := c.find(max(c.awaited, c.cutAt), s, e.vars)
		if i < 0 {
			return false
		}
		if c.awaited > 0 {
			gap = c.log[i].time.Sub(c.log[c.awaited-1].time)
		}
		c.awaited = i + 1
		return true
	})
	if err != nil {
		return fmt.Errorf("no such frame: %w", err)
	}
	if gap < least {
		return fmt.Errorf("the frame came after only %v", gap)
	}
	return nil
}

// never fails if an event matches, or a frame after the last awaited one. The caller holds journal.mu.
func (c *client) never(s step) error {
	if s.verb == "never" {
		allowed, i := integer(s.fields["moreThan"]), c.awaited-1
		delete(s.fields, "moreThan")
		for range allowed + 1 {
			if i = c.find(i+1, s, fields{}); i < 0 {
				return nil
			}
		}
		return fmt.Errorf("there was the frame %s", describe(c.log[i].fields))
	}
	for _, event := range c.events[s.name] {
		if matches(s.fields, event, fields{}) {
			return fmt.Errorf("there was the %s %s", s.name, describe(event))
		}
	}
	return nil
}

// unfired returns a step "at" whose frame does not come in time, or nil. Such a scenario has shown nothing.
func (e *execution) unfired(ctx context.Context, wait time.Duration) (s *step) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_ = e.journal.until(ctx, func() bool { // s has the result
		s = nil
		for _, c := range e.clients {
			if i := slices.IndexFunc(c.network, func(ft *fault) bool { return !ft.fired }); i >= 0 {
				s = &c.network[i].step
			}
		}
		return s == nil
	})
	return s
}

// closeClients closes what the scenario has left open. Errors no longer matter.
func (e *execution) closeClients(ctx context.Context) {
	var calls []*call
	for _, c := range e.clients {
		if begun, err := e.begin(c, "close", fields{}); err == nil {
			calls = append(calls, begun)
		}
	}
	for _, begun := range calls {
		_ = e.finish(ctx, begun, fields{})
	}
}
