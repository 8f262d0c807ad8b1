package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// MaxPatterns bounds each of the two lists of one token.
const MaxPatterns = 128

// Lists are lists of patterns, see Grants. Nil leaves the decision to the node. An empty list
// allows nothing.
type Lists struct {
	Send  *[]string `json:"send,omitempty"`  // what the client may send to
	Join  *[]string `json:"join,omitempty"`  // groups to join and services to serve
	Watch *[]string `json:"watch,omitempty"` // whose presence the client may watch: kinds client, user and group
}

// Read sets the list that has this name in JSON. It returns false if none has. Null is refused:
// whoever has an empty list must not allow everything by mistake.
func (l *Lists) Read(name string, value json.RawMessage) (known bool, err error) {
	to, known := map[string]**[]string{"send": &l.Send, "join": &l.Join, "watch": &l.Watch}[name]
	if !known {
		return false, nil
	}
	list, err := wire.Strings(value)
	if err == nil {
		*to = &list
	}
	return true, err
}

// Grants is what a client may do. A nil Grants leaves the decision to the node. Grants never
// change, so several goroutines may use them.
//
// A pattern is KIND:NAME. A "*" at the end of NAME stands for any rest:
//
//	client:bob  client:sensor-*  one client id, without the other devices of the user
//	user:bob    user:*           the user with each device, as kind client or user
//	group:room-*                 groups; watch: their members
//	topic:devices/%c/#           MQTT topics, and groups of such names; %c is the own id, %u its user
//	service:clock                send: requests to that service; join: serving it
//	prefix:room-*                sending to a prefix that begins so; without "*", exactly so
//	all  others                  everybody of the tenant; everybody but the sender
//	*                            everything
type Grants struct{ sources []source }

// source is one origin of patterns. Every source must allow an action.
type source struct {
	by                string    // for people: "the token"
	send, join, watch *patterns // nil: the source does not decide
	kinds             []pattern // see Declare
	slots             bool      // see Slots
	subIsID           bool      // see ServerClaim
	noOwnService      bool      // see Options.NoOwnService
}

var noOwnService = &Grants{[]source{{by: ByToken, noOwnService: true}}}

// servesOwnName reports whether the client may serve the service of its user's name without a pattern for it.
func (g *Grants) servesOwnName() bool {
	return g == nil || !slices.ContainsFunc(g.sources, func(s source) bool { return s.noOwnService })
}

// ByToken names login tokens as the source of patterns.
const ByToken = "the token"

// And returns what both g and other allow. Where one does not decide, the other does.
func (g *Grants) And(other *Grants) *Grants {
	if g == nil {
		return other
	}
	if other == nil {
		return g
	}
	return &Grants{slices.Concat(other.sources, g.sources)}
}

// patterns of one list. The zero value allows nothing.
type patterns struct {
	everything bool
	by         [16][]pattern // by wire.Kind or wire.TopicKind
	topics     []string      // MQTT filters
	templates  []string      // the same with placeholders: see Grants.For
}

// pattern matches a name, or all names that begin with it.
type pattern struct {
	name string
	open bool // ended in "*"
}

func anyMatches(list []pattern, name string) bool {
	return slices.ContainsFunc(list, func(p pattern) bool {
		return name == p.name || p.open && strings.HasPrefix(name, p.name)
	})
}

// ParseGrants compiles lists of patterns. Lists that are all nil give nil. by names the source for
// people. An error names the pattern.
func ParseGrants(by string, l Lists) (*Grants, error) {
	if l == (Lists{}) {
		return nil, nil //nolint:nilnil // most tokens have no grants, and nil is ready for use
	}
	src := source{by: by}
	for _, x := range []struct {
		name   string
		list   *[]string
		to     **patterns
		kindOf func(string) (uint8, bool, error)
	}{{"send", l.Send, &src.send, sendKind}, {"join", l.Join, &src.join, joinKind}, {"watch", l.Watch, &src.watch, watchKind}} {
		if x.list == nil {
			continue
		}
		p, err := parsePatterns(*x.list, x.kindOf, x.to != &src.watch)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", x.name, err)
		}
		*x.to = p
	}
	return &Grants{[]source{src}}, nil
}

func sendKind(word string) (kind uint8, bare bool, err error) {
	k, err := wire.ParseKind(word)
	return uint8(k), k == wire.ToAll || k == wire.ToOthers, err
}

func joinKind(word string) (kind uint8, bare bool, err error) {
	k, err := wire.ParseTopicKind(word)
	return uint8(k), false, err
}

func watchKind(word string) (kind uint8, bare bool, err error) {
	k, err := wire.ParseKind(word)
	if err == nil && k != wire.ToClient && k != wire.ToUser && k != wire.ToGroup {
		err = fmt.Errorf("a %s has no presence: want client, user or group", word)
	}
	return uint8(k), false, err
}

