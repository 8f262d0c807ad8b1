package store

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
)

// Both stores also keep the rows of an MQTT state of sessions, whose rules are in a package of their own.
// A Command has these fields: Tenant and From name the client, Sender and ID are its place in a
// stream, Seq is StoreFull or 0, and Payload is the command. The Seq of its Answer has the following
// bits.
const (
	answerFound   = 1
	answerRepeat  = 2
	answerDropped = 4
	vacantShift   = 3 // the others
)

// StoreFull is the Seq that the writer gives each Command while the store is full.
const StoreFull Seq = 1

// WithoutSpace marks a Command for a full store. Only the MQTT state knows which commands need space.
func WithoutSpace(o *Op) { o.Seq = StoreFull }

// CommandOf returns the Op that carries a command to the MQTT state.
func CommandOf(op mqttstate.Op) Op {
	return Op{Kind: Command, Tenant: op.Client.Tenant, From: op.Client.ID, Sender: op.Stream, ID: op.ID, Payload: op.Command}
}

// Commands returns the MQTT state's part of a batch.
func Commands(ops []Op) (commands []mqttstate.Op) {
	for i := range ops {
		if o := &ops[i]; o.Kind == Command {
			client := wire.ClientID{Tenant: o.Tenant, ID: o.From}
			commands = append(commands, mqttstate.Op{Client: client, Stream: o.Sender, ID: o.ID, StoreFull: o.Seq == StoreFull, Command: o.Payload})
		}
	}
	return commands
}

// DecisionsOp returns the Op that gives the MQTT state the decisions for the batch that it is in.
func DecisionsOp(f *mqttstate.Decisions) Op { return Op{Kind: Decisions, Payload: f.Encode()} }

// OfCommand returns the MQTT state's answer to a Command.
func (a Answer) OfCommand() mqttstate.Answer {
	return mqttstate.Answer{
		Code: a.Code, At: uint64(a.At),
		Found: a.Seq&answerFound != 0, Repeat: a.Seq&answerRepeat != 0, Dropped: a.Seq&answerDropped != 0,
		Vacant: uint64(a.Seq >> vacantShift),
	}
}

func answerOf(a mqttstate.Answer) Answer {
	answer := Answer{Code: a.Code, At: At(a.At), Seq: Seq(a.Vacant << vacantShift)}
	if a.Found {
		answer.Seq |= answerFound
	}
	if a.Repeat {
		answer.Seq |= answerRepeat
	}
	if a.Dropped {
		answer.Seq |= answerDropped
	}
	return answer
}

// Kept returns a change as the MQTT state sees it, or nil unless it is a message that may be delivered.
// c may be nil.
func (c *Change) Kept() *mqttstate.Kept {
	if c == nil || c.Kind != Send || c.Gone || c.Withheld {
		return nil
	}
	props, payload := c.Content()
	return &mqttstate.Kept{
		At: uint64(c.At), Tenant: c.Tenant, From: c.From, To: c.To.Name, ToGroup: c.To.Kind == wire.ToGroup,
		Sender: c.Sender, ID: c.ID, Seq: uint64(c.Seq), Props: props, Payload: payload, Time: c.Time.UnixMilli(),
		Uninvited: c.Uninvited && c.Relay != wire.RelayOfDevice, // no MQTT session is a program's id
	}
}

// keptOf is Change.Kept, but also takes the end of a stream. A streamed message counts as open.
func keptOf(c *Change) *mqttstate.Kept {
	ends := c != nil && Ends(c.Kind)
	if ends {
		c = WholeMessage(c)
	}
	k := c.Kept()
	if k != nil {
		k.Open, k.End = c.Streamed, ends
	}
	return k
}

// KeptOf implements mqttstate.Rows.Kept for changes, which may be nil. read returns the attributes of each range.
func KeptOf(changes []*Change, read func([]AttributeRange) ([][]Attribute, error)) ([]*mqttstate.Kept, error) {
	kept := make([]*mqttstate.Kept, len(changes))
	var ends lookups
	for i, c := range changes {
		if kept[i] = keptOf(c); kept[i] != nil && kept[i].Open {
			ends.add(c, Only(messageKey(c.Seq, attributeEnd)), func(found []Attribute) { kept[i].Open = len(found) == 0 })
		}
	}
	return kept, ends.ask(func(Query) (Reply, error) {
		attributes, err := read(ends.ranges)
		return Reply{Attributes: attributes}, err
	})
}

// ApplyMQTTState follows Apply. It gives the MQTT state the commands among the ops, and the fresh messages,
// and fills in its answers. It calls commit once, which must write all that the ops have changed.
func (d *Txn[K]) ApplyMQTTState(l *mqttstate.State, rows mqttstate.Rows, answers []Answer, commit func(*mqttstate.Effects) error) error {
	ops := Commands(d.ops)
	if len(ops) == 0 && l.Idle() {
		return commit(&mqttstate.Effects{})
	}
	in := mqttstate.Input{Time: d.Time, Ops: ops, Take: d.take, Defers: d.Defers}
	var places []int
	for i := range d.ops {
		switch o := &d.ops[i]; o.Kind {
		case Command:
			places = append(places, i)
		case Decisions:
			in.Decisions = o.Payload
		}
	}
	for i := range d.Fresh {
		if k := keptOf(&d.Fresh[i]); k != nil {
			in.Kept = append(in.Kept, *k)
		}
	}
	return l.Apply(rows, &in, func(e *mqttstate.Effects) error {
		for i, place := range places {
			answers[place] = answerOf(e.Answers[i])
			if answers[place] == Full(mqttstate.QuotaLimit) { // the MQTT state knows no quota's size
				answers[place] = d.overQuota(d.ops[place].Tenant)
			}
		}
		return commit(e)
	})
}
