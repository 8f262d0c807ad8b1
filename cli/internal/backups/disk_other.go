//go:build !unix

package backups

import (
	"path/filepath"
	"strings"

	"imroute/cli/kit"
)

func sameDisk(a, b string) bool {
	return strings.EqualFold(filepath.VolumeName(kit.Absolute(a)), filepath.VolumeName(kit.Absolute(b)))
}
