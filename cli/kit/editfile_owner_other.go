//go:build !unix

package kit

import (
	"io/fs"
	"os"
)

// keepOwner does nothing: on Windows, a new file gets the access rights of its folder.
func keepOwner(*os.File, fs.FileInfo) error { return nil }
