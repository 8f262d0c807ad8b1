package embedded

import (
	"context"
	"errors"
	"fmt"
	"os"

	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// checkFiles reads all files of a running member, and reports damage. See store.Store.Check for pace.
func (g *Group) checkFiles(ctx context.Context, pace func(bytes int) error) error {
	err := g.machine.checkFiles(pace)
	if err == nil {
		err = g.Check(ctx, pace)
	}
	return g.machine.found(err)
}

func (m *machine) checkFiles(pace func(int) error) error {
	state, names, err := m.liveFiles()
	if err != nil {
		return asDamage(err)
	}
	for _, name := range names {
		size, err := m.verifyLive(state, name)
		if err != nil && !errors.Is(err, os.ErrNotExist) { // a compaction has replaced it
			return asDamage(err)
		}
		if err := pace(int(size)); err != nil {
			return err
		}
	}
	return nil
}

// liveFiles returns the complete files of the state. A checkpoint lists them, and fails if one is
// missing or the manifest is damaged. It is deleted at once, because it would hold their space.
func (m *machine) liveFiles() (*State, []string, error) {
	if err := m.enter(); err != nil {
		return nil, nil, err
	}
	defer m.mu.RUnlock()
	if _, err := m.FS.Stat(m.Dir); err != nil { // a checkpoint would create deleted folders again
		return nil, nil, err
	}
	fingerprint, unreadable := folderFingerprint(m.FS, m.Dir) // the checkpoint decides whether that is damage
	if last := m.listed.Load(); last != nil && last.fingerprint == fingerprint {
		return m.state, last.names, nil
	}
	dir := m.newCopyDir()
	defer func() { _ = m.FS.RemoveAll(dir) }() // tidy repeats it
	if err := m.state.db.Checkpoint(dir); err != nil {
		return nil, nil, err
	}
	names, err := m.listCopy(dir)
	if err == nil && unreadable == nil {
		m.listed.Store(&listing{fingerprint: fingerprint, names: names})
	}
	return m.state, names, err
}

// verifyLive checks a file of a state, unless another state has taken its place.
func (m *machine) verifyLive(state *State, name string) (size int64, err error) {
	if err := m.enter(); err != nil {
		return 0, err
	}
	defer m.mu.RUnlock()
	if m.state != state {
		return 0, nil
	}
	return m.verifyFile(m.Dir, name)
}

// checkPresent returns an error if the state's folder or a file of the log was deleted.
func (g *Group) checkPresent() error {
	m := g.machine
	m.mu.RLock()
	_, err := m.FS.Stat(m.Dir)
	m.mu.RUnlock()
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: a folder was deleted while the node ran: %w; %s", store.ErrDamaged, err, raftgroup.Advice)
	}
	return g.CheckPresent()
}
