package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// script is the content of one scenario's file.
type script struct {
	name  string // PROFILE/NAME
	path  string
	needs []string // the profile, then features
	steps []step
}

// step is one line of a script. testdata/scenarios/README.md explains the verbs.
type step struct {
	line int
	text string

	verb      string
	who       string // a client, or a node
	try       bool   // the command or the call may fail, or be impossible
	path      string // of a call to the HTTP API, whose method is in name
	amount    int    // of "slow", "pause" and "max-payload"
	every     bool   // a fault fires more than once
	direction string // of a frame: up to the node or down to the client. "command" is from runner to driver
	name      string // of the command, of the event, or the type of the frame
	fields    fields // those of the command, or the pattern
	action    string // of a fault
	outcome   fields // after the arrow: the expected answer, or the fields that a fault sets
}

// unlessTried returns the reason why the step is impossible, or nil if it is to be skipped then.
func (s step) unlessTried(err error) error {
	if s.try {
		return nil
	}
	return err
}

// clusterVerbs are those of the steps that act on the nodes.
var clusterVerbs = []string{"kill", "drain", "backup", "restore", "max-payload"}

// load reads the files PROFILE/NAME.txt in dir.
func load(dir string) ([]*script, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*", "*.txt"))
	if err != nil || len(paths) == 0 {
		return nil, fmt.Errorf("%s has no files PROFILE/NAME.txt", dir)
	}
	var scripts []*script
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		s, err := parse(path, string(text))
		if err != nil {
			return nil, err
		}
		scripts = append(scripts, s)
	}
	return scripts, nil
}

// parseSingle parses a scenario that is in no profile's folder.
func parseSingle(name, text string) (*script, error) {
	s, err := parse(name, text)
	if err == nil {
		s.name, s.needs = name, s.needs[1:]
	}
	return s, err
}

func parse(path, text string) (*script, error) {
	profile := filepath.Base(filepath.Dir(path))
	s := &script{name: profile + "/" + strings.TrimSuffix(filepath.Base(path), ".txt"), path: path, needs: []string{profile}}
	captured := map[string]bool{}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		t := tokenize(line, captured)
		if t.take("needs") != "" {
			s.needs = append(s.needs, t.word("a feature"))
		} else {
			st := parseStep(t)
			st.line, st.text = i+1, line
			s.steps = append(s.steps, st)
		}
		if len(t.rest) > 0 {
			t.fail("unexpected %s", t.rest[0])
		}
		if t.err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, i+1, t.err)
		}
	}
	return s, nil
}

func parseStep(t *tokens) step {
	var s step
	s.verb = t.take("at", "without", "await", "never", "tell", "cut", "silence", "offline", "online", "release", "only-json",
		"kill", "drain", "backup", "restore", "max-payload", "api", "check", "slow", "pause", "saved", "unsaved")
	switch s.verb {
	case "api":
		s.try, s.name = t.take("try") != "", t.need("GET", "POST", "PUT", "DELETE")
		s.path, s.fields = t.word("a path"), t.fields(0)
		if t.take("->") != "" {
			s.outcome = t.fields(0)
		}
	case "check":
		s.name = t.take("fresh")
	case "slow":
		s.who, s.amount = t.word("a client"), t.number("bytes per second")
	case "saved", "unsaved":
		s.who, s.name = t.word("a client"), t.word("the text of a message")
	case "pause":
		s.amount = t.number("milliseconds")
	case "max-payload":
		s.amount = t.number("bytes")
	case "":
		parseClientStep(t, &s)
	case "at", "without":
		parseFault(t, &s)
	case "await", "never":
		s.who, s.direction = t.word("a client"), t.need("up", "down")
		s.name, s.fields = t.word("the type of a frame"), t.fields(0)
	case "tell":
		s.who, s.name, s.fields = t.word("a client"), t.word("the type of a frame"), t.fields(0)
	case "kill", "drain":
		s.who = t.need(nodeNames...)
	case "cut", "silence", "offline", "online", "release", "only-json":
		s.who = t.word("a client")
	}
	return s
}

// parseClientStep reads a line that begins with the name of a client.
func parseClientStep(t *tokens, s *step) {
	s.who = t.word("a client")
	s.verb = t.take("sees", "shows", "never-saw", "begin", "finish", "try")
	s.try = s.verb == "try"
	if s.verb == "" {
		s.verb = "call"
	}
	if s.verb != "finish" {
		s.name, s.fields = t.word("a command or an event"), t.fields(0)
	}
	if (s.verb == "call" || s.verb == "finish") && t.take("->") != "" {
		s.outcome = t.fields(0)
	}
}

func parseFault(t *tokens, s *step) {
	s.every = t.take("every") != ""
	s.who = t.word("a client")
	actions := []string{"drop", "repeat", "set", "unset"}
	if s.verb == "at" {
		s.direction = t.need("up", "down")
		actions = append(actions, "hold", "cut", "silence", "offline")
	} else {
		s.direction = t.need("up", "down", "command")
	}
	if s.direction == "command" {
		actions = []string{"set", "unset"}
	}
	s.name, s.fields = t.word("the type of a frame"), t.fields(0)
	t.need("->")
	s.action, s.outcome = t.need(actions...), fields{}
	switch s.action {
	case "set":
		s.outcome = t.fields(0)
	case "unset":
		for len(t.rest) > 0 {
			s.outcome[t.word("the name of a field")] = nil
		}
	}
}

// has reports whether a step has one of the verbs.
func (s *script) has(verbs ...string) bool {
	return slices.ContainsFunc(s.steps, func(st step) bool { return slices.Contains(verbs, st.verb) })
}

// nodeFlags returns the flags that the scenario's nodes need from their start.
func (s *script) nodeFlags() (flags []string) {
	for _, st := range s.steps {
		if st.verb == "max-payload" {
			flags = append(flags, fmt.Sprint("--max-payload=", st.amount))
		}
	}
	return flags
}

// needsOwnCluster reports whether the scenario would disturb others.
func (s *script) needsOwnCluster() bool { return s.has(clusterVerbs...) }
