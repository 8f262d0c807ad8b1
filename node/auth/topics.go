package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// topicWord begins a pattern that is an MQTT topic filter.
const topicWord = "topic"

// Placeholders in such a pattern.
const (
	ownID   = "%c"
	ownUser = "%u"
)

// maxTopicPattern limits a pattern in bytes.
const maxTopicPattern = 1024

func checkTopicPattern(filter string) error {
	if filter == "" {
		return errors.New(`want topic:FILTER, as in "topic:devices/%c/#"`)
	}
	if len(filter) > maxTopicPattern {
		return fmt.Errorf("longer than %d bytes", maxTopicPattern)
	}
	for rest, more := filter, true; more; {
		var level string
		level, rest, more = strings.Cut(rest, "/")
		if len(level) > 1 && strings.ContainsAny(level, "+#") {
			return errors.New(`"+" and "#" must stand for a whole level`)
		}
		if level == "#" && more {
			return errors.New(`"#" may only stand at the end`)
		}
	}
	return nil
}

// addTopic adds a pattern of kind topic.
func (p *patterns) addTopic(filter string) error {
	if err := checkTopicPattern(filter); err != nil {
		return err
	}
	filter = strings.Clone(filter)
	if strings.Contains(filter, ownID) || strings.Contains(filter, ownUser) {
		p.templates = append(p.templates, filter)
	} else {
		p.topics = append(p.topics, filter)
	}
	return nil
}

// For returns the grants of one client: its id takes the place of %c, and its user that of %u.
// Until then, patterns with these allow nothing.
func (g *Grants) For(client wire.ClientID) *Grants {
	if g == nil || !slices.ContainsFunc(g.sources, source.hasTemplates) {
		return g
	}
	own := &Grants{slices.Clone(g.sources)}
	for i := range own.sources {
		s := &own.sources[i]
		s.send, s.join = s.send.of(client), s.join.of(client)
	}
	return own
}

func (s source) hasTemplates() bool { return s.send.hasTemplates() || s.join.hasTemplates() }

func (p *patterns) hasTemplates() bool { return p != nil && len(p.templates) > 0 }

// of fills in the templates. A name with a wildcard fills in none: the client "#" must not get the
// topics of all. Nor does a name make a pattern begin with "$": under %u/#, the user "$u" would reach
// every inbox.
func (p *patterns) of(client wire.ClientID) *patterns {
	if !p.hasTemplates() {
		return p
	}
	own := *p
	own.topics, own.templates = slices.Clone(p.topics), nil
	fill := strings.NewReplacer(ownID, client.ID, ownUser, client.User())
	for _, template := range p.templates {
		name := client.User()
		if strings.Contains(template, ownID) {
			name = client.ID
		}
		filled := fill.Replace(template)
		if !strings.ContainsAny(name, "+#") && strings.HasPrefix(filled, "$") == strings.HasPrefix(template, "$") {
			own.topics = append(own.topics, filled)
		}
	}
	return &own
}

// coversGroup reports whether a pattern of kind topic allows a group. A group whose name has a
// wildcard is no topic.
func (p *patterns) coversGroup(name string) bool {
	return len(p.topics) > 0 && !strings.ContainsAny(name, "+#") && p.coversFilter(name)
}

func (p *patterns) coversFilter(filter string) bool {
	return slices.ContainsFunc(p.topics, func(pattern string) bool { return covers(pattern, filter) })
}

// covers reports whether pattern matches every topic that filter matches.
func covers(pattern, filter string) bool {
	if strings.HasPrefix(filter, "$") && !strings.HasPrefix(pattern, "$") {
		return false // wildcards do not match such topics
	}
	for {
		want, patternRest, patternGoesOn := strings.Cut(pattern, "/")
		if want == "#" {
			return true
		}
		level, filterRest, filterGoesOn := strings.Cut(filter, "/")
		if level == "#" || want != "+" && want != level {
			return false
		}
		if !filterGoesOn {
			return !patternGoesOn || patternRest == "#"
		}
		if !patternGoesOn {
			return false
		}
		pattern, filter = patternRest, filterRest
	}
}

// maySubscribe reports whether one pattern allows every topic that a filter matches.
func (p *patterns) maySubscribe(filter string) bool {
	wildcard := strings.IndexAny(filter, "+#")
	if wildcard < 0 {
		return p.mayJoin(wire.TopicGroup, filter)
	}
	if p.everything || p.coversFilter(filter) {
		return true
	}
	fixed := filter[:wildcard] // all topics begin so
	if filter[wildcard] == '#' {
		fixed = strings.TrimSuffix(fixed, "/") // a/# matches a too
	}
	return slices.ContainsFunc(p.by[wire.TopicGroup], func(group pattern) bool {
		return group.open && strings.HasPrefix(fixed, group.name)
	})
}

// Subscribe is Join for an MQTT topic filter.
func (g *Grants) Subscribe(filter string) (may, decided bool, by string) {
	return g.ask(func(s *source) *patterns { return s.join }, func(p *patterns) bool { return p.maySubscribe(filter) })
}
