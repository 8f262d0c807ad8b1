package ops

import (
	"fmt"
	"io"
	"sync"
	"time"

	"imroute/cli/kit"
)

// progress counts what is read from it or written to it. A terminal gets one line that changes. Any other
// error stream gets a line for each tenth, if there is much.
type progress struct {
	io.ReaderAt
	a     *kit.App
	doing string
	total int64 // negative: unknown

	mu    sync.Mutex
	done  int64
	shown time.Time // zero: the terminal has no line
	ended bool
}

// muchData is from how many bytes on progress is reported without a terminal.
const muchData = 100 << 20

func (p *progress) ReadAt(b []byte, at int64) (int, error) {
	n, err := p.ReaderAt.ReadAt(b, at)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reachLocked(at + int64(n)) // an upload may begin again
	return n, err
}

func (p *progress) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reachLocked(p.done + int64(len(b)))
	return len(b), nil
}

func (p *progress) reachLocked(done int64) {
	before := p.done
	p.done = done
	switch {
	case p.ended:
	case p.a.IO.ErrTTY:
		if done == p.total || time.Since(p.shown) > 200*time.Millisecond {
			p.drawLocked()
		}
	case p.total >= muchData && done*10/p.total > before*10/p.total:
		p.a.Note("%d %% of %s", done*10/p.total*10, bytesText(uint64(p.total)))
	}
}

func (p *progress) drawLocked() {
	amount := bytesText(uint64(p.done))
	if p.total > 0 {
		amount = fmt.Sprintf("%d %% of %s", p.done*100/p.total, bytesText(uint64(p.total)))
	}
	_, _ = fmt.Fprintf(p.a.IO.Err, "\r%s: %-20s", p.doing, amount)
	p.shown = time.Now()
}

// end completes the terminal's line.
func (p *progress) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended = true; !p.shown.IsZero() {
		p.drawLocked()
		_, _ = fmt.Fprintln(p.a.IO.Err)
	}
}
