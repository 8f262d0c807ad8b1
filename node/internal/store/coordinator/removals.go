package coordinator

import (
	"errors"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store"
)

// removes reports whether a change takes texts away.
func removes(c *store.Change) bool {
	return store.TraitsOf(c.Kind).Removes != store.NoMessage
}

// withdraw takes the texts that a change removes out of the queues of all sessions here.
func (k *Coordinator) withdraw(c *store.Change) {
	group := c.To.Kind == wire.ToGroup
	if group && c.Kind == store.Erase { // each of the user's messages has a recall
		return
	}
	k.cfg.Removals.Add(noticeOf(c))
}

func noticeOf(c *store.Change) purge.Notice {
	removes := store.TraitsOf(c.Kind).Removes
	n := purge.Notice{
		Tenant: c.Tenant, User: store.UserOf(c.From), With: c.To.Name, Group: c.To.Kind == wire.ToGroup,
		Seq: uint64(c.Seq), Earlier: removes == store.EarlierMessages,
	}
	if removes == store.FormerText {
		n.Edit = new(slices.Clone(c.Payload))
	}
	return n
}

// removal is a recall, deletion or edit as one user sees it.
type removal struct {
	with store.Address
	seq  store.Seq
	all  bool // earlier messages are gone, too

	edit store.At // 0: it is no edit
	text []byte   // of the edit
}

// apply takes the text out of c if the removal covers it, and then returns true.
func (r removal) apply(c *store.Change, user string) bool {
	// A forwarded message may come from a conversation of other users.
	own := c.To.Kind == wire.ToGroup || c.To.Name == user || store.UserOf(c.From) == user
	covered := own && c.Seen(user) == r.with && (c.Seq == r.seq || r.all && c.Seq < r.seq)
	switch {
	case !covered || c.Gone || c.Kind != store.Send && !revises(c):
		return false
	case r.edit == 0:
		store.Withdraw(c)
	case c.At < r.edit && (c.State == nil || c.State.Revised < r.edit):
		store.ReplaceText(c, r.text)
	}
	return true
}

// removals are the removals since a question began. A slow client gets the reply much later, and
// must not get these texts then. Reader.mu guards the fields.
type removals struct {
	list     []removal
	bytes    int // of its texts
	overflow bool
}

const (
	maxRemovals     = 1024
	maxRemovalBytes = 4 << 20
)

// watchRemovals collects removals until stop is called.
func (r *Reader) watchRemovals() (since *removals, stop func()) {
	since = &removals{}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watches = append(r.watches, since)
	return since, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.watches = slices.DeleteFunc(r.watches, func(w *removals) bool { return w == since })
	}
}

// recordRemovalLocked applies a removal to all that waits for the client.
func (r *Reader) recordRemovalLocked(c *store.Change) {
	user := r.s.Client().User()
	gone := removal{with: c.Seen(user), seq: c.Seq, all: store.TraitsOf(c.Kind).Removes == store.EarlierMessages}
	if store.TraitsOf(c.Kind).Removes == store.FormerText && len(r.later)+len(r.watches) > 0 {
		gone.edit, gone.text = c.At, slices.Clone(c.Payload)
	}
	if store.TraitsOf(c.Kind).Removes != store.FormerText {
		r.work.removedLocked(gone.with, gone.seq, gone.all)
	}
	for _, l := range r.later {
		if gone.apply(&l.Change, user) {
			l.shared, l.whole = nil, nil
		}
	}
	for _, w := range r.watches {
		if w.bytes += len(gone.text); len(w.list) == maxRemovals || w.bytes > maxRemovalBytes {
			w.overflow = true
		} else {
			w.list = append(w.list, gone)
		}
	}
}

var errOutdated = errors.New("messages may have been recalled while the reply waited for the client")

// queueStored queues a change of a reply, without a text that was removed since. With fetch, it is
// an entry of that fetch. It waits for space. After errOutdated, the store must be asked again.
func (r *Reader) queueStored(c *store.Change, since *removals, fetch uint64) error {
	if forOtherDevice(r.s, c) { // a page keeps its length
		c.Gone, c.Payload, c.Data, c.Refs = true, nil, "", nil
	}
	for {
		code, err := r.tryStored(c, since, fetch)
		switch {
		case err != nil || code == wire.None:
			return err
		case code != wire.Overloaded:
			return errEnded
		}
		select {
		case <-r.s.Drained():
		case <-r.s.Fenced():
			return errEnded
		}
		if r.k.writerConn.Writer() == 0 { // no removal reaches this node
			return errOutdated
		}
	}
}

func (r *Reader) tryStored(c *store.Change, since *removals, fetch uint64) (wire.Code, error) {
	user := r.s.Client().User()
	r.mu.Lock()
	defer r.mu.Unlock()
	if fetch == 0 && r.work.isHaltedLocked() {
		return wire.None, errHalted
	}
	if since.overflow {
		return wire.None, errOutdated
	}
	for _, gone := range since.list {
		gone.apply(c, user)
	}
	if store.IsStreaming(c) && !r.follows.Load() {
		r.recordCountedLocked(c)
	}
	if fetch == 0 && !r.getsLocked(c) {
		return wire.None, nil
	}
	if r.takesAsMessage(c) {
		c = store.WholeMessage(c)
	}
	f := store.FrameOf(c, user)
	if fetch != 0 {
		f.Type, f.Re = wire.TypeEntry, fetch
	} else if c.Kind == store.Send || c.Kind == store.Queued {
		f.Replayed = 1
	} else if removes(c) && len(r.watches) > 1 { // a fetch may have an older reply
		r.recordRemovalLocked(c)
	}
	code := r.s.Queue(f)
	if code == wire.None && fetch == 0 {
		r.work.sentLocked(c)
	}
	return code, nil
}
