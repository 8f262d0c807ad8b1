//go:build unix

package kit

import (
	"io/fs"
	"os"
	"syscall"
)

func keepOwner(f *os.File, former fs.FileInfo) error {
	owner := former.Sys().(*syscall.Stat_t)
	return f.Chown(int(owner.Uid), int(owner.Gid))
}
