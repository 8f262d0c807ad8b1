package raftfsm

import (
	"cmp"
	"slices"
)

// The top bits of a client's hash choose its stripe. FSM locks one stripe at a time.
const (
	stripeBits = 6
	stripes    = 1 << stripeBits
)

func stripeOf(h uint64) int { return int(h >> (64 - stripeBits)) }

// stripe holds the rows of one range of hashes. Almost all rows are in root, a directory over the
// hash of the user. A user whose devices fill more than half a page gets a directory over whole
// ids.
type stripe struct {
	root dir
	big  []bigUser // by hash
}

type bigUser struct {
	hash uint64
	dir  *dir
}

func newStripe(w *writer) stripe {
	s := stripe{root: newDir(w)}
	s.root.byUser = true
	return s
}

func (s *stripe) find(k key) (place, bool) {
	if pl, ok := s.root.find(k); ok {
		return pl, true
	}
	if at, ok := s.findBig(k.h); ok {
		return s.big[at].dir.find(k)
	}
	return place{}, false
}

func (s *stripe) findBig(h uint64) (int, bool) {
	return slices.BinarySearchFunc(s.big, h, func(b bigUser, h uint64) int { return cmp.Compare(b.hash, h) })
}

// insert adds a new row.
func (s *stripe) insert(w *writer, k key, v rowValue) {
	for {
		if at, ok := s.findBig(k.h); ok {
			s.big[at].dir.insert(w, k, v)
			return
		}
		i := s.root.index(k)
		p := s.root.refs[i]
		if !p.takes(k.rowSize()) {
			if h, ok := majority(w, p); ok {
				s.moveOut(w, i, h)
				continue
			}
		}
		s.root.insert(w, k, v)
		return
	}
}

// moveOut gives the user with this hash a directory. It moves the user's rows there from root's
// page at entry i.
func (s *stripe) moveOut(w *writer, i int, h uint64) {
	d, p := newDir(w), s.root.refs[i]
	keep := func(off int) bool { return makeKey(w.hash, p.client(off)).h != h }
	for _, off := range p.rows {
		if !keep(off) {
			d.insert(w, makeKey(w.hash, p.client(off)), p.value(off))
		}
	}
	s.root.rows -= d.rows
	s.root.set(w, i, p.rebuilt(w.gen, 0, keep))
	at, _ := s.findBig(h)
	s.big = slices.Insert(s.big, at, bigUser{h, &d})
}

// majority returns the hash that more than half of the page's rows have, if there is one.
func majority(w *writer, p page) (uint64, bool) {
	rows := map[uint64]int{}
	for _, off := range p.rows {
		h := makeKey(w.hash, p.client(off)).h
		if rows[h]++; 2*rows[h] > p.count() {
			return h, true
		}
	}
	return 0, false
}

// remove removes the row that find returned.
func (s *stripe) remove(w *writer, k key, pl place) {
	pl.remove(w, k)
	s.dropEmpty(pl.d)
}

// dropEmpty removes the directory of a user who has no rows. It returns whether d was one.
func (s *stripe) dropEmpty(d *dir) bool {
	if d.rows > 0 || d == &s.root {
		return false
	}
	s.big = slices.DeleteFunc(s.big, func(b bigUser) bool { return b.dir == d })
	return true
}

// rows includes void rows.
func (s *stripe) rows() (n int) {
	for d := range s.dirs {
		n += d.rows
	}
	return n
}

// each yields every page once, those of root first.
func (s *stripe) each(yield func(page) bool) {
	for d := range s.dirs {
		for p := range d.each {
			if !yield(p) {
				return
			}
		}
	}
}

func (s *stripe) dirs(yield func(*dir) bool) {
	if !yield(&s.root) {
		return
	}
	for _, b := range s.big {
		if !yield(b.dir) {
			return
		}
	}
}

// between calls f with every row of the users whose hashes lie between lo and hi. It may call f
// with rows of others, too. One page of root must have the whole range.
func (s *stripe) between(lo, hi uint64, f func(p page, off int)) {
	visit := func(p page) {
		for tag, off := range p.rows {
			if lo != hi || (tag^uint16(lo))&userBits == 0 {
				f(p, off)
			}
		}
	}
	p := s.root.refs[s.root.index(key{h: lo})]
	visit(p)
	if p.spilled() {
		for _, q := range s.root.extra {
			visit(q)
		}
	}
	at, _ := s.findBig(lo)
	for ; at < len(s.big) && s.big[at].hash <= hi; at++ {
		for q := range s.big[at].dir.each {
			visit(q)
		}
	}
}

// clone returns a copy for a View. Both share everything until the next change.
func (s *stripe) clone() stripe {
	c := stripe{root: s.root, big: make([]bigUser, len(s.big))}
	for i, b := range s.big {
		d := *b.dir
		c.big[i] = bigUser{b.hash, &d}
	}
	return c
}
