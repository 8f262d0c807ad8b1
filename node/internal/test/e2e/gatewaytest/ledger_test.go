package gatewaytest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// ledger follows numbered messages from their senders to their recipients. A recipient is an id, however many sessions
// and holders it has had. The ledger knows nothing of moves, so every promise must hold through all of them:
//
//   - a recipient gets a message at most once, and once if the sender's result was stored or delivered;
//   - a sender's stored messages to one address keep their order, and so do its live ones;
//   - a live message does not pass a stored one to the same address whose result its sender had.
//
// Several goroutines may use it.
type ledger struct {
	mu         sync.Mutex
	sent       []*sentMessage // by number
	recipients []*recipient
}

type sentMessage struct {
	flow
	code wire.Code // None: there is no result yet
}

// flow has the messages that keep their order.
type flow struct {
	from   int
	to     client.Address
	stored bool
}

type recipient struct {
	l         *ledger
	id        string
	addresses []client.Address
	syncs     bool // live messages to groups do not wait while it catches up

	got  []int // guarded by ledger.mu, like gaps
	gaps int
}

func (l *ledger) addRecipient(id string, syncs bool, groups ...string) *recipient {
	r := &recipient{l: l, id: id, syncs: syncs, addresses: []client.Address{client.ToClient(id)}}
	for _, group := range groups {
		r.addresses = append(r.addresses, client.ToGroup(group))
	}
	l.recipients = append(l.recipients, r)
	return r
}

// send returns the payload of a new message, and what takes its result. A sender must wait for the result of a stored one.
func (l *ledger) send(f flow) (payload []byte, done func(client.Result)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := &sentMessage{flow: f}
	l.sent = append(l.sent, m)
	return strconv.AppendInt(nil, int64(len(l.sent)-1), 10), func(result client.Result) {
		l.mu.Lock()
		defer l.mu.Unlock()
		m.code = result.Code
	}
}

func (r *recipient) receive(m client.Message) {
	number, _ := strconv.Atoi(string(m.Payload))
	r.l.mu.Lock()
	defer r.l.mu.Unlock()
	r.got = append(r.got, number)
}

func (r *recipient) resumed(gap bool) {
	r.l.mu.Lock()
	defer r.l.mu.Unlock()
	if gap {
		r.gaps++
	}
}

// check returns the first violation of each kind at each recipient. Messages may still be on their way.
func (l *ledger) check() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if open := slices.IndexFunc(l.sent, func(m *sentMessage) bool { return m.code == wire.None }); open >= 0 {
		return fmt.Errorf("%s has no result", l.describe(open))
	}
	var errs []error
	for _, r := range l.recipients {
		errs = append(errs, r.checkRepeats(), r.checkLosses(), r.checkOrder())
	}
	return errors.Join(errs...)
}

func (l *ledger) describe(number int) string {
	m := l.sent[number]
	return fmt.Sprintf("message %d (from %d to %v, stored: %t, result: %s)", number, m.from, m.to, m.stored, m.code)
}

func (r *recipient) checkRepeats() error {
	had := map[int]bool{}
	for _, number := range r.got {
		if had[number] {
			return fmt.Errorf("%s got %s twice", r.id, r.l.describe(number))
		}
		had[number] = true
	}
	return nil
}

func (r *recipient) checkLosses() error {
	if r.gaps > 0 {
		return fmt.Errorf("%s was told of %d gaps", r.id, r.gaps)
	}
	had := map[int]bool{}
	for _, number := range r.got {
		had[number] = true
	}
	for number, m := range r.l.sent {
		if (m.code == wire.Stored || m.code == wire.Delivered) && slices.Contains(r.addresses, m.to) && !had[number] {
			return fmt.Errorf("%s lacks %s", r.id, r.l.describe(number))
		}
	}
	return nil
}

func (r *recipient) checkOrder() error {
	last := map[flow]int{}
	for _, number := range r.got {
		m := r.l.sent[number]
		later := last[m.flow]
		if m.code == wire.Stored && !(r.syncs && m.to.IsGroup()) {
			later = max(later, last[flow{m.from, m.to, false}])
		}
		if later > number {
			return fmt.Errorf("%s got %s after %s", r.id, r.l.describe(number), r.l.describe(later))
		}
		last[m.flow] = number
	}
	return nil
}

// count returns how many messages had a result.
func (l *ledger) count(code wire.Code) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.sent {
		if m.code == code {
			n++
		}
	}
	return n
}
