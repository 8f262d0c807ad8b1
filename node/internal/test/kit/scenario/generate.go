package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

const (
	rounds          = 6  // each ends with a check
	actionsPerRound = 10 // an action has one step or a few

	// What takes long is in one of so many seeds, chosen by the remainder.
	rareEvery  = 20
	nodeDies   = 0
	longOutage = 1 // beyond the default time-out of calls
	longList   = 2 // more than a page of conversations
)

var (
	appUsers = []string{"ann", "bob"}
	rooms    = []conversation{{"group", "lobby"}, {"group", "team"}} // an open one, and a private one
)

// generator writes a scenario. It remembers only enough to choose steps that probably have an effect:
// "try" skips the others, and "check" takes the expected state from the HTTP API.
type generator struct {
	*rand.Rand
	lines    []string
	devices  []*device
	messages []written
	longRoom written // the first of more than a page of messages, once there is one
	guests   int     // users without a device who have been deleted. Their names are not used again
}

type device struct {
	name, user string
	storage    string
	options    string // of its connect
	open, seen []conversation
	recovery   []string // the steps that end its present faults
}

// written is a message, with the conversation as its author names it.
type written struct {
	text, author string
	to           conversation
	device       *device // whose outbox has had it
}

// Generate returns the text of a seed's scenario.
func Generate(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.add("# Seed %d: each device shows what the HTTP API and a fresh client show.\nneeds app\nneeds tabs", seed)
	if seed%rareEvery == longList {
		g.add("api try POST /messages from=user# to=ann payload=hello# keep=true times=52")
	}
	g.setUp()
	actions, rareAt := g.actions(), g.IntN(rounds*actionsPerRound)
	for i := range rounds * actionsPerRound {
		if i == rareAt {
			g.rareFault(seed%rareEvery, pick(g, g.devices...))
		}
		pick(g, actions...)(pick(g, g.devices...))
		if (i+1)%actionsPerRound == 0 {
			g.recover(pick(g, g.devices...))
			g.add("check")
		}
	}
	for _, d := range g.devices {
		g.add("online %s", d.name) // a step "at" may have fired after its recovery
		g.recover(d)
	}
	g.add("check")
	for _, d := range g.devices {
		for _, of := range d.seen {
			g.show(d, of)
		}
	}
	g.add("check fresh")
	return strings.Join(g.lines, "\n") + "\n"
}

// actions returns each action as often as its weight says. A seed leaves out some kinds, because one
// hides the faults of another: after a broken line, for example, an app reads everything again.
func (g *generator) actions() (actions []func(*device)) {
	for _, kind := range []struct {
		weight int
		action func(*device)
	}{
		{5, g.enqueue},
		{5, g.revise},
		{4, g.read},
		{4, g.navigate},
		{3, g.changeMembers},
		{1, g.mute},
		{1, g.changeHistory},
		{1, g.delete},
		{1, g.takeBack},
		{3, g.breakLine},
		{1, g.slowLine},
		{1, g.rest},
		{1, g.restart},
		{1, g.closeTab},
		{1, g.restartInTheMiddle},
		{1, g.stayAway},
		{1, g.endLogin},
	} {
		actions = append(actions, slices.Repeat([]func(*device){kind.action}, kind.weight*pick(g, 0, 1, 1, 2))...)
	}
	return append(actions, slices.Repeat([]func(*device){g.send, g.send, g.recover}, 3)...)
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) add(format string, args ...any) {
	g.lines = append(g.lines, fmt.Sprintf(format, args...))
}

// command adds a command of a device about a conversation.
func (g *generator) command(d *device, name string, of conversation, args ...string) {
	g.add("%s", strings.Join(append([]string{d.name, "try", name, of.words()}, args...), " "))
}

// words returns args as they are written in a scenario.
func (c conversation) words() string {
	if c.kind == "group" {
		return "to=" + c.with + " kind=group"
	}
	return "to=" + c.with
}

func (g *generator) setUp() {
	g.add("api try PUT /groups/team access=members")
	for _, room := range rooms {
		g.store(g.guest(), room) // only an open history has it
		for _, user := range append([]string{g.guest()}, appUsers...) {
			g.add("api try PUT /groups/%s/members/%s", room.with, user)
		}
	}
	if g.oneIn(4) {
		g.storeMany(pick(g, rooms...), 70)
	}
	tabsSaveViews := !g.oneIn(3)
	for _, name := range pick(g, []string{"ann/phone", "ann/tablet", "bob/phone"}, []string{"ann/web1", "ann/web2", "ann/web3", "bob/phone"}) {
		d := &device{name: name, user: userOf(name), storage: strings.ReplaceAll(name, "/", "-")}
		isTab, saveViews := strings.HasPrefix(name, "ann/web"), !g.oneIn(3)
		if isTab {
			d.storage, saveViews = "browser", tabsSaveViews
		}
		d.options = fmt.Sprintf("app=true storage=%s tab=%v restAfterMs=20 saveViews=%v listener=%v", d.storage, isTab, saveViews, g.oneIn(4))
		d.options += fmt.Sprintf(" newestFirst=%v", g.oneIn(2))
		g.devices = append(g.devices, d)
		g.start(d, "")
		g.show(d, g.conversation(d.user))
	}
	g.add("check")
}

func (g *generator) start(d *device, more string) {
	g.add("%s try connect %s node=%s%s", d.name, d.options, pick(g, nodeNames...), more)
	g.add("%s try inbox", d.name)
	g.show(d, g.conversation(d.user))
}

// guest returns the user who acts only through the back end.
func (g *generator) guest() string { return fmt.Sprint("guest", g.guests+1) }

func (g *generator) conversation(user string) conversation {
	others := slices.DeleteFunc(append([]string{g.guest()}, appUsers...), func(other string) bool { return other == user })
	return pick(g, pick(g, rooms...), conversation{"user", pick(g, others...)})
}

// show opens a thread unless it is open.
func (g *generator) show(d *device, of conversation, args ...string) conversation {
	if !slices.Contains(d.open, of) || len(args) > 0 {
		g.command(d, "thread", of, args...)
		d.open, d.seen = append(d.open, of), append(d.seen, of)
	}
	return of
}

// write returns a text that no other message has.
func (g *generator) write(author string, to conversation, outbox *device) string {
	text := fmt.Sprint("m", len(g.messages)+1)
	g.messages = append(g.messages, written{text, author, to, outbox})
	return text
}

// recent picks one of the last messages in the user's conversations, and returns it with its conversation.
func (g *generator) recent(user string, among int) (written, conversation) {
	visible := slices.DeleteFunc(slices.Clone(g.messages), func(m written) bool { return m.to.kind == "user" && m.author != user && m.to.with != user })
	m := pick(g, visible[max(0, len(visible)-among):]...)
	if m.to.with == user {
		return m, conversation{"user", m.author}
	}
	return m, m.to
}

func (g *generator) store(author string, to conversation) {
	g.add("api try POST /messages from=%s %s payload=%s keep=true", author, to.words(), g.write(author, to, nil))
}

func (g *generator) storeMany(to conversation, count int) {
	g.store(g.guest(), to)
	g.add("api try POST /messages from=%s %s payload=m%d.# keep=true times=%d", g.guest(), to.words(), len(g.messages), count)
}
