package writerconn

import (
	"bufio"
	"fmt"
	"sync"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/node/internal/store"
)

// wants has the interests of this node's sessions, and tells the writer of them. Nobody waits for
// the writer: until it has confirmed a want, later changes wait instead. See arrivals.
//
// Its methods do not block, and take no other lock than mu.
type wants struct {
	news chan struct{} // of the connection; gets a token when something must be sent

	mu         sync.Mutex
	needed     map[Interest]need
	connection uint64 // rises with each restart

	// The following fields belong to the present connection.
	selective bool          // the writer is told of the interests; before, it sends everything
	unsent    []byte        // frames
	open      []store.At    // the since of each want that is not confirmed, the oldest first
	limit     store.At      // the lowest of open; later changes must wait
	seen      store.At      // the highest position that the writer has sent
	stamp     time.Duration // the writer's clock showed at least this at the time stamped; 0: unknown
	stamped   time.Duration
}

// need is an interest that this node has.
type need struct {
	count int
	since store.At // the writer leaves out none of its changes after this one; never: not known
}

// Want makes the writer send this node the changes of an interest that are stored from now on. It
// does not block.
func (l *Client) Want(i Interest) { l.wants.add(i) }

// Unwant undoes one Want.
func (l *Client) Unwant(i Interest) { l.wants.remove(i) }

// AskForPosition makes the writer send its position now, and not within aliveEvery. It does not block.
func (l *Client) AskForPosition() {
	w := &l.wants
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.selective { // otherwise the node gets every change
		w.queueLocked(frameOnly) // the writer answers a repeat like the first one
		work.Wake(w.news)
	}
}

// add asks for the changes of an interest that are stored from now on, until remove is called.
func (w *wants) add(i Interest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.countLocked(i).count == 1 && w.selective {
		w.wantLocked(want{i, w.seen, w.writerClockLocked(clock.Now())})
	}
}

// addAfter is add for all changes after since. This node must not have dispatched a later one.
func (w *wants) addAfter(i Interest, since store.At) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.countLocked(i)
	if w.selective && since < n.since {
		w.needed[i] = need{n.count, since}
		w.wantLocked(want{i, since, 0})
	}
}

func (w *wants) countLocked(i Interest) need {
	n, known := w.needed[i]
	if !known {
		n.since = never
	}
	if w.needed == nil {
		w.needed = map[Interest]need{}
	}
	n.count++
	w.needed[i] = n
	return n
}

// remove undoes one add. The writer learns of it with the next frames; there is no hurry.
func (w *wants) remove(i Interest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := w.needed[i]; n.count > 1 {
		w.needed[i] = need{n.count - 1, n.since}
		return
	}
	delete(w.needed, i)
	if w.selective {
		w.queueLocked(frameUnwant, uint64(i))
	}
}

func (w *wants) wantLocked(one want) {
	w.open, w.limit = append(w.open, one.since), min(w.limit, one.since)
	w.queueLocked(frameWant, uint64(one.interest), uint64(one.since), uint64(one.when))
	work.Wake(w.news)
}

func (w *wants) queueLocked(kind byte, numbers ...uint64) {
	w.unsent = appendNumbers(append(w.unsent, 0, 0, 0, byte(1+8*len(numbers)), kind), numbers...)
}

// restart forgets a connection. The next one sends every change after at.
func (w *wants) restart(at store.At) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.selective, w.unsent, w.open = false, nil, nil
	w.limit, w.seen, w.stamp = never, at, 0
	w.connection++
}

// selectOnly names all interests to the writer, which then sends no other changes. It may be
// repeated.
func (w *wants) selectOnly() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.selective {
		w.selective = true
		for i, n := range w.needed {
			w.needed[i] = need{n.count, 0} // the writer has left out nothing so far
			w.wantLocked(want{i, never, 0})
		}
		w.queueLocked(frameOnly)
	}
	if len(w.unsent) > 0 {
		work.Wake(w.news)
	}
}

// flush writes the frames that wait.
func (w *wants) flush(out *bufio.Writer) error {
	w.mu.Lock()
	frames := w.unsent
	w.unsent = nil
	w.mu.Unlock()
	_, err := out.Write(frames)
	return err
}

// received records a position from the writer. It returns the last change that may be dispatched.
func (w *wants) received(at store.At) (limit store.At) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = max(w.seen, at)
	return w.limit
}

// confirm takes the confirmations and the time from a progress frame.
func (w *wants) confirm(p progress) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.confirmed > uint64(len(w.open)) {
		return fmt.Errorf("the writer confirms %d wants of %d", p.confirmed, len(w.open))
	}
	now := clock.Now()
	w.stamp, w.stamped = max(p.now, w.writerClockLocked(now)), now
	if p.confirmed == 0 {
		return nil
	}
	w.open, w.limit = w.open[p.confirmed:], never
	for _, since := range w.open {
		w.limit = min(w.limit, since)
	}
	if len(w.open) == 0 {
		w.open = nil // it was large after selectOnly
	}
	return nil
}

// clockDrift says that the writer's clock may be slower than this node's by one part in so many.
// NTP slews each of them by half of that at most.
const clockDrift = 1000

// writerClockLocked returns a time that the writer's clock has reached by now, or 0.
func (w *wants) writerClockLocked(now time.Duration) time.Duration {
	if w.stamp == 0 {
		return 0
	}
	passed := now - w.stamped
	return w.stamp + passed - passed/clockDrift
}
