package talk

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// changeWordings has the line for each kind of stored change. A kind without an entry gets plainWording.
var changeWordings = map[string]string{
	"conversation": "{text} unread",
	"read":         "{from} has read up to {seq}",
	"recalled":     "{from} has recalled {seq}",
	"deleted":      "the messages up to {seq} are deleted",
	"room":         "the room has {text}",
	"edit":         "{from} has edited {seq}: {text}",
	"react":        "{from} has set {text} on {seq}",
	"unreact":      "{from} has removed {text} on {seq}",
	"append":       "{from} adds to {seq}: {text}",
	"restart":      "{from} begins {seq} again: {text}",
	"end":          "{from} {ended} {seq}: {text}",
}

const plainWording = "{event} of {seq} by {from}: {text}"

// printChange prints a stored change of any kind. text is its content for people.
func (o *connectOptions) printChange(e connectEvent, text string) {
	ended := "has finished"
	if e.Incomplete {
		ended = "has broken off"
	}
	if e.Stopped {
		ended = "was stopped in"
	}
	fill := strings.NewReplacer(
		"{event}", e.Event, "{from}", e.From, "{seq}", strconv.FormatUint(e.Seq, 10), "{ended}", ended, "{text}", text,
	)
	o.Event(e, "* %s: %s\n", e.With, fill.Replace(cmp.Or(changeWordings[e.Event], plainWording)))
}

func (o *connectOptions) showChange(c client.Change) {
	switch {
	case c.Conversation != nil:
		v := c.Conversation
		e := connectEvent{Event: "conversation", With: v.With.Name(), Seq: v.Last, Unread: &v.Unread}
		o.printChange(e, strconv.Itoa(v.Unread))
	case c.Read != nil:
		m := c.Read
		o.printChange(connectEvent{Event: "read", From: m.From, With: m.With.Name(), Seq: m.Seq, At: m.At}, "")
	case c.Recalled != nil:
		m := c.Recalled
		e := connectEvent{Event: "recalled", From: m.From, With: m.With.Name(), Seq: m.Seq, At: m.At}
		if m.All {
			e.Event, e.From = "deleted", ""
		}
		o.printChange(e, "")
	case c.Left != nil:
		o.showLeft(c.Left.With.Name(), wire.Errorf(wire.Left, "the persistent membership has ended"))
	}
}

func (o *connectOptions) showRevision(r client.Revision) {
	e := connectEvent{Event: string(r.Kind), From: r.From, With: r.With.Name(), Seq: r.Seq, At: r.At}
	content := r.Payload
	if r.Key != "" {
		e.Key, e.Count, content = r.Key, &r.Count, []byte(r.Key)
	} else {
		e.payloadJSON, e.Incomplete = toJSON(r.Payload), r.Incomplete
	}
	e.Stopped, e.Data = r.Stopped, json.RawMessage(r.Data)
	if r.Kind == client.DataSet {
		content = e.Data
	}
	if r.Kind == client.Appended {
		e.Offset = &r.Offset
	}
	o.printChange(e, kit.PayloadText(content))
}

func (o *connectOptions) showRoom(r client.Room) {
	e := connectEvent{Event: "room", With: r.Group, At: r.At, Data: json.RawMessage(r.Data), AllHistory: r.AllHistory}
	text := "no data"
	if r.Data != "" {
		text = "the data " + kit.PayloadText([]byte(r.Data))
	}
	o.printChange(e, text)
}
