//go:build !linux

package datadir

import "os"

// created returns 0: programs that copy files may copy this time, too.
func created(*os.File) int64 { return 0 }

// lockID is the same for all files, so only its address tells a clone from the original.
func lockID(*os.File) string { return "" }
