package drivers_test

import (
	"fmt"
	"math/rand/v2"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/transport/handover"
)

var (
	tenants = []string{"", "acme"}
	users   = []string{"ann", "bö:b", "cy"}
	groups  = []string{"team", "a/b:'c"}
)

func group(name string) store.Address { return store.AddressOf(wire.ToGroup, name) }

// story makes a random store.
type story struct {
	*rand.Rand
	source *source
	sent   []store.Op // the stored messages, with their numbers
	jobs   []store.Op // those that are no chat messages
	ids    uint64
}

func pick[T any](s *story, among []T) T { return among[s.IntN(len(among))] }

func (s *story) text() []byte { return fmt.Appendf(nil, "\x00\xff%d", s.Uint64())[:s.IntN(12)] }

func (s *story) nextID() uint64 {
	s.ids++
	return s.ids
}

func (s *story) inGroup(kind store.Kind) store.Op {
	o := store.Op{Kind: kind, Tenant: pick(s, tenants), From: pick(s, users), To: group(pick(s, groups))}
	if kind == store.Join && s.IntN(2) == 0 {
		o.Sender, o.SelfMade = 3, true
	}
	return o
}

func (s *story) send(kind store.Kind) store.Op {
	o := s.inGroup(kind)
	if s.IntN(2) == 0 {
		o.To = store.Address{Name: pick(s, users)}
		o.Withheld, o.Uninvited = o.To.Name != o.From && s.IntN(4) == 0, s.IntN(2) == 0
		if o.Uninvited {
			o.Relay = o.ID % 2
		}
	}
	o.From += pick(s, []string{"", "/phone"})
	o.Sender, o.ID, o.Payload = pick(s, []uint64{1, 2, 1 << 63}), s.nextID(), s.text()
	if o.ID%3 == 0 {
		o.Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	}
	switch s.IntN(6) {
	case 0:
		return store.ImportOf(o, fmt.Sprint(o.ID), time.UnixMilli(1e12))
	case 1:
		o.SetContent((&mqttmsg.Message{Topic: "t"}).Append(nil), o.Payload)
	case 2:
		m := s.byAuthor(kind)
		o.Tenant, o.From, o.Withheld = m.Tenant, m.From, false
		o.Refs = []store.Ref{{Kind: m.To.Kind, To: m.To.Name, Seq: uint64(m.Seq)}}
	case 3:
		o.Streamed = true
	}
	return o
}

// byAuthor makes an op on one of the latest messages.
func (s *story) byAuthor(kind store.Kind) store.Op {
	if len(s.sent) == 0 {
		return s.onOpen(kind)
	}
	m := pick(s, s.sent[max(len(s.sent)-8, 0):])
	return store.Op{Kind: kind, Tenant: m.Tenant, From: m.From, To: m.To, Seq: m.Seq}
}

func (s *story) withText(kind store.Kind) store.Op {
	o := s.byAuthor(kind)
	o.Payload = s.text()
	o.Stamp = wire.Stamp{Caller: 1, Number: s.nextID()}
	return o
}

// onOpen opens a stream, and makes an op of its author.
func (s *story) onOpen(kind store.Kind) store.Op {
	m := s.inGroup(store.Send)
	m.Sender, m.ID, m.Streamed = 3, s.nextID(), true
	return store.Op{Kind: kind, Tenant: m.Tenant, From: m.From, To: m.To, Seq: max(s.apply(m).Seq, 1)}
}

func (s *story) piece(kind store.Kind) store.Op {
	o := s.onOpen(kind)
	o.Payload = s.text()
	return o
}

// silence makes an op that names the time at which the author of a stream was last heard.
func (s *story) silence(kind store.Kind) store.Op {
	o := s.onOpen(kind)
	for _, c := range s.source.ask(store.OneMessageQuery(&o)).Changes {
		o.ID = uint64(c.Time.UnixMilli())
	}
	return o
}

