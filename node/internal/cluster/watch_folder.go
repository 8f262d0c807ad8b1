package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/walltime"
)

// ErrDisk ends a node whose disk is full, hung or failing, or whose routing log is damaged, unless it is the
// only voter. Open a new node in the same folder once the disk works: it catches up or fetches a new log.
var ErrDisk = errors.New("this node cannot use its disk")

const (
	folderEvery = time.Second     // between two probes of the data folder
	syncEvery   = 10              // probes; the page cache hides a dead device from the others
	hungAfter   = 3 * time.Second // a probe that takes longer counts as failed
)

// watchFolder ends the node when its data folder or its log was deleted, moved or replaced. The node
// would forget whatever it agrees to from then on, and a voter must not forget.
//
// In a quiet cluster nothing else writes to the disk, so these writes also show whether it works.
func (m *Member) watchFolder(ctx context.Context) {
	dir := m.self.cfg.Dir
	var synced error
	for count := 1; clock.Tick(ctx, folderEvery); count++ {
		m.disk.begin()
		if err := cmp.Or(dir.Check(), m.Store.CheckPresent()); err != nil {
			m.stop(err)
			return
		}
		err := dir.Tick()
		if err == nil && m.BeforeWrite != nil {
			err = m.BeforeWrite()
		}
		walltime.NoteRun(dir.Path(), m.Clock.Actual())
		if count%syncEvery == 0 || synced != nil {
			synced = datadir.SyncDir(dir.Path())
		}
		m.disk.end(cmp.Or(err, synced))
	}
}

// DiskFault returns why the disk of the data folder accepts no writes at the moment, or "".
func (m *Member) DiskFault() string { return m.disk.fault() }

// diskProbe has the outcome of the latest write to the data folder.
type diskProbe struct {
	mu      sync.Mutex
	running bool
	began   time.Duration // by clock.Now
	err     error
}

func (p *diskProbe) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running, p.began = true, clock.Now()
}

func (p *diskProbe) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running, p.err = false, err
}

func (p *diskProbe) fault() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch waited := clock.Now() - p.began; {
	case p.running && waited > hungAfter:
		return fmt.Sprintf("its disk has not answered for %v", waited.Round(time.Second))
	case p.err != nil:
		return fmt.Sprintf("its disk refuses writes (%v)", p.err)
	}
	return ""
}
