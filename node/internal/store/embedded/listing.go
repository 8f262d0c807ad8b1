package embedded

import (
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// listing is what a checkpoint has found. A checkpoint writes to the disk, so an idle node reuses the last
// listing for as long as the folder has the same fingerprint.
type listing struct {
	fingerprint string
	names       []string
}

// folderFingerprint covers what a checkpoint checks: the names of all files, the manifest and the options.
func folderFingerprint(fs vfs.FS, dir string) (string, error) {
	names, err := fs.List(dir)
	if err != nil {
		return "", err
	}
	slices.Sort(names)
	sum := sha256.New()
	for _, name := range names {
		sum.Write([]byte(name + "\n"))
		if !strings.HasPrefix(name, "MANIFEST-") && !strings.HasPrefix(name, "OPTIONS-") {
			continue
		}
		f, err := fs.Open(fs.PathJoin(dir, name))
		if err != nil {
			return "", err
		}
		_, err = io.Copy(sum, f)
		if err = errors.Join(err, f.Close()); err != nil {
			return "", err
		}
	}
	return string(sum.Sum(nil)), nil
}
