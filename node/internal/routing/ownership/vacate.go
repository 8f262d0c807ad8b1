package ownership

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
)

// Vacancies are the ids that this node gave up to a login elsewhere. Their rows stay in the table
// until the new registration replaces them. So a client that moves always has a route: this node
// refuses a message that still arrives here, and the sender waits for the new row. A row that no
// login replaces is removed after a while.
type Vacancies map[wire.ClientID]Vacancy

// Vacancy is one id that was given up.
type Vacancy struct {
	Epoch wire.Epoch    // the highest epoch that was given up
	Due   time.Duration // when its row may be removed
}

// Add notes that every epoch of the id up to this one was given up.
func (v Vacancies) Add(id wire.ClientID, epoch wire.Epoch, due time.Duration) {
	v[id] = Vacancy{max(epoch, v[id].Epoch), due}
}

// Covers tells whether the row of that epoch is left to the login elsewhere.
func (v Vacancies) Covers(id wire.ClientID, epoch wire.Epoch) bool {
	at, ok := v[id]
	return ok && epoch <= at.Epoch
}

// Due returns the epochs of all vacancies whose time is over.
func (v Vacancies) Due(at time.Duration) map[wire.ClientID]wire.Epoch {
	due := map[wire.ClientID]wire.Epoch{}
	for id, x := range v {
		if at >= x.Due {
			due[id] = x.Epoch
		}
	}
	return due
}

// Forget ends a vacancy, unless a higher epoch was given up in the meantime.
func (v Vacancies) Forget(id wire.ClientID, epoch wire.Epoch) {
	if v[id].Epoch <= epoch {
		delete(v, id)
	}
}

// EndVacancy decides about a vacancy whose time is over. closing: a holder of the id may not be
// fenced yet. row is the epoch of the id's row in this node's table. found: there is such a row.
func EndVacancy(epoch wire.Epoch, closing bool, row wire.Epoch, found bool) (forget, unregister bool) {
	if closing {
		return false, false // the next check decides
	}
	// A higher row has replaced the old one. A missing row proves nothing: this table may be
	// behind.
	return true, !found || row <= epoch
}

// vacateTick is the time between two checks of the vacancies.
const vacateTick = 250 * time.Millisecond

// vacate removes the rows that no login elsewhere has replaced, until the incarnation ends.
func (l *Incarnation) vacate() {
	for {
		select {
		case <-l.vacated:
		case <-l.ctx.Done():
			return
		}
		for all := 1; all > 0; {
			if !clock.Sleep(l.ctx, vacateTick) {
				return
			}
			var due map[wire.ClientID]wire.Epoch
			l.proposer.locked(func() {
				due, all = l.vacancies.Due(clock.Now()), len(l.vacancies)
			})
			for id, epoch := range due {
				l.proposer.together(func() *operation { return l.endVacancy(id, epoch) })
			}
		}
	}
}

func (l *Incarnation) endVacancy(id wire.ClientID, epoch wire.Epoch) *operation {
	row, found := l.o.cfg.Table.Lookup(id)
	forget, unregister := EndVacancy(epoch, len(l.entries.closing(id)) > 0, row.Epoch, found)
	if forget {
		l.vacancies.Forget(id, epoch)
	}
	if !unregister {
		return nil
	}
	return l.unregistration(id, epoch)
}
