package raftfsm

// reclaimPages is how many pages one Apply searches for void rows. That takes about ten
// microseconds.
const reclaimPages = 8

// sweep is the position of reclaim. Changes of the directories may shift it: reclaim starts again
// at the end as long as there are void rows.
type sweep struct {
	stripe int
	part   int // 0 root, then one for each directory of big, then topics
	entry  int
}

// reclaim frees the memory of some void rows. Only Stats can tell the difference.
func (t *Table) reclaim(l locks) {
	for range reclaimPages {
		if t.owners.void+t.owners.voidTopics == 0 {
			return
		}
		n := t.sweep.stripe
		l.lock(n)
		t.sweepPage(n)
		l.unlock(n)
	}
}

func (t *Table) sweepPage(n int) {
	s, at := &t.stripes[n], &t.sweep
	d, without := &s.root, t.withoutVoid
	switch {
	case at.part > len(s.big)+1:
		*at = sweep{stripe: (n + 1) % stripes}
		return
	case at.part == len(s.big)+1:
		d, without = &t.topics.stripes[n], t.withoutVoidHolders
	case at.part > 0:
		d = s.big[at.part-1].dir
	}
	if d.sweep(&t.w, &at.entry, without) {
		return
	}
	at.entry = 0
	if at.part == 0 || at.part > len(s.big) || !s.dropEmpty(d) {
		at.part++
	}
}

func (t *Table) withoutVoid(d *dir, p page) (page, bool) {
	void := 0
	for _, off := range p.rows {
		if ord := p.owner(off); !t.owners.list[ord].live {
			t.owners.drop(ord)
			t.routeIndexes.note(t.sweep.stripe, p.client(off), false)
			void++
		}
	}
	if void == 0 {
		return p, false
	}
	t.rows -= void
	d.rows -= void
	// The loop above may have freed ordinals. None is reused before the next NodeUp, so void rows
	// are still void.
	return p.rebuilt(t.w.gen, 0, func(off int) bool { return t.owners.list[p.owner(off)].live }), true
}
