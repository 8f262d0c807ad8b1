package scenario

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// tryWait is how long a step "try" waits for an answer before the scenario goes on without it.
const tryWait = time.Second

var (
	localCommands  = []string{"connect", "kill", "inbox", "thread", "closeThread", "enqueue", "background", "checkNow", "erase"} // need no network
	threadCommands = []string{"closeThread", "loadOlder", "loadNewer", "read", "enqueue", "cancel", "retry", "mute"}             // need an open thread

	codeName   = regexp.MustCompile(`^[a-zA-Z_]*$`)
	messageRef = regexp.MustCompile(`@[^/]+`)
)

// conversation names a group or the other user, as the paths of the HTTP API do.
type conversation struct{ kind, with string }

func (c conversation) String() string { return c.kind + "/" + c.with }

// conversationOf returns the conversation that a command or an event names.
func conversationOf(f fields) conversation {
	if f["kind"] == "group" {
		return conversation{"group", plain(f["to"])}
	}
	return conversation{"user", plain(f["to"])}
}

// args returns the fields that name the conversation in a command.
func (c conversation) args() fields {
	if c.kind == "group" {
		return fields{"to": c.with, "kind": "group"}
	}
	return fields{"to": c.with}
}

func userOf(client any) string {
	user, _, _ := strings.Cut(plain(client), "/")
	return user
}

// app is what the user of a client with the feature app sees and has done. It is guarded by journal.mu.
type app struct {
	user       string // empty unless the client is a running app
	background bool
	erased     bool                    // it may save nothing more
	loggedOut  bool                    // its own erase is the last thing that happened to its storage
	threads    map[conversation]fields // the latest event of each open thread; nil before the first
	openedAt   map[conversation]bool   // the thread was opened at a message
	tried      []*call
	defect     *difference // the first event that was wrong in itself

	// These outlast a kill.
	storage  string
	isTab    bool
	enqueued []*outgoing
	marks    []mark
	middles  map[place]bool // a thread has ended there, and the list had later messages
}

// place is a message of a conversation.
type place struct {
	of  conversation
	seq int
}

// outgoing is a message that the user has put into the outbox.
type outgoing struct {
	to      conversation
	text    string
	call    *call
	cancels []*call
	retried bool
	erased  bool // a logout may have removed it
	orphan  bool // its tab was closed, so later messages may go first
}

// mark records that the user has read a conversation up to seq.
type mark struct {
	of   conversation
	seq  int
	call *call
}

// record notes a command that the driver is about to get.
func (a *app) record(name string, command fields, begun *call) {
	of := conversationOf(command)
	if name == "connect" && command["app"] == true {
		a.user, a.threads, a.openedAt = userOf(command["client"]), map[conversation]fields{}, map[conversation]bool{}
		a.storage, a.isTab = plain(command["storage"]), command["tab"] == true
	}
	if a.user == "" {
		return
	}
	switch name {
	case "close":
		a.user = ""
	case "background":
		a.background = command["on"] == true
	case "thread":
		a.threads[of], a.openedAt[of] = nil, command["seq"] != nil
	case "closeThread":
		delete(a.threads, of)
	case "enqueue":
		a.enqueued = append(a.enqueued, &outgoing{to: of, text: plain(command["text"]), call: begun, erased: a.erased})
	case "cancel", "retry":
		if i := slices.IndexFunc(a.enqueued, func(o *outgoing) bool { return o.text == command["text"] }); i >= 0 && name == "cancel" {
			a.enqueued[i].cancels = append(a.enqueued[i].cancels, begun)
		} else if i >= 0 {
			a.enqueued[i].retried = true
		}
	case "markRead":
		a.marks = append(a.marks, mark{of, integer(command["seq"]), begun})
	case "read":
		// The SDK may already have earlier messages than its last event.
		jumping := a.openedAt[of] && (a.threads[of]["moreNewer"] != true || a.threads[of]["stale"] == true)
		if shown := objects(a.threads[of]["messages"]); len(shown) > 0 && !jumping {
			a.marks = append(a.marks, mark{of, integer(shown[len(shown)-1]["seq"]), begun})
		}
	}
}

