//go:build unix

package owner

import (
	"io/fs"
	"syscall"
)

func ids(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}
