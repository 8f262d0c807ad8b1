package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"imroute/cli/kit"
)

// notLocal matches what names another machine or a bucket, or has quotes or variables that no shell has removed:
// nas:/export, backup@nas:/srv, arn:aws:s3:::acme, \\nas\backups, //nas/backups, "/mnt/backups", $BACKUPS.
var notLocal = regexp.MustCompile(`^[^/]*(:|\.amazonaws\.com|\.googleapis\.com)|^(\\\\|//|["'~$%])`)

// mountFolders are where systems keep their mount points.
var mountFolders = []string{"/mnt", "/media", "/Volumes", "/net", "/nfs"}

// hint returns why the folder is probably not what the operator meant, or "". It may wait for a disk.
func (f Folder) hint() string {
	if runtime.GOOS == "windows" { // it has shares and drives in such names, and mounts none on folders
		return ""
	}
	dir := kit.Absolute(f.Dir)
	if notLocal.MatchString(f.Dir) {
		return fmt.Sprintf("--backup-to %s is taken for the folder %s on the node's own machine. "+
			"Mount the share and name its mount point, or give s3://BUCKET/PREFIX", f.Dir, dir)
	}
	fstab, _ := os.ReadFile("/etc/fstab") // most containers have none
	if isUnmounted(dir, mountPoints(string(fstab)), sameDisk) {
		return fmt.Sprintf("the backups in %s are on the node's own disk, because nothing is mounted there: mount the share", dir)
	}
	return ""
}

// isUnmounted reports whether a folder is below a mount point, but on the disk of that point's parent.
func isUnmounted(dir string, points []string, sameDisk func(a, b string) bool) bool {
	return slices.ContainsFunc(slices.Concat(points, mountFolders), func(point string) bool {
		return strings.HasPrefix(dir+"/", point+"/") && sameDisk(dir, filepath.Dir(point))
	})
}

// mountPoints returns those of a table in the format of /etc/fstab. It leaves out bind mounts, which may well be on
// the disk of their parent.
func mountPoints(fstab string) (points []string) {
	for line := range strings.Lines(fstab) {
		fields := strings.Fields(line)
		if len(fields) < 4 || strings.HasPrefix(fields[0], "#") || strings.Contains(fields[3], "bind") {
			continue
		}
		if point := filepath.Clean(strings.ReplaceAll(fields[1], `\040`, " ")); point != "/" && filepath.IsAbs(point) {
			points = append(points, point)
		}
	}
	return points
}
