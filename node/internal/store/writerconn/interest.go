package writerconn

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Interest names a set of changes that a node can ask the writer for. It is a hash. Two sets that
// share one only cost traffic, because dispatch goes by names.
type Interest uint64

// InboxOf stands for the direct messages to a user. Every session needs them.
func InboxOf(user wire.ClientID) Interest { return Interest(user.Hash()) }

// ChangesOf stands for everything else that a user's readers get, except for what groups say.
func ChangesOf(user wire.ClientID) Interest { return ^InboxOf(user) }

// MessagesOf stands for the messages of a group.
func MessagesOf(group wire.Topic) Interest { return Interest(group.HashID()) }

// GroupsOf stands for the messages of all groups of a tenant. A node with a filter needs them.
func GroupsOf(tenant string) Interest { return ^MessagesOf(wire.Topic{Tenant: tenant}) }

func groupOf(c *store.Change) wire.Topic {
	return wire.Topic{Tenant: c.Tenant, Kind: wire.TopicGroup, Name: c.To.Name}
}

// audience says which nodes need a change: all, or those with one of the interests.
type audience struct {
	all       bool
	interests []Interest
}

// audienceOf must cover every session that the Receiver gives c to. It appends the interests to buf.
func audienceOf(c *store.Change, buf []Interest) audience {
	from := wire.ClientID{Tenant: c.Tenant, ID: c.From}
	to := wire.ClientID{Tenant: c.Tenant, ID: c.To.Name}
	inGroup := c.To.Kind == wire.ToGroup
	heard := store.TraitsOf(c.Kind).Audience
	if store.Ends(c.Kind) { // a new message for those who know no revisions
		heard = store.Recipients
	}
	if store.TraitsOf(c.Kind).Removes == store.FormerText { // it must reach the queues that a recall does
		heard = store.Holders
	}
	if c.Kind == store.Erase && inGroup { // the members' views show the user's name
		heard = store.Holders
	}
	switch heard {
	case store.Unheard: // deleted since
		return audience{}
	case store.Recipients:
		if inGroup {
			return audience{interests: append(buf, MessagesOf(groupOf(c)), GroupsOf(c.Tenant))}
		}
		if c.Kind == store.Queued {
			return audience{interests: append(buf, InboxOf(to))}
		}
		return audience{interests: append(buf, ChangesOf(from), InboxOf(to))}
	case store.Holders:
		if inGroup { // former members need these too, and they are rare
			return audience{all: true}
		}
	case store.Readers:
		if inGroup {
			return audience{interests: append(buf, MessagesOf(groupOf(c)))}
		}
	case store.OwnDevices:
		return audience{interests: append(buf, ChangesOf(from))}
	case store.Parties:
	}
	buf = append(buf, ChangesOf(from))
	if !inGroup {
		buf = append(buf, ChangesOf(to))
	}
	if !inGroup && store.TraitsOf(c.Kind).Removes != store.NoMessage { // any session's queue may have the texts
		buf = append(buf, InboxOf(from), InboxOf(to))
	}
	return audience{interests: buf}
}

// never is after every change.
const never = store.At(math.MaxUint64)

// want is the body of frameWant. The node needs the changes of an interest that come after since,
// and that were not yet stored at the time when.
type want struct {
	interest Interest
	since    store.At
	when     time.Duration // by the writer's clock; 0: only since counts
}

// progress is the body of frameProgress. The node has received all that it needs up to at, and
// the next frames continue from there. That may be before changes that it has received already.
type progress struct {
	at        store.At
	confirmed uint64        // further wants that the following frames take into account
	now       time.Duration // by the writer's clock
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// readNumbers reads a frame that consists of count numbers, three at most.
func readNumbers(body []byte, count int) (numbers [3]uint64, err error) {
	if len(body) != 8*count {
		return numbers, fmt.Errorf("a frame of %d bytes, want %d", len(body), 8*count)
	}
	for i := range count {
		numbers[i] = binary.BigEndian.Uint64(body[8*i:])
	}
	return numbers, nil
}

func readWant(body []byte) (want, error) {
	n, err := readNumbers(body, 3)
	return want{Interest(n[0]), store.At(n[1]), time.Duration(n[2])}, err
}

func readProgress(body []byte) (progress, error) {
	n, err := readNumbers(body, 3)
	return progress{store.At(n[0]), n[1], time.Duration(n[2])}, err
}
