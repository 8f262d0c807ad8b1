package mqttstate

import (
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
)

// The policy decides by the routing table, which copies of the store apply at different times. So the
// writer asks it about each batch, and the answers go into the log with the batch.

// Decisions are the policy's answers about one batch. A batch without them is from before
// raftfsm.SizeFeatureLevel, and follows the rules of that time.
type Decisions struct {
	// Private has the private groups among the topics of the batch, with each user who speaks there.
	Private []Membership `cbor:"1,keyasint,omitempty"`
	// Barred has the digest of each Speech that a ban, a mute or a like rule forbids.
	Barred [][]byte `cbor:"2,keyasint,omitempty"`
	// Indexed says that all copies search retained topics by their index, from raftfsm.ChatFeatureLevel on.
	// More subscriptions then fit into MaxRetainedScan.
	Indexed bool `cbor:"10,keyasint,omitempty"`
	// Hidden has the topics of the batch that some subscribers may not read, from raftfsm.DeliveryFeatureLevel on.
	Hidden []Hidden `cbor:"11,keyasint,omitempty"`
	// WholeStreams says that a streamed message enters the queues at its end, from raftfsm.DeliveryFeatureLevel on.
	WholeStreams bool `cbor:"12,keyasint,omitempty"`
	// Corrections are those that the writer knows, from raftfsm.ClockFeatureLevel on.
	Corrections walltime.Corrections `cbor:"13,keyasint,omitempty"`
	// OpensOnce says that a repeated Open does not bring back a will, from raftfsm.MembershipFeatureLevel on.
	OpensOnce bool `cbor:"14,keyasint,omitempty"`
	// Open has the digest of each open group among the topics of the batch, from raftfsm.PrivateFeatureLevel on.
	// An empty name stands for all groups of a tenant.
	Open [][]byte `cbor:"15,keyasint,omitempty"`
}

// Encode returns what Input.Decisions takes. It is never empty.
func (f *Decisions) Encode() []byte { return encode(f) }

// Speech is a message or a will that a batch may publish.
type Speech struct {
	Client wire.ClientID
	Topic  string
}

// digest is short, whereas a topic may have 64 KiB.
func (s Speech) digest() []byte {
	return digest(s.Client.Tenant + "\x00" + s.Client.ID + "\x00" + s.Topic)
}

// Judge has the questions for the policy. access.TableRules implements it.
type Judge interface {
	ForMembers(tenant, topic string) bool
	MaySpeak(from wire.ClientID, topic string) *wire.Error
}

// DecisionsOf asks the policy about speeches.
func DecisionsOf(judge Judge, speeches []Speech) *Decisions {
	f, listed := &Decisions{}, map[Membership]bool{}
	for _, s := range speeches {
		if judge.MaySpeak(s.Client, s.Topic) != nil {
			f.Barred = append(f.Barred, s.digest())
		}
		if membership := membershipOf(s.Client, s.Topic); !listed[membership] && judge.ForMembers(membership.Tenant, membership.Group) {
			listed[membership], f.Private = true, append(f.Private, membership)
		}
	}
	return f
}

// OpenOf returns Decisions.Open. isOpen tells about a group, or without a name about the tenant's default.
func OpenOf(speeches []Speech, isOpen func(tenant, group string) bool) (digests [][]byte) {
	listed := map[Topic]bool{}
	for _, s := range speeches {
		topic := Topic{Tenant: s.Client.Tenant}
		if !isOpen(topic.Tenant, "") {
			topic.Name = s.Topic
		}
		if !listed[topic] && isOpen(topic.Tenant, topic.Name) {
			listed[topic], digests = true, append(digests, topic.digest())
		}
	}
	return digests
}

// Speeches returns what commands may publish: their own messages, and the wills of their clients. brought
// has those of the wills that come with the commands. The next batch must be asked about them too,
// because it may be made before this one is applied.
func (l *State) Speeches(ops []Op) (all, brought []Speech, err error) {
	add := func(list []Speech, client wire.ClientID, encoded []byte) []Speech {
		m, err := mqttmsg.Decode(encoded)
		if err != nil { // the command is refused
			return list
		}
		return append(list, Speech{client, m.Topic})
	}
	var others []wire.ClientID
	for _, op := range ops {
		var c Command
		switch err := wire.UnmarshalLong(op.Command, &c); {
		case err != nil:
		case c.Publish != nil:
			all = add(all, op.Client, c.Publish.Message)
			if from := c.Publish.From; from != nil && from.First {
				others = append(others, op.Client)
			}
		case c.Open != nil && c.Open.Will != nil:
			brought, others = add(brought, op.Client, c.Open.Will.Message), append(others, op.Client)
		case c.Ack != nil:
			all = c.Ack.appendSpeeches(all, op.Client)
		case c.Close != nil:
			all, others = c.Close.Ack.appendSpeeches(all, op.Client), append(others, op.Client)
		default:
			others = append(others, op.Client)
		}
	}
	err = l.read(func() error {
		for _, client := range others {
			s := l.sessions[client]
			if s != nil && s.will != nil {
				all = add(all, client, s.will.Message)
			}
			if s != nil && s.former != nil {
				all = add(all, client, s.former.Will.Message)
			}
		}
		return nil
	})
	return slices.Concat(all, brought), brought, err
}

// appendSpeeches names the groups of the declined places, so that the decisions say whether they are private.
func (a *Ack) appendSpeeches(list []Speech, client wire.ClientID) []Speech {
	for i, d := range a.Declined {
		if d.Group != "" && (i == 0 || d.Group != a.Declined[i-1].Group) {
			list = append(list, Speech{client, d.Group})
		}
	}
	return list
}

// Used reports whether the MQTT state has had a command.
func (l *State) Used() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.Last != 0
}

// decisions are Decisions in the form for look-ups.
type decisions struct {
	speakers []Membership
	private  map[Topic]bool
	barred   map[string]bool
	open     map[string]bool // by digest
	indexed  bool
	hidden   map[string][]uint64 // by Hidden.Topic

	wholeStreams bool
	corrections  walltime.Corrections
	opensOnce    bool
}

// readDecisions returns nil for a batch without any.
func readDecisions(encoded []byte) (*decisions, error) {
	if len(encoded) == 0 {
		return nil, nil //nolint:nilnil // see Decisions
	}
	var given Decisions
	if err := decode(encoded, &given); err != nil {
		return nil, err
	}
	f := &decisions{
		speakers: given.Private, private: map[Topic]bool{}, barred: map[string]bool{}, indexed: given.Indexed, hidden: map[string][]uint64{},
		wholeStreams: given.WholeStreams, corrections: given.Corrections, opensOnce: given.OpensOnce, open: map[string]bool{},
	}
	for _, h := range given.Hidden {
		f.hidden[string(h.Topic)] = h.Sessions
	}
	for _, membership := range given.Private {
		f.private[Topic{membership.Tenant, membership.Group}] = true
	}
	for _, d := range given.Open {
		f.open[string(d)] = true
	}
	for _, d := range given.Barred {
		f.barred[string(d)] = true
	}
	return f, nil
}

// revised reports whether the batch follows the rules of store.Format5. Only then may it write the
// fields of that format.
func (b *batch) revised() bool { return b.decisions != nil }