// showThread notes an event "thread". Even a thread that is not current must be in order, and must not show
// a middle as the end. The event gets fields by which a pattern can describe a long thread.
func (a *app) showThread(event, list fields) {
	of, messages := conversationOf(event), objects(event["messages"])
	if len(messages) > 0 {
		event["count"], event["first"], event["last"] = len(messages), messages[0], messages[len(messages)-1]
	}
	if _, open := a.threads[of]; !open {
		return
	}
	a.threads[of] = event
	seqs := numbers(messages)
	for i := 1; i < len(seqs) && a.defect == nil; i++ {
		if seqs[i] <= seqs[i-1] {
			a.defect = differs("order of messages", "%s has shown the messages %v", of, seqs)
		}
	}
	if len(seqs) == 0 {
		return
	}
	end, hasNewer := place{of, seqs[len(seqs)-1]}, event["moreNewer"] == true
	if event["stale"] != true {
		isLater := func(row fields) bool { return row["to"] == of.with && integer(row["seq"]) > end.seq }
		if a.middles == nil {
			a.middles = map[place]bool{}
		}
		a.middles[end] = hasNewer && slices.ContainsFunc(objects(list["conversations"]), isLater)
	} else if a.middles[end] && !hasNewer && a.defect == nil {
		a.defect = differs("middle shown as the end", "%s has shown message %d as its last one", of, end.seq)
	}
}

// sentTexts records what the nodes have said about each text, also in frames that were then lost. The
// history cannot tell that later, because texts are edited and deleted. It is guarded by journal.mu.
type sentTexts struct {
	seqs    map[string][]int // more than one means that the text was stored twice
	refused map[string]bool
	deleted map[string]bool // a repeat has found that it was stored, and deleted since
	waiting map[sendID]string
}

type sendID struct {
	link *link
	id   string
}

func (t *sentTexts) stored(text string, seq int) {
	if seq > 0 && !slices.Contains(t.seqs[text], seq) {
		t.seqs[text] = append(t.seqs[text], seq)
	}
}

func (t *sentTexts) observe(in passage) {
	id, seq := sendID{in.link, plain(in.fields["id"])}, integer(in.fields["seq"])
	switch text, sent := t.waiting[id]; {
	case in.is("send"):
		t.waiting[id] = plain(in.fields["payload"])
	case in.is("deliver"), in.is("entry"):
		t.stored(plain(in.fields["payload"]), seq)
	case in.is("result") && sent:
		t.stored(text, seq)
		t.refused[text] = t.refused[text] || in.fields["reason"] == "forbidden"
		t.deleted[text] = t.deleted[text] || in.fields["reason"] == "gone"
	}
}

// numberMessages replaces each @TEXT with the seq of the message that was sent with that text.
func (e *execution) numberMessages(text string) (numbered string, err error) {
	e.journal.update(func() {
		numbered = messageRef.ReplaceAllStringFunc(text, func(ref string) string {
			if seqs := e.sent.seqs[ref[1:]]; len(seqs) > 0 {
				return fmt.Sprint(seqs[0])
			}
			err = fmt.Errorf("no message %s is stored", ref[1:])
			return ref
		})
	})
	return numbered, err
}

// try gives a command that may fail with a code, and skips one that the user could not give now. So
// a scenario of such steps stays valid whichever of them are removed.
func (e *execution) try(ctx context.Context, c *client, s step) error {
	possible := c.connected != (s.name == "connect")
	if slices.Contains(threadCommands, s.name) {
		e.journal.update(func() { _, possible = c.threads[conversationOf(s.fields)] })
	}
	if !possible {
		return nil
	}
	begun, err := e.begin(c, s.name, s.fields)
	if err != nil {
		return err
	}
	if slices.Contains(localCommands, s.name) {
		return e.finish(ctx, begun, fields{})
	}
	e.journal.update(func() { c.tried = append(c.tried, begun) })
	ctx, cancel := context.WithTimeout(ctx, tryWait)
	defer cancel()
	_ = e.journal.until(ctx, func() bool { return begun.answer != nil || c.cutOff() || c.rate > 0 }) // "check" waits for the answer
	return nil
}

// replaceKilled cuts a client off permanently, so that it sends nothing while the driver closes it.
// Its name passes to a client that has not connected, with the same state of the line.
func (e *execution) replaceKilled(old *client) error {
	delete(e.clients, old.who)
	next, err := e.client(old.who)
	if err != nil {
		return err
	}
	e.journal.update(func() {
		next.offline, next.rate = old.offline, old.rate
		next.storage, next.enqueued, next.middles, next.defect = old.storage, old.enqueued, old.middles, old.defect
		for _, o := range old.enqueued {
			o.orphan = o.orphan || old.isTab
		}
		next.marks = slices.DeleteFunc(old.marks, func(m mark) bool { return !m.call.succeeded() || old.erased })
		old.disturb("offline")
	})
	return nil
}
