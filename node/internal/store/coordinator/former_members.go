package coordinator

import (
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// formerMembers has the readers whose users have left a group. They get none of its messages, but their
// devices still have the earlier ones, and must learn when one of them goes. The zero value is
// ready. Take mu after Reader.mu.
type formerMembers struct {
	mu     sync.Mutex
	groups map[wire.Topic]map[*Reader]store.Seq // the last message that was for the reader
}

// add records that the messages up to until were for r. It returns true if that is new.
func (f *formerMembers) add(r *Reader, group string, until store.Seq) bool {
	t := r.group(group)
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.closed || f.groups[t][r] >= until {
		return false
	}
	if f.groups == nil {
		f.groups = map[wire.Topic]map[*Reader]store.Seq{}
	}
	if f.groups[t] == nil {
		f.groups[t] = map[*Reader]store.Seq{}
	}
	if r.former == nil {
		r.former = map[wire.Topic]struct{}{}
	}
	f.groups[t][r], r.former[t] = until, struct{}{}
	return true
}

// concerned returns the readers that may have a message which c removes from a group.
func (f *formerMembers) concerned(t wire.Topic, c *store.Change) (readers []*Reader) {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := store.TraitsOf(c.Kind).Removes == store.EarlierMessages
	for r, until := range f.groups[t] {
		if all || c.Seq <= until {
			readers = append(readers, r)
		}
		if all && c.Seq >= until { // nothing is left to lose
			f.removeLocked(r, t)
		}
	}
	return readers
}

// close forgets a reader whose session has ended.
func (f *formerMembers) close(r *Reader) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r.closed = true
	for t := range r.former {
		f.removeLocked(r, t)
	}
}

func (f *formerMembers) removeLocked(r *Reader, t wire.Topic) {
	delete(r.former, t)
	delete(f.groups[t], r)
	if len(f.groups[t]) == 0 {
		delete(f.groups, t)
	}
}

// followFormer makes the session learn of removals up to a message of a group that its user has
// left. It returns true if that is new.
func (r *Reader) followFormer(group string, until store.Seq) bool {
	return r.mayRead(group) && r.k.formerMembers.add(r, group, until)
}