// successor makes the Claim of a stalled stream, or the piece that follows it.
func (s *story) successor(kind store.Kind) store.Op {
	o := s.silence(store.Stall)
	s.apply(o)
	o.Kind, o.ID, o.Streamed, o.Exclusive, o.Author, o.Data = store.Claim, 0, true, true, s.nextID(), "{}"
	if kind == store.Reappend {
		s.apply(o)
		o.Kind, o.Streamed, o.Data, o.Payload = store.Append, false, "", s.text()
	}
	return o
}

func (s *story) data(kind store.Kind) store.Op {
	o := s.byAuthor(kind)
	o.Payload = fmt.Append(nil, s.nextID())
	return o
}

func (s *story) reaction(kind store.Kind) store.Op {
	o := s.byAuthor(store.React)
	o.Payload = []byte(pick(s, []string{"+", "👍"}))
	if kind != store.React {
		s.apply(o)
	}
	o.Kind = kind
	return o
}

func (s *story) user() wire.ClientID {
	return wire.ClientID{Tenant: pick(s, tenants), ID: pick(s, users)}
}

func (s *story) recent() store.At {
	return s.source.Last() - min(s.source.Last(), store.At(s.IntN(200)))
}

func (s *story) command(store.Kind) store.Op {
	client := s.user()
	m := mqttmsg.Message{Topic: pick(s, groups), From: client.ID, QoS: 1, Retain: s.IntN(2) == 0, Payload: s.text()}
	op := func(stream uint64, c mqttstate.Command) store.Op {
		return store.CommandOf(mqttstate.Op{Client: client, Stream: stream, ID: min(stream, 1), Command: c.Encode()})
	}
	epoch, owner := wire.Epoch(s.nextID()), mqttstate.Owner{Node: 1, Incarnation: 1}
	open := mqttstate.Open{Owner: owner, Expiry: mqttstate.Never, QueueBytes: 1 << 20, Will: &mqttstate.Will{Message: m.Append(nil)}}
	all := mqttstate.Subscribe{Subscription: mqttstate.Subscription{Filter: "#", QoS: 1}}
	s.apply(op(0, mqttstate.Command{Epoch: epoch, Open: &open}))
	s.apply(op(s.nextID(), mqttstate.Command{Epoch: epoch, Subscribe: &all}))
	return op(s.nextID(), mqttstate.Command{Publish: &mqttstate.Publish{Message: m.Append(nil)}})
}

// scheduled schedules a message, and makes an op on it.
func (s *story) scheduled(kind store.Kind) store.Op {
	o := s.inGroup(store.Schedule)
	if s.IntN(2) == 0 {
		o.To = store.Address{Name: pick(s, users)}
	}
	o.Sender, o.ID, o.Payload = 1e9+s.nextID(), 1, s.text()
	o.Scheduling = &store.Scheduling{Key: pick(s, groups), Due: int64(s.nextID()), Own: s.IntN(2) == 0, Call: wire.Stamp{Caller: 1, Number: s.nextID()}}
	if kind != store.Schedule {
		s.apply(o)
	}
	if o.Kind = kind; kind == store.Unschedule {
		o.Scheduling = new(*o.Scheduling)
		o.Scheduling.Call.Number = s.nextID()
	}
	return o
}

// job stores a direct message, and makes an op on it after those that must come first.
func (s *story) job(kind store.Kind) store.Op {
	id := wire.ClientID{Tenant: pick(s, tenants), ID: "job-1"}
	m := store.Op{Kind: store.Send, Tenant: id.Tenant, From: pick(s, users), To: store.Address{Name: id.ID}, Sender: 3, ID: s.nextID()}
	a := s.apply(m)
	if kind == store.Cancel {
		return store.Op{Kind: kind, Tenant: m.Tenant, From: m.From, To: m.To, Seq: a.Seq}
	}
	failed := store.SetAsideMessage{At: a.At, Attempts: 3, Error: "no", With: store.Address{Name: m.From}, Seq: a.Seq}
	if kind != store.SetAside {
		s.apply(failed.Op(store.SetAside, id))
	}
	if kind == store.Retried {
		s.apply(failed.Op(store.Retry, id))
	}
	return failed.Op(kind, id)
}

