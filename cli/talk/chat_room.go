package talk

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

const (
	chatMaxPeople = 500  // that a member knows by name
	chatMaxText   = 4000 // most bytes of one line, sent or shown
)

// chatFrame is the JSON message that members of a room send each other. The chat page of
// development mode sends some of them too: see room.js.
type chatFrame struct {
	Room   string `json:"room"`
	Type   string `json:"type"`
	Node   string `json:"node,omitempty"`
	Addr   string `json:"addr,omitempty"`
	Before string `json:"before,omitempty"`
	Text   string `json:"text,omitempty"`
}

// chatEvent is one event of a room: one line of "chat --output json".
type chatEvent struct {
	Event  string `json:"event"` // about this client: entered, moved, lost, waiting, gap, closed; about others: joined, here, changed, said, left, gone; about a sent line: unsent, unheard, slowed, alone; answers: who, help, unknown
	Name   string `json:"name,omitempty"`
	Node   string `json:"node,omitempty"`
	Addr   string `json:"addr,omitempty"`
	Before string `json:"before,omitempty"` // the former node
	Text   string `json:"text,omitempty"`
	Direct bool   `json:"direct,omitempty"` // sent to this client only
	Reason string `json:"reason,omitempty"`
}

// chatSender is what a room needs of a client.
type chatSender interface {
	SendToAsync(to client.Address, payload []byte, ack wire.AckMode, timeout time.Duration, done func(client.Result), opts ...client.SendOption) (wire.MessageID, error)
	SendTo(ctx context.Context, to client.Address, payload []byte, opts ...client.SendOption) (client.Result, error)
}

// chatPerson is where a member is connected; empty if only the cluster named the member.
type chatPerson struct{ node, addr string }

// chatRoom is a room as one member sees it. Its methods may be called from several goroutines.
// Calls of show never overlap and are in the order of the events.
type chatRoom struct {
	me, name string
	show     func(chatEvent)

	mu         sync.Mutex
	c          chatSender // nil before enter
	node, addr string     // where this client is connected
	losing     bool       // the event "lost" was shown
	people     map[string]*chatPerson
}

func newChatRoom(me, name string, show func(chatEvent)) *chatRoom {
	return &chatRoom{me: me, name: name, show: show, people: map[string]*chatPerson{}}
}

func (r *chatRoom) group() string { return "room:" + r.name }

// enter announces this client. The connection has joined the room's group already.
func (r *chatRoom) enter(c chatSender) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.c = c
	r.show(chatEvent{Event: "entered", Name: r.me, Node: r.node, Addr: r.addr})
	r.castLocked(chatFrame{Type: "join"})
}

// tell tells the others that this client leaves or is typing. "leave" must come before the
// connection is closed.
func (r *chatRoom) tell(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.castLocked(chatFrame{Type: what})
}

func (r *chatRoom) castLocked(f chatFrame) { r.sendLocked(client.ToGroup(r.group()), f) }

// sendLocked sends without waiting. Most frames may get lost, because members repeat them or ask
// again. The greeting asks for an acknowledgement, so that every member hears it.
func (r *chatRoom) sendLocked(to client.Address, f chatFrame) {
	ack, done := wire.AckNone, (func(client.Result))(nil)
	if f.Type == "join" {
		ack, done = wire.AckOwner, r.announced
	}
	_, _ = r.c.SendToAsync(to, r.encode(f, r.node, r.addr), ack, 0, done)
}

// announced takes the result of the greeting. If the greeting was refused, the others notice this
// client with its first line.
func (r *chatRoom) announced(res client.Result) {
	switch res.Code {
	case wire.RateLimited, wire.Forbidden, wire.Overloaded:
		r.told(chatEvent{Event: "unheard", Reason: res.Code.String()})
	}
}

func (r *chatRoom) encode(f chatFrame, node, addr string) []byte {
	f.Room, f.Node, f.Addr = r.name, node, addr
	b, err := json.Marshal(f)
	if err != nil {
		panic(err) // strings always have a JSON form
	}
	return b
}

// say sends a line to the room and waits for the result. Its count includes this client.
func (r *chatRoom) say(ctx context.Context, text string, timeout time.Duration) (client.Result, error) {
	r.mu.Lock()
	payload := r.encode(chatFrame{Type: "say", Text: text}, r.node, r.addr)
	r.mu.Unlock()
	return r.c.SendTo(ctx, client.ToGroup(r.group()), payload, withinLimit(timeout, payload))
}

// connected notes the node of this client, and announces a move.
func (r *chatRoom) connected(node, addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.node
	r.node, r.addr, r.losing = node, addr, false
	if r.c == nil || before == "" {
		return // enter announces it
	}
	r.show(chatEvent{Event: "moved", Name: r.me, Node: node, Addr: addr, Before: before})
	r.castLocked(chatFrame{Type: "move", Before: before})
}

// lost tells whether this is the first report of a lost connection.
func (r *chatRoom) lost() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := r.c != nil && !r.losing
	r.losing = true
	return first
}

// told shows an event about this client.
func (r *chatRoom) told(e chatEvent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.show(e)
}

// hearStored takes a stored message, such as one from the chat page. It is text even if it looks like a chatFrame.
func (r *chatRoom) hearStored(from string, direct bool, payload []byte) {
	if from != r.me {
		r.told(chatEvent{Event: "said", Name: from, Text: string(payload), Direct: direct})
	}
}

