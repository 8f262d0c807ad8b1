package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"imroute/node/datadir"
	"imroute/node/internal/store/drivers"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// ReadStopped reads the data folder of a stopped node, which cannot start until the result is closed.
//
// It recovers a scratch copy of the folder, so every entry of the logs counts. In the folder itself, that
// would apply entries that the cluster may still replace.
func ReadStopped(ctx context.Context, data string, log *slog.Logger) (*Stopped, error) {
	dir, err := openStopped(data)
	if err != nil {
		return nil, err
	}
	s := &Stopped{ReadCloser: io.NopCloser(strings.NewReader("")), dir: dir}
	if err := s.read(ctx, log); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Stopped is the content of a stopped node's folder. It reads as the backup of the conversations.
type Stopped struct {
	io.ReadCloser
	Size  int64 // of that backup; may be 0
	Table *raftfsm.FSM

	dir     *datadir.Dir
	scratch string
}

// Inherited is like Member.Inherited.
func (s *Stopped) Inherited() (raftfsm.Inherited, error) {
	if s.Table.FeatureLevel() >= raftfsm.TrustFeatureLevel {
		return s.Table.Settings().Inherited, nil
	}
	secrets, err := loadSecrets(s.dir)
	if err != nil {
		return raftfsm.Inherited{}, err
	}
	return secrets.inherited()
}

// Close deletes the scratch copy, and unlocks the folder.
func (s *Stopped) Close() error {
	return errors.Join(s.ReadCloser.Close(), os.RemoveAll(s.scratch), s.dir.Close())
}

func (s *Stopped) read(ctx context.Context, log *slog.Logger) error {
	if err := s.makeScratch(ctx); err != nil {
		return fmt.Errorf("cannot make a scratch copy of the logs: %w", err)
	}
	self := s.dir.ID()
	s.Table = raftfsm.NewFSM(raftfsm.FSMConfig{Logger: log, Fatal: func(error) {}}) // the store returns its error
	routing := raftgroup.Config{Dir: filepath.Join(s.scratch, "raft"), RequireState: true, Local: self, FSM: s.Table, Logger: log}
	voter := raftgroup.Member{ID: self, Voter: true}
	found, err := raftgroup.Recover(routing, []raftgroup.Member{voter}, nil)
	if err != nil {
		return err
	}
	switch {
	case s.Table.ClusterID() == 0:
		return errors.New("this node has not received the state of its cluster: use the folder of another node")
	case len(s.Table.Settings().History) == 0:
		return nil
	case !hasCopy(s.dir):
		return errors.New("this node has no replica of the stored conversations: use the folder of a voter")
	case !slices.Contains(found.Members, voter):
		log.Warn("this node is not a voter, so its replica of the stored conversations may be old")
	}
	backup, size, err := drivers.BackupScratch(ctx, filepath.Join(s.scratch, "history"), raftgroup.Config{Local: self, Logger: log})
	if err != nil {
		return fmt.Errorf("stored conversations: %w", err)
	}
	s.ReadCloser, s.Size = backup, size
	return nil
}

// hasCopy does not rely on datadir.History, which is written some time after the first message.
func hasCopy(dir *datadir.Dir) bool {
	_, err := os.Stat(dir.HistoryDir())
	return !errors.Is(err, os.ErrNotExist)
}

// makeScratch prefers the node's own disk, where most files can be linked. That disk may be full, however.
func (s *Stopped) makeScratch(ctx context.Context) (err error) {
	s.scratch = filepath.Join(s.dir.Path(), "backup.tmp")
	if err := os.RemoveAll(s.scratch); err != nil { // left by a process that was killed
		return err
	}
	if s.fillScratch(ctx) == nil {
		return nil
	}
	if err := os.RemoveAll(s.scratch); err != nil {
		return err
	}
	if s.scratch, err = os.MkdirTemp("", "imroute-backup-"); err != nil {
		return err
	}
	return s.fillScratch(ctx)
}

func (s *Stopped) fillScratch(ctx context.Context) error {
	err := cloneTree(ctx, s.dir.RaftDir(), filepath.Join(s.scratch, "raft"))
	if err != nil || !hasCopy(s.dir) {
		return err
	}
	return cloneTree(ctx, s.dir.HistoryDir(), filepath.Join(s.scratch, "history"))
}

func cloneTree(ctx context.Context, from, to string) error {
	info, err := os.Stat(from)
	if err = errors.Join(err, context.Cause(ctx)); err != nil {
		return err
	}
	if !info.IsDir() {
		return cloneFile(from, to)
	}
	entries, err := os.ReadDir(from)
	if err = errors.Join(err, os.MkdirAll(to, 0o700)); err != nil {
		return err
	}
	for _, e := range entries {
		if err := cloneTree(ctx, filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

// cloneFile links the store's tables, which never change, and copies any other file.
func cloneFile(from, to string) error {
	if ext := filepath.Ext(from); (ext == ".sst" || ext == ".blob") && os.Link(from, to) == nil {
		return nil
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