// worker is an id of a kind, or one with a queue. It is a user too, so the queries ask for its rows.
func (s *story) worker() wire.ClientID { return wire.ClientID{Tenant: pick(s, tenants), ID: users[2]} }

// queueing makes the Send of a job.
func (s *story) queueing(store.Kind) store.Op {
	id := s.worker()
	o := store.Op{Kind: store.Send, Tenant: id.Tenant, From: pick(s, users[:2]), To: store.Address{Name: id.ID}, Sender: 5, ID: s.nextID()}
	o.Payload = s.text()
	o.Queueing = &store.Queueing{OfKind: s.IntN(4) > 0, ByProgram: s.IntN(2) == 0, ChosenID: s.IntN(2) == 0, Sent: time.Now().UnixMilli()}
	if s.IntN(2) == 0 {
		key := store.Job{Tenant: id.Tenant, To: id.ID, Key: o.ID, Plain: 1e12 + o.ID, Digest: 2, Shared: true}.ID()
		o.Sender, o.ID, o.JobKey = key.Instance, key.Counter, key.Job
		o.Queueing.Key, o.Queueing.Digest = key.Queueing.Key, key.Queueing.Digest
	}
	return o
}

// queued stores a job, and makes an op on it after those that must come first.
func (s *story) queued(kind store.Kind) store.Op {
	sent := s.queueing(store.Send)
	id, a := wire.ClientID{Tenant: sent.Tenant, ID: sent.To.Name}, s.apply(sent)
	name := store.JobName{At: a.At, With: sent.To, Seq: a.Seq}
	if a.Seq != 0 {
		name.With.Name = sent.From
	}
	failure := store.Failed{At: name.At, Name: name, Attempts: 2, Error: "no"}
	reservation := store.Reservation{Holder: wire.Epoch(s.nextID()), Failures: []store.Failed{failure}, Messages: []store.JobName{name}}
	switch kind {
	case store.ReserveJobs:
		return reservation.Op(id)
	case store.Finish:
		return store.FinishOp(id, store.Finished{JobName: name, Expired: s.IntN(2) == 0, Unmarked: s.IntN(2) == 0})
	case store.CancelJob:
		return store.CancelJobOp(store.Op{Tenant: sent.Tenant, From: sent.From, To: sent.To, Seq: a.Seq}, a.At, sent.Queueing.Key)
	case store.Commit:
		s.apply(store.FenceStateOp(id))
		state, _ := store.ReadIDState(s.asking, id)
		receipt := &store.Receipt{With: name.With, Seq: name.Seq, At: name.At}
		saving := store.Saving{Version: state.Version, Next: s.nextID(), Value: s.text(), Receipt: receipt, Finishes: true, Marks: a.Seq != 0}
		return saving.Op(id)
	}
	s.apply(reservation.Op(id))
	return name.Op(kind, id)
}

// saving loads the state of an id, and returns a save of it.
func (s *story) saving(kind store.Kind) store.Op {
	id := s.user()
	s.apply(pick(s, []store.Op{store.LoadStateOp(id), store.FenceStateOp(id)}))
	state, _ := store.ReadIDState(s.asking, id)
	saving := store.Saving{Version: state.Version, Next: s.nextID()}
	if kind == store.SaveState {
		message := handover.MessageName{ID: wire.MessageID{Instance: 1, Counter: s.nextID()}, Key: uint64(s.IntN(2))}
		saving.Value, saving.Reply, saving.Receipt = s.text(), s.text(), store.ReceiptOf(&message, time.Now())
	}
	return saving.Op(id)
}

