package routing

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// sendToUser sends m to one client. If m.To has no "/", m goes to all devices of that user as well.
// Devices that the sender may not send to are left out. Each device has its own place in the
// sender's order.
//
// The devices are those in this node's table, and those of a node that has just ended, which are
// expected back. If the sender wants an outcome, a linearizable read
// finds the ones that the table lacks. If the table has no device at all, the retry queue asks.
//
// An id without devices costs one more look-up, unless o still knows it and the table has not changed.
func (r *Router) sendToUser(s Sender, o *Order, m *wire.Forward, timeout time.Duration) {
	user := m.Kind == wire.ToUser
	m.Kind = wire.ToClient // a forwarded message names a client
	if strings.IndexByte(m.To, '/') >= 0 || r.blocked(m) {
		r.sendToClient(s, o, m, timeout)
		return
	}
	// read first, so that a change during the look-up invalidates the result
	applied := r.Table.Applied()
	if !user {
		if rec := o.find(m.To); rec != nil && rec.single == applied+1 {
			r.sendToClient(s, o, m, timeout)
			return
		}
	}
	list := deviceLists.Get().(*[]raftfsm.Device)
	defer deviceLists.Put(list)
	*list = r.devices(wire.ClientID{Tenant: m.Tenant, ID: m.To}, (*list)[:0])
	defer clear(*list) // the ids share m's memory
	devices := allowed(s, *list)
	if len(devices) > 1 || len(devices) == 1 && (user && devices[0].Epoch != 0 || devices[0].ID != "") {
		r.sendToDevices(s, o, m, timeout, devices, m.Ack != wire.AckNone)
		return
	}
	r.sendToClient(s, o, m, timeout)
	if rec := o.find(m.To); rec != nil {
		rec.single = applied + 1
	}
}

// deviceLists are the scratch memory of sendToUser.
var deviceLists = sync.Pool{New: func() any { return new([]raftfsm.Device) }}

// userMessage is a message to several devices of one user. It counts as delivered if any device got
// it.
type userMessage struct {
	tally
	sender Sender
	ack    wire.AckMode
	failed bool // without ack: the sender was told of a failure
	away   bool // no device was online

	counter uint64
	known   []device    // fixed before the first part is sent
	slowest *time.Timer // see slowDeviceWait; guarded by mu
}

// slowDeviceWait is how long a message with AckOwner waits for the receipts of further devices, once one has it. Those
// that stay silent count as missed. Otherwise one phone with a dead line would delay each message to its user by the
// whole time-out.
const slowDeviceWait = time.Second

// device is the part of a userMessage that goes to one device. Its id has memory of its own.
type device struct {
	*userMessage
	id       string
	expected atomic.Bool // back after its node has ended, so it counts as missed if it stays away
	ended    atomic.Bool
}

// Ended takes the outcome of one device.
func (d *device) Ended(counter uint64, o wire.Outcome) {
	if d.ended.Swap(true) {
		return
	}
	switch {
	case o.Code == wire.Delivered:
		o.Count = 1
		d.limitWait()
	case o.Code != wire.Offline || d.expected.Load():
		o.Missed = wire.Missed{Count: 1, IDs: []string{d.id}}
	}
	d.partEnded(counter, o)
}

// limitWait begins slowDeviceWait, if that is needed and has not begun.
func (u *userMessage) limitWait() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ack == wire.AckOwner && u.slowest == nil && len(u.known) > 1 {
		u.slowest = time.AfterFunc(slowDeviceWait, u.missSlowDevices)
	}
}

func (u *userMessage) missSlowDevices() {
	for i := range u.known {
		if d := &u.known[i]; !d.expected.Load() {
			d.Ended(u.counter, wire.Outcome{Code: wire.Timeout})
		}
	}
}

func (u *userMessage) partEnded(counter uint64, o wire.Outcome) {
	if u.ack == wire.AckNone { // the sender learns only of failures, and needs just one
		u.mu.Lock()
		u.open--
		first := !u.failed && (o.Code != wire.Offline || u.away && u.open == 0)
		u.failed = u.failed || first
		u.mu.Unlock()
		if first && u.sender != nil {
			u.sender.Ended(counter, wire.Outcome{Code: o.Code, Text: o.Text})
		}
		return
	}
	if !u.add(o) {
		return
	}
	if u.slowest != nil { // no part is left that could set it
		u.slowest.Stop()
	}
	if u.sender == nil {
		return
	}
	sum := u.sum
	switch {
	case sum.Count > 0:
		sum.Code, sum.Text = wire.Delivered, ""
	case sum.Code == wire.None:
		sum.Code, sum.Missed = wire.Offline, wire.Missed{}
	}
	u.sender.Ended(counter, sum)
}

