package datadir

import "time"

// Birth returns when the folder's files were first created here. A copy of the files has a later time than
// the original. It is zero if the system does not tell.
func (d *Dir) Birth() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == nil || created(d.lock) == 0 {
		return time.Time{}
	}
	return time.Unix(0, created(d.lock))
}

// Moved reports whether the folder's files were copied here after a process last opened them.
func (d *Dir) Moved() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.moved
}
