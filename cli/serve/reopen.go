package serve

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"imroute/cli/kit"
	"imroute/node/datadir"
)

// If a disk fails under the store, the node closes only its replica and keeps serving. But a node cannot serve without
// its routing log, so a disk fault there closes the whole node. The process keeps running, and this file opens the node
// again once the disk works.

const (
	// probeEvery separates two attempts to write to the disk.
	probeEvery = time.Second
	// probeBytes keeps a node closed on a disk that has only a few free blocks.
	probeBytes = 1 << 20
)

// reopen closes a node that has ended with cluster.ErrDisk, and returns its successor.
func (o *startOptions) reopen(ctx context.Context, n server, why error, log *slog.Logger) (server, error) {
	log.Error("this node closes until its disk works again", "err", why, "hint", "check the disk and its free space")
	closing, cancel := context.WithTimeout(o.Forced, CloseTimeout)
	defer cancel()
	hung := n.Close(closing) != nil // it may still have the folder's lock
	for last := ""; ; {
		if err := kit.Pause(ctx, probeEvery); err != nil {
			return nil, err
		}
		if member, err := IsMember(o.Data); !member && err == nil { // --bootstrap would found another cluster
			return nil, why
		}
		err := probeDisk(ctx, o.Data)
		if err == nil {
			n, err = o.open(ctx, log)
		}
		if !datadir.IsDiskFault(err) && !(hung && errors.Is(err, datadir.ErrInUse)) {
			return n, err
		}
		if err.Error() != last {
			last = err.Error()
			log.Warn("this node cannot open yet; trying again", "err", err)
		}
	}
}

// startOver closes a node that has ended with cluster.ErrStartOver, and returns the new member in its folder.
func (o *startOptions) startOver(ctx context.Context, n server, log *slog.Logger) (server, error) {
	closing, cancel := context.WithTimeout(o.Forced, CloseTimeout)
	defer cancel()
	if err := n.Close(closing); err != nil {
		log.Warn("the former member did not stop in order", "err", err)
	}
	o.refreshSecrets()
	return o.open(ctx, log)
}

// refreshSecrets follows files that were replaced since the start. One that cannot be read again keeps its value.
func (o *startOptions) refreshSecrets() {
	for file, value := range map[string]*string{o.secretFile: &o.Discover.Secret, o.joinTokenFile: &o.Token} {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
			continue
		}
		if now, err := kit.ReadSecret(file); err == nil {
			*value = now
		}
	}
}

// probeDisk writes and syncs a file in a folder. It does not wait for a hung disk once ctx has ended.
func probeDisk(ctx context.Context, dir string) error {
	result := make(chan error, 1)
	go func() { // ends with the write, or with the process
		path := filepath.Join(dir, "probe.tmp")
		err := datadir.WriteFileAtomic(path, make([]byte, probeBytes), 0o600)
		_, _ = os.Remove(path), os.Remove(path+".tmp") // one of them exists
		result <- err
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
