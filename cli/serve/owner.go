package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"imroute/cli/internal/owner"
	"imroute/cli/kit"
)

// restoreEvery bounds which files stay root's if the process is killed.
const restoreEvery = 5 * time.Second

// keepOwner returns the files of a node that root runs to their owners, until ctx ends and once
// after that. The process stays root's, because it may need root's ports and certificates.
func keepOwner(ctx context.Context, data, auditLog *owner.Owner, log *slog.Logger) {
	for running := data != nil || auditLog != nil; running; {
		running = kit.Pause(ctx, restoreEvery) == nil
		if err := errors.Join(data.RestoreData(), auditLog.Restore()); err != nil {
			log.Warn("the owner of the data folder may be unable to start this node", "err", err)
			return
		}
	}
}

func (o *startOptions) ownerHint() string {
	return fmt.Sprintf("All files of a node must belong to its user. If root has copied or written some, run \"chown -R %d:%d %s\"",
		os.Getuid(), os.Getgid(), kit.Absolute(o.Data))
}