func (s *story) expiring(store.Kind) store.Op {
	s.apply(s.saving(store.ClearState))
	ops, _ := new(store.Expiries).Look(s.asking, time.Now().AddDate(0, 0, 7))
	if len(ops) == 0 {
		return store.Op{}
	}
	return pick(s, ops)
}

func (s *story) asking(q store.Query) (store.Reply, error) { return s.source.ask(q), nil }

func (*story) bare(kind store.Kind) store.Op { return store.Op{Kind: kind} }

// makers must have every kind, and its op must take effect now and then.
var makers = map[store.Kind]func(*story, store.Kind) store.Op{
	store.Send:       (*story).send,
	store.Recall:     (*story).byAuthor,
	store.Read:       (*story).byAuthor,
	store.Forget:     (*story).byAuthor,
	store.Erase:      (*story).byAuthor,
	store.Join:       (*story).inGroup,
	store.Leave:      (*story).inGroup,
	store.Reveal:     (*story).inGroup,
	store.DeleteRoom: (*story).inGroup,
	store.Edit:       (*story).withText,
	store.React:      (*story).reaction,
	store.Unreact:    (*story).reaction,
	store.Retract:    (*story).reaction,
	store.Append:     (*story).piece,
	store.End:        (*story).piece,
	store.Stop:       (*story).onOpen,
	store.Stall:      (*story).silence,
	store.Claim:      (*story).successor,
	store.Reappend:   (*story).successor,
	store.SetData:    (*story).data,
	store.Abandon:    (*story).silence,
	store.Command:    (*story).command,
	store.Check:      (*story).bare,
	store.Index:      (*story).bare,
	store.Trim:       (*story).bare,
	store.Upgrade:    (*story).bare,

	store.Decisions:      func(*story, store.Kind) store.Op { return store.DecisionsOp(&mqttstate.Decisions{}) },
	store.SetLastSeen:    func(s *story, _ store.Kind) store.Op { return store.SetLastSeenOf(s.user(), int64(s.nextID())) },
	store.DeleteLastSeen: func(s *story, _ store.Kind) store.Op { return store.DeleteLastSeenOf(s.user()) },
	store.Stay:           (*story).inGroup,
	store.MarkDeletion: func(s *story, _ store.Kind) store.Op {
		o := store.DeletionOfUser(s.user())
		o.ID = store.DeletionFinished
		return o
	},
	store.SetCursor: func(s *story, _ store.Kind) store.Op {
		return store.CursorOp(s.user(), new(uint64(s.recent())))
	},
	store.LoadState:    func(s *story, _ store.Kind) store.Op { return store.LoadStateOp(s.user()) },
	store.FenceState:   func(s *story, _ store.Kind) store.Op { return store.FenceStateOp(s.user()) },
	store.SaveState:    (*story).saving,
	store.ClearState:   (*story).saving,
	store.ExpireIDRows: (*story).expiring,
	store.ReplaceState: func(s *story, _ store.Kind) store.Op {
		return store.Replacement{Value: s.text(), Next: s.nextID()}.Op(s.user())
	},
	store.Count: func(s *story, _ store.Kind) store.Op {
		o, _, _ := store.NextCount(s.asking, []string{pick(s, users)})
		return o
	},
	store.DropIDRow: func(s *story, _ store.Kind) store.Op {
		return store.IDRowName{ID: s.user(), Key: []byte("s")}.DropOp()
	},
	store.Schedule:        (*story).scheduled,
	store.Unschedule:      (*story).scheduled,
	store.DropSchedule:    (*story).scheduled,
	store.ForgetSchedules: func(s *story, kind store.Kind) store.Op { return store.OpOfID(kind, s.user()) },
	store.Reserve: func(s *story, _ store.Kind) store.Op {
		r := store.Reservation{Holder: wire.Epoch(s.nextID()), Reserved: s.recent()}
		return r.OpWithoutQueue(s.user())
	},
	store.Wake: func(s *story, _ store.Kind) store.Op {
		id := pick(s, users)
		return pick(s, []store.Op{store.WakeList(id).Op(id, true), store.WakeList("job-").PositionOp(s.recent())})
	},
	store.OpenQueue:   func(s *story, _ store.Kind) store.Op { return store.Queue{ForUser: s.IntN(2) == 0}.Op(s.worker()) },
	store.Queued:      (*story).queueing,
	store.ReserveJobs: (*story).queued,
	store.Finish:      (*story).queued,
	store.Commit:      (*story).queued,
	store.CancelJob:   (*story).queued,
	store.Revisit:     (*story).queued,
	store.GiveUp:      (*story).queued,

	store.Cancel:   (*story).job,
	store.SetAside: (*story).job,
	store.Retry:    (*story).job,
	store.Discard:  (*story).job,
	store.Retried:  (*story).job,
	store.Expire:   func(s *story, _ store.Kind) store.Op { return store.Expiry{UpTo: s.recent()}.Op() },
	store.Pushed:   func(s *story, _ store.Kind) store.Op { return store.PushMark{UpTo: s.recent()}.Op() },
	store.Begin:    func(*story, store.Kind) store.Op { return store.Renewal{Begins: true}.Op() },
	store.Prune:    func(s *story, _ store.Kind) store.Op { return store.Pruning{Leave: s.recent()}.Op() },
	store.Renew:    func(s *story, _ store.Kind) store.Op { return store.Renewal{Recoveries: uint16(s.IntN(2))}.Op() },
	store.Retire: func(s *story, _ store.Kind) store.Op {
		m := s.inGroup(store.Send)
		m.Sender, m.ID = 4, s.nextID()
		s.source.apply(m)
		return store.Retirement{Sender: m.Sender, ID: m.ID}.Op()
	},
	store.SetRoom: func(s *story, _ store.Kind) store.Op {
		setting := store.RoomSetting{Data: new(fmt.Sprint(s.nextID())), AllHistory: new(s.IntN(2) == 0)}
		return setting.Op(pick(s, tenants), pick(s, groups))
	},
	store.Prefer: func(s *story, kind store.Kind) store.Op {
		o := s.byAuthor(kind)
		return store.Preference{Muted: new(s.IntN(2) == 0), OwnData: new(fmt.Sprint(s.nextID()))}.Op(o.Tenant, o.From, o.To)
	},
	store.Rule: func(s *story, _ store.Kind) store.Op {
		rules, _ := wire.Marshal(store.Rules{Count: s.nextID()})
		return store.RuleSetting{Tenant: pick(s, tenants), Group: pick(s, []string{"", groups[1]}), Rules: rules}.Op()
	},
	store.Quota: func(s *story, _ store.Kind) store.Op {
		return store.QuotaSetting{Tenant: pick(s, []string{"acme", store.EveryTenant}), Bytes: 1e6 + s.Int64N(9)}.Op()
	},
}

// apply leaves out an op that no node would accept.
func (s *story) apply(o store.Op) store.Answer {
	if o.Check() != nil {
		return store.Answer{}
	}
	a := s.source.apply(o)
	if o.Kind == store.Send && a.Code == wire.Stored && a.Seq == 0 {
		s.jobs = append(s.jobs, o)
	} else if o.Kind == store.Send && a.Code == wire.Stored {
		o.Seq = a.Seq
		s.sent = append(s.sent, o)
	}
	return a
}

// tell applies ops of some kinds, between messages and joins.
func (s *story) tell(kinds []store.Kind, ops int) {
	for range ops {
		kind := pick(s, kinds)
		if s.IntN(3) == 0 {
			kind = pick(s, []store.Kind{store.Send, store.Send, store.Send, store.Join})
		}
		s.apply(makers[kind](s, kind))
	}
}