// sendToDevices sends m to each device in to. search: also look for devices that this node's table
// lacks.
func (r *Router) sendToDevices(
	s Sender, o *Order, m *wire.Forward, timeout time.Duration, to []raftfsm.Device, search bool,
) {
	all := &userMessage{sender: s, ack: m.Ack, counter: m.Counter, known: make([]device, len(to))}
	all.open = len(to)
	all.away = !slices.ContainsFunc(to, func(d raftfsm.Device) bool { return d.Epoch != 0 })
	if search {
		all.open++
	}
	for i := range to {
		d := &all.known[i]
		d.userMessage, d.id = all, to[i].Client.ID
		d.expected.Store(to[i].Epoch == 0)
		if to[i].ID == "" {
			d.id = strings.Clone(d.id) // the id shares m's memory
		}
	}
	for i := range all.known {
		one := *m
		one.To = to[i].Client.ID
		r.sendToClient(&all.known[i], o, &one, timeout)
	}
	if search {
		r.searchDevices(all, m, timeout)
	}
}

// searchDevices sends m to devices that were missing in this node's table when m went to the known
// ones. While the cluster is idle, a follower learns of a login up to 100 ms late. A sender that
// asks for the outcome must reach every device that was logged in.
//
// The search takes at most half of the message's time-out. The other half is for the answers.
func (r *Router) searchDevices(u *userMessage, m *wire.Forward, timeout time.Duration) {
	counter := m.Counter
	charge, ok := r.inFlight.reserveFor(m)
	if !ok {
		u.partEnded(counter, wire.Outcome{Code: wire.Offline})
		return
	}
	copied, deadline, incarnation := m.Clone(), clock.Now()+timeout, r.incarnationOf(u.sender)
	code := r.start(&r.searches, func() {
		ctx, cancel := context.WithTimeout(r.ctx, timeout/2)
		defer cancel()
		code := wire.Offline
		if r.Quorum.Refresh(ctx) == nil && r.awaitSender(u.sender, incarnation, deadline-timeout/2) {
			r.sendToLateDevices(u, &copied, deadline)
		} else {
			code = wire.Unavailable // the sender learns the outcome for the known devices
		}
		r.inFlight.releaseFor(charge, &copied)
		u.partEnded(counter, wire.Outcome{Code: code})
	})
	if code != wire.None {
		r.inFlight.releaseFor(charge, &copied)
		u.partEnded(counter, refusedWith(code))
	}
}

func (r *Router) sendToLateDevices(u *userMessage, m *wire.Forward, deadline time.Duration) {
	left := deadline - clock.Now()
	if left <= 0 {
		return
	}
	late := allowed(u.sender, r.Table.Devices(wire.ClientID{Tenant: m.Tenant, ID: m.To}, nil))
	for i := range u.known {
		late = slices.DeleteFunc(late, func(d raftfsm.Device) bool { return d.Client.ID == u.known[i].id })
	}
	for _, d := range late {
		u.expect()
		one := *m
		one.To = d.Client.ID
		r.sendToClient(&device{userMessage: u, id: one.To}, nil, &one, left)
	}
}

// awaitsDevice reports whether a batch for a user's own id waits for that very client, although other devices are
// online. Those have got their parts of the messages already.
func (r *Router) awaitsDevice(batch []*inFlight) bool {
	whole := func(f *inFlight) bool {
		_, part := f.sender.(*device)
		return !part
	}
	return !slices.ContainsFunc(batch, whole)
}

// errJustBack asks for another read: the leader has seen a device that logged in after the read's index.
var errJustBack = errors.New("the local table lacks a device that has just returned")

// turnToDevices handles messages to an id that is not connected while devices of that user are,
// according to a linearizable read at index. The messages go to these devices instead.
func (r *Router) turnToDevices(batch []*inFlight, index uint64) error {
	ctx, cancel := context.WithTimeout(r.ctx, latest(batch)-clock.Now())
	defer cancel()
	if err := r.Table.WaitApplied(ctx, index); err != nil {
		return err
	}
	m := &batch[0].m // all messages have the same recipient
	user := wire.ClientID{Tenant: m.Tenant, ID: m.To}
	all := r.Table.Devices(user, nil)
	if len(all) == 0 && r.returning.until(user) > clock.Now() {
		return errJustBack
	}
	for _, f := range batch {
		var to []raftfsm.Device
		// An answer may go only to the client that asked. The other parts of a message to a user
		// went to the devices already.
		if _, part := f.sender.(*device); !part && f.m.Re == 0 {
			to = allowed(f.sender, slices.Clone(all))
		}
		if len(to) == 0 {
			r.notFound(f)
			continue
		}
		if !r.awaitSender(f.sender, f.incarnation, f.deadline) {
			r.endUnsent(f)
			continue
		}
		if r.inFlight.take(f.ref) == nil {
			continue // the time-out ended the message first
		}
		m := f.m
		m.Ref = 0
		r.sendToDevices(f.sender, nil, &m, max(f.deadline-clock.Now(), time.Millisecond), to, false)
		f.leavePath()
		if q := f.queue.Load(); q != nil {
			q.ended(f)
		}
	}
	return nil
}
