package store

import (
	"cmp"
	"slices"
	"sort"
	"sync"
	"time"
)

// Orders remembers how the long lists of conversations were ordered when they were last read in full. A
// conversation moves up only through a change. So a page needs only those that stood at its place then,
// and those that have changed since. K is a store's key of users and conversations.
//
// The zero value is ready, and any goroutine may call.
type Orders[K comparable] struct {
	mu    sync.Mutex
	users map[K]*order[K]
	ranks int // of all users
}

// Rank is a conversation with its Head.At.
type Rank[K comparable] struct {
	Conversation K
	At           At
}

type order[K comparable] struct {
	at    At
	made  time.Time
	ranks []Rank[K] // falling
	// credit is how many more changes the pages may look through before it is cheaper to read the list again.
	credit At
}

const (
	// LongList is the number of conversations from which an order is remembered.
	LongList = 200

	mostRanks      = 1 << 18 // of all users; each takes 24 bytes, and in a database its name
	changesPerRank = 8       // looking through this many changes costs about as much as finding a rank
	spareRanks     = 10      // in a shortlist, for conversations that have left the page
	// orderLifetime is short because retention deletes changes, and an order relies on those after it.
	orderLifetime = time.Minute
)

// Put remembers the ranks of all conversations of a user, as they were after a change. It keeps the slice.
func (o *Orders[K]) Put(user K, at At, ranks []Rank[K]) {
	if len(ranks) < LongList || len(ranks) > mostRanks {
		return
	}
	slices.SortFunc(ranks, func(a, b Rank[K]) int { return cmp.Compare(b.At, a.At) })
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	for other, known := range o.users {
		if other == user || now.Sub(known.made) > orderLifetime || o.ranks+len(ranks) > mostRanks {
			o.ranks -= len(known.ranks)
			delete(o.users, other)
		}
	}
	if o.users == nil {
		o.users = map[K]*order[K]{}
	}
	o.users[user] = &order[K]{at: at, made: now, ranks: ranks, credit: At(changesPerRank * len(ranks))}
	o.ranks += len(ranks)
}

// Shortlist says where to look for a page: in Conversations, and in those with a change after Since. The
// store need not look at changes beyond UpTo.
type Shortlist[K comparable] struct {
	Conversations []K
	Since, UpTo   At

	next At // the highest rank below those of Conversations; 0: there is none
}

// Shortlist returns nil if the store must read the whole list. last is its last change.
func (o *Orders[K]) Shortlist(user K, q *ListQuery, last At) *Shortlist[K] {
	o.mu.Lock()
	defer o.mu.Unlock()
	known := o.users[user]
	if known == nil || last < known.at || last-known.at > known.credit || time.Since(known.made) > orderLifetime {
		return nil
	}
	s := &Shortlist[K]{Since: known.at, UpTo: known.at + known.credit}
	known.credit -= last - known.at
	first := sort.Search(len(known.ranks), func(i int) bool { return q.Until == 0 || known.ranks[i].At < q.Until })
	s.fill(q, known.ranks[first:])
	return s
}

// RanksFor returns how many ranks the shortlist for a page needs.
func RanksFor(q *ListQuery) int { return q.Most + spareRanks + 2 }

// ShortlistOf makes a shortlist from the index of a list, as it was after a change: the falling ranks of
// direct conversations from the page on, and all groups. It returns nil if the groups are worth an order.
func ShortlistOf[K comparable](q *ListQuery, at At, direct []Rank[K], groups []K) *Shortlist[K] {
	if len(groups) >= LongList {
		return nil
	}
	s := &Shortlist[K]{Since: at, UpTo: at + tailChanges}
	s.fill(q, direct)
	s.Conversations = append(s.Conversations, groups...)
	return s
}

func (s *Shortlist[K]) fill(q *ListQuery, ranks []Rank[K]) {
	for _, rank := range ranks {
		if len(s.Conversations) == RanksFor(q)-1 {
			s.next = rank.At
			break
		}
		s.Conversations = append(s.Conversations, rank.Conversation)
	}
}

// Covers reports whether a page that was made from the shortlist is also that of the whole list.
func (s *Shortlist[K]) Covers(page *Reply) bool {
	if page.At < s.Since || page.At > s.UpTo {
		return false
	}
	return s.next == 0 || page.More && len(page.Heads) > 0 && page.Heads[len(page.Heads)-1].At > s.next
}
