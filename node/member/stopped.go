package member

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
	"imroute/node/internal/history/homes"
	"imroute/raftfsm"
	"imroute/raftfsm/store"
)

// ReadStopped returns the table of a stopped node, and a backup of its conversations with its size, which
// may be 0. The node cannot start until the stream is closed.
//
// It recovers a scratch copy of the folder, so every entry of the logs counts. In the folder itself, that
// would apply entries that the cluster may still replace.
func ReadStopped(ctx context.Context, data string, log *slog.Logger) (*raftfsm.FSM, io.ReadCloser, int64, error) {
	dir, err := openStopped(data)
	if err != nil {
		return nil, nil, 0, err
	}
	s := &stopped{ReadCloser: io.NopCloser(strings.NewReader("")), dir: dir}
	if err := s.read(ctx, log); err != nil {
		return nil, nil, 0, errors.Join(err, s.Close())
	}
	return s.table, s, s.size, nil
}

// stopped is the content of a stopped node's folder. It reads as the backup of the conversations.
type stopped struct {
	io.ReadCloser
	size    int64
	table   *raftfsm.FSM
	dir     *datadir.Dir
	scratch string
}

func (s *stopped) Close() error {
	return errors.Join(s.ReadCloser.Close(), os.RemoveAll(s.scratch), s.dir.Close())
}

func (s *stopped) read(ctx context.Context, log *slog.Logger) error {
	if err := s.makeScratch(ctx); err != nil {
		return fmt.Errorf("cannot make a scratch copy of the logs: %w", err)
	}
	self := s.dir.ID()
	s.table = raftfsm.NewFSM(raftfsm.FSMConfig{Logger: log, Fatal: func(error) {}}) // the store returns its error
	routing := store.Config{Dir: filepath.Join(s.scratch, "raft"), RequireState: true, Local: self, FSM: s.table, Logger: log}
	voter := store.Member{ID: self, Voter: true}
	found, err := store.Recover(routing, []store.Member{voter}, nil)
	if err != nil {
		return err
	}
	switch {
	case s.table.ClusterID() == 0:
		return errors.New("this node has not received the state of its cluster: use the folder of another node")
	case len(s.table.Settings().History) == 0:
		return nil
	case !s.hasCopy():
		return errors.New("this node has no copy of the stored conversations: use the folder of a voter")
	case !slices.Contains(found.Members, voter):
		log.Warn("this node is not a voter, so its copy of the stored conversations may be old")
	}
	backup, size, err := homes.BackupScratch(ctx, filepath.Join(s.scratch, "history"), store.Config{Local: self, Logger: log})
	if err != nil {
		return fmt.Errorf("stored conversations: %w", err)
	}
	s.ReadCloser, s.size = backup, size
	return nil
}

// hasCopy does not rely on datadir.History, which is written some time after the first message.
func (s *stopped) hasCopy() bool {
	_, err := os.Stat(s.dir.HistoryDir())
	return !errors.Is(err, os.ErrNotExist)
}

// makeScratch prefers the node's own disk, where most files can be linked. That disk may be full, however.
func (s *stopped) makeScratch(ctx context.Context) (err error) {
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

func (s *stopped) fillScratch(ctx context.Context) error {
	err := cloneTree(ctx, s.dir.RaftDir(), filepath.Join(s.scratch, "raft"))
	if err != nil || !s.hasCopy() {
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
