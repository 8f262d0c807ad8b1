package store

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Finding what a device has missed takes a look at each conversation of its user. So a store does that
// once, and names the changes in a backlog. The device's node then reads them by number, page by page.
//
// A backlog has rising numbers, each as a varint of its distance from the one before.

// maxBacklog bounds the bytes of a backlog. A change takes one to three of them in most stores.
const maxBacklog = MaxReply / 2

// SetBacklog gives a reply the missed changes up to its At, and sorts them. The reply ends earlier if
// they are too many.
func SetBacklog(r *Reply, missed []At) {
	slices.Sort(missed)
	var last At
	for _, at := range missed {
		if at > r.At {
			return
		}
		if len(r.Backlog) >= maxBacklog {
			r.At, r.More = last, true
			return
		}
		r.Backlog = binary.AppendUvarint(r.Backlog, uint64(at-last))
		last = at
	}
}

// PickQuery asks for the Changes with some rising numbers, as User sees them. It leaves out those that
// are deleted. With More, the reply is full and ends at its last change. It checks no membership, so the
// numbers must come from that user's backlog.
type PickQuery struct {
	User    string `cbor:"1,keyasint"`
	Numbers []byte `cbor:"2,keyasint"` // in the form of a backlog
}

func (q PickQuery) askOf(a Answerer) (Reply, error) { return a.Pick(q) }

// Picked returns the numbers of a query.
func Picked(q PickQuery) []At {
	all := backlog{rest: q.Numbers}
	return all.take(len(q.Numbers), ^At(0))
}

// backlog is the part of a backlog that follows the number last.
type backlog struct {
	rest []byte
	last At
}

// take removes and returns the first numbers, as far as they are not above until.
func (b *backlog) take(most int, until At) (taken []At) {
	for len(taken) < most {
		distance, size := binary.Uvarint(b.rest)
		if size <= 0 || b.last+At(distance) > until {
			break
		}
		b.rest, b.last = b.rest[size:], b.last+At(distance)
		taken = append(taken, b.last)
	}
	return taken
}

// readShortBacklog replaces a backlog by its changes if they fit the reply. Most devices have missed
// little, and their nodes then need no second query.
func readShortBacklog(a Answerer, r *Reply) error {
	if len(r.Backlog) == 0 || len(r.Backlog) > MaxPage {
		return nil
	}
	all, err := a.Pick(PickQuery{Numbers: r.Backlog})
	if err == nil && !all.More {
		r.Changes, r.Backlog = all.Changes, nil
	}
	return err
}

// mostPicked bounds the numbers of a PickQuery.
const mostPicked = 4 * MaxPage

// Replay goes through all changes of the reply to a DeviceQuery: those that it has, and those of its
// backlog. It is for one goroutine.
type Replay struct {
	user    string
	until   At
	given   []Change // the rest of the reply's own
	backlog backlog
	most    int // numbers in the next query
}

// NewReplay begins with the first change of a user's reply.
func NewReplay(user string, r *Reply) *Replay {
	return &Replay{user: user, until: r.At, given: r.Changes, backlog: backlog{rest: r.Backlog}, most: mostPicked}
}

// Next returns the next changes in their order, and whether more may follow. It asks at most once.
func (p *Replay) Next(ask Asking) (changes []Change, more bool, _ error) {
	ahead := p.backlog
	numbers := ahead.take(p.most, p.until)
	if len(numbers) == 0 {
		return p.given, false, nil
	}
	wanted := Reply{At: p.until}
	SetBacklog(&wanted, numbers)
	page, err := ask(PickQuery{User: p.user, Numbers: wanted.Backlog})
	if err != nil {
		return nil, false, err
	}
	end := ahead.last
	switch {
	case page.More:
		end = page.At
	case page.At < end: // the store was set back
		return nil, false, ErrBehind
	}
	done := p.backlog.take(p.most, end)
	p.most = min(len(done)+len(done)/4+1, mostPicked) // a database looks at each number, also beyond the page

	changes = withoutDeletions(page.Changes)
	picked := len(changes)
	for ; len(p.given) > 0 && p.given[0].At <= end; p.given = p.given[1:] {
		changes = append(changes, p.given[0])
	}
	if len(changes) > picked { // of two copies, the page has the newer one
		slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(a.At, b.At) })
		changes = slices.CompactFunc(changes, func(a, b Change) bool { return a.At == b.At })
	}
	return changes, true, nil
}