func parsePatterns(list []string, kindOf func(string) (uint8, bool, error), withTopics bool) (*patterns, error) {
	if len(list) > MaxPatterns {
		return nil, fmt.Errorf("%d patterns: at most %d", len(list), MaxPatterns)
	}
	p := &patterns{}
	for _, text := range list {
		if text == "*" {
			p.everything = true
			continue
		}
		word, name, named := strings.Cut(text, ":")
		if word == topicWord && withTopics {
			if err := p.addTopic(name); err != nil {
				return nil, fmt.Errorf("pattern %.80q: %w", text, err)
			}
			continue
		}
		kind, bare, err := kindOf(word)
		if err == nil && int(kind) >= len(p.by) {
			err = fmt.Errorf("kind %s cannot be granted", word)
		}
		if err == nil {
			err = checkPattern(name, named, bare)
		}
		if err != nil {
			return nil, fmt.Errorf("pattern %.80q: %w", text, err)
		}
		open := strings.HasSuffix(name, "*")
		p.by[kind] = append(p.by[kind], pattern{strings.Clone(strings.TrimSuffix(name, "*")), open || bare})
	}
	return p, nil
}

func checkPattern(name string, named, bare bool) error {
	switch {
	case bare && named:
		return errors.New("this kind takes no name")
	case bare:
		return nil
	case !named || name == "":
		return errors.New(`want KIND:NAME, as in "group:room-*"`)
	case len(name) > wire.MaxClientID+1:
		return fmt.Errorf("longer than any name: names have at most %d bytes", wire.MaxClientID)
	case strings.Contains(strings.TrimSuffix(name, "*"), "*"):
		return errors.New(`"*" may only stand at the end`)
	}
	return nil
}

func (p *patterns) maySend(kind wire.Kind, to string) bool {
	if p.everything {
		return true
	}
	if int(kind) >= len(p.by) {
		return false
	}
	if anyMatches(p.by[kind], to) || kind == wire.ToGroup && p.coversGroup(to) {
		return true
	}
	if kind == wire.ToClient && len(p.by[wire.ToUser]) > 0 { // each device counts
		user, _, _ := strings.Cut(to, "/")
		return anyMatches(p.by[wire.ToUser], user)
	}
	return false
}

func (p *patterns) mayJoin(kind wire.TopicKind, name string) bool {
	if kind == wire.TopicGroup && p.coversGroup(name) {
		return true
	}
	return p.everything || int(kind) < len(p.by) && anyMatches(p.by[kind], name)
}

// Send reports whether the client may send to an address. If decided is false, the node decides.
// If may is false, by names the source that refuses. Send allocates nothing.
func (g *Grants) Send(kind wire.Kind, to string) (may, decided bool, by string) {
	return g.ask(func(s *source) *patterns { return s.send }, func(p *patterns) bool { return p.maySend(kind, to) })
}

// NamesRecipient reports whether Send allows a client or user, and some list has its name or a prefix of that. A pattern
// for everybody names nobody.
func (g *Grants) NamesRecipient(kind wire.Kind, to string) bool {
	if may, _, _ := g.Send(kind, to); !may {
		return false
	}
	user, _, _ := strings.Cut(to, "/")
	return slices.ContainsFunc(g.sources, func(s source) bool {
		return s.send != nil && (anyNames(s.send.by[kind], to) || anyNames(s.send.by[wire.ToUser], user))
	})
}

func anyNames(list []pattern, name string) bool {
	for i := range list {
		if list[i].name != "" && anyMatches(list[i:i+1], name) {
			return true
		}
	}
	return false
}

// Watch is Send for watching the presence of a client or user, or the members of a group.
func (g *Grants) Watch(kind wire.Kind, name string) (may, decided bool, by string) {
	return g.ask(func(s *source) *patterns { return s.watch }, func(p *patterns) bool { return p.maySend(kind, name) })
}

// watchesByName reports whether a watch list has a pattern for exactly one group.
func (g *Grants) watchesByName(group string) bool {
	return g != nil && slices.ContainsFunc(g.sources, func(s source) bool {
		return s.watch != nil && slices.Contains(s.watch.by[wire.ToGroup], pattern{name: group})
	})
}

// Join is Send for becoming a member of a topic.
func (g *Grants) Join(kind wire.TopicKind, name string) (may, decided bool, by string) {
	return g.ask(func(s *source) *patterns { return s.join }, func(p *patterns) bool { return p.mayJoin(kind, name) })
}

// ask asks all sources that have the list. Each of them may refuse.
func (g *Grants) ask(list func(*source) *patterns, allows func(*patterns) bool) (may, decided bool, by string) {
	if g == nil {
		return false, false, ""
	}
	for i := range g.sources {
		s := &g.sources[i]
		if p := list(s); p != nil {
			if !allows(p) {
				return false, true, s.by
			}
			may, decided = true, true
		}
	}
	return may, decided, ""
}