// hear takes a message to the group, or with direct to this client only.
func (r *chatRoom) hear(from string, direct bool, payload []byte) {
	if from == r.me {
		return // a group message also comes back to its sender
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var f chatFrame
	switch err := json.Unmarshal(payload, &f); {
	case err != nil || f.Room == "" || f.Type == "":
		r.show(chatEvent{Event: "said", Name: from, Text: string(payload), Direct: direct}) // from a client outside of any room
		return
	case f.Room != r.name:
		return
	}
	known := r.people[from] != nil && r.people[from].node != ""
	if f.Type == "leave" {
		r.goneLocked(from, "left", "")
		return
	}
	p := r.noteLocked(from, f)
	switch f.Type {
	case "join":
		r.show(chatEvent{Event: "joined", Name: from, Node: p.node, Addr: p.addr})
		r.sendLocked(client.ToClient(from), chatFrame{Type: "here"})
	case "move":
		r.show(chatEvent{Event: "changed", Name: from, Node: p.node, Addr: p.addr, Before: f.Before})
		r.sendLocked(client.ToClient(from), chatFrame{Type: "here"})
	case "here":
		if !known {
			r.show(chatEvent{Event: "here", Name: from, Node: p.node, Addr: p.addr})
		}
	case "say":
		r.show(chatEvent{Event: "said", Name: from, Node: p.node, Addr: p.addr, Text: f.Text, Direct: direct})
	}
}

// noteLocked notes that a member was heard, and at which node.
func (r *chatRoom) noteLocked(name string, f chatFrame) *chatPerson {
	p := r.people[name]
	if p == nil {
		if user := (wire.ClientID{ID: name}).User(); r.people[user] != nil && r.people[user].node == "" {
			delete(r.people, user) // the cluster named the user, and now the device is known
		}
		p = new(chatPerson)
		if len(r.people) < chatMaxPeople {
			r.people[name] = p
		}
	}
	if f.Node != "" {
		p.node, p.addr = f.Node, f.Addr
	}
	return p
}

func (r *chatRoom) goneLocked(name, event, reason string) {
	if p := r.people[name]; p != nil {
		delete(r.people, name)
		r.show(chatEvent{Event: event, Name: name, Node: p.node, Addr: p.addr, Reason: reason})
	}
}

// members takes what the cluster tells about the room. Those who come in say themselves where they
// are.
func (r *chatRoom) members(m client.Members) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := map[string]bool{(wire.ClientID{ID: r.me}).User(): true}
	for name := range r.people {
		known[(wire.ClientID{ID: name}).User()] = true
	}
	for _, user := range m.Joined {
		if !known[user] {
			r.noteLocked(user, chatFrame{})
		}
	}
	for _, user := range m.Left {
		for _, name := range slices.Sorted(maps.Keys(r.people)) {
			if (wire.ClientID{ID: name}).User() == user {
				r.goneLocked(name, "gone", "no longer in this room")
			}
		}
	}
}

// here lists the members by name, this client first.
func (r *chatRoom) here() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := []string{chatWho(r.me, r.node)}
	for _, name := range slices.Sorted(maps.Keys(r.people)) {
		list = append(list, chatWho(name, r.people[name].node))
	}
	return list
}

// chatWho is a name with its node.
func chatWho(name, node string) string {
	if node == "" {
		return name
	}
	return name + " (" + node + ")"
}

// text returns an event as one line for people.
func (e chatEvent) text() string {
	place := e.Node
	if e.Addr != "" {
		place += ", " + e.Addr
	}
	var s string
	switch e.Event {
	case "entered":
		s = "* you are in, as " + e.Name + " (" + place + ")"
	case "moved":
		s = "* you moved from " + e.Before + " to " + place
		if e.Before == e.Node {
			s = "* you are back at " + place
		}
	case "lost":
		s = "* the connection was lost (" + e.Reason + "), trying other nodes"
	case "waiting":
		s = "* waiting for the lease of your former node to end (" + e.Reason + " at most)"
	case "gap":
		s = "* messages may be missing here"
	case "closed":
		s = "* closed (" + e.Reason + ")"
	case "joined":
		s = "* " + e.Name + " came in (" + place + ")"
	case "here":
		s = "* " + e.Name + " is here (" + place + ")"
	case "changed":
		s = "* " + e.Name + " moved from " + e.Before + " to " + e.Node
		if e.Before == e.Node {
			s = "* " + e.Name + " is back at " + e.Node
		}
	case "left":
		s = "* " + e.Name + " left"
	case "gone":
		s = "* " + e.Name + " is gone (" + e.Reason + ")"
	case "unheard":
		s = "* the others were not notified that you joined (" + e.Reason + ")"
	case "unsent":
		s = "* not sent: " + e.Text + " (" + e.Reason + ")"
	case "said":
		who := chatWho(e.Name, e.Node)
		if e.Direct {
			who += " to you alone"
		}
		text := e.Text
		if len(text) > chatMaxText {
			text = strings.ToValidUTF8(text[:chatMaxText], "") + "…" // the cut may have split a character
		}
		s = who + ": " + text
	default:
		s = "* " + e.Text
	}
	return kit.Printable(strings.TrimRight(s, "\r\n")) // always one line, whatever others send
}
