package backups

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"imroute/cli/kit"
	"imroute/node/datadir"
)

// notLocal matches what names another machine or a bucket, or has quotes or variables that no shell has removed:
// nas:/export, backup@nas/srv, s3.example.com/acme, arn:aws:s3:::acme, \\nas\backups, //nas/backups, "/mnt/backups",
// $BACKUPS, /srv/${HOST}.
var notLocal = regexp.MustCompile(`^[^/.][^/]*([:@]|\.(com|net|org|io|cloud|local|lan|internal)(/|$))|^(\\\\|//|["'~$%:])|\$[{(]`)

// mountFolders are where systems keep their mount points.
var mountFolders = []string{"/mnt", "/media", "/Volumes", "/net", "/nfs"}

// CheckIntended returns an error if backups would not end up where the operator meant. It may wait for a disk.
func (f Folder) CheckIntended() error {
	existing, dir := resolve(kit.Absolute(f.Dir))
	if data := dataFolderAround(existing); data != "" {
		return insideData(f.Dir, data)
	}
	if runtime.GOOS == "windows" { // it has shares and drives in such names, and mounts none on folders
		return nil
	}
	if notLocal.MatchString(f.Dir) {
		return fmt.Errorf("%s would be the folder %s on this machine. Mount the share and name its mount point, "+
			"or give s3://BUCKET/PREFIX. If you mean a local folder, begin its name with ./", f.Dir, kit.Absolute(f.Dir))
	}
	points := slices.Concat(configuredMounts(), mountFolders)
	for i, point := range points {
		_, points[i] = resolve(point)
	}
	if point, found := unmounted(dir, points, func(parent string) bool { return sameDisk(existing, parent) }); found {
		return fmt.Errorf("no share is mounted for %s, so it would be on this machine's own disk. "+
			"Mount the share, or name a folder outside %s", f.Dir, point)
	}
	return f.checkSameMount(existing, dir)
}

// dataFolderAround returns the data folder of a node that an absolute path is in, or "".
func dataFolderAround(path string) string {
	for ; ; path = filepath.Dir(path) {
		isNode, _ := datadir.Exists(path) // a folder that cannot be read is not this user's
		if log, err := os.Stat(filepath.Join(path, "raft")); isNode && err == nil && log.IsDir() {
			return path
		}
		if path == filepath.Dir(path) {
			return ""
		}
	}
}

// checkOutside compares only the names, so it waits for no disk, and works before the data folder exists.
func (f Folder) checkOutside() error {
	if below, err := filepath.Rel(kit.Absolute(f.Data), kit.Absolute(f.Dir)); f.Data != "" && err == nil && filepath.IsLocal(below) {
		return insideData(f.Dir, f.Data)
	}
	return nil
}

func insideData(dir, data string) error {
	return fmt.Errorf("%s is inside the data folder %s, so the backups would be lost with it. Name a place outside that folder",
		kit.Absolute(dir), kit.Absolute(data))
}

// resolve follows the links in an absolute path. It returns the longest part that exists, and the whole path.
func resolve(path string) (existing, whole string) {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		return real, real
	}
	if filepath.Dir(path) == path {
		return path, path
	}
	existing, parent := resolve(filepath.Dir(path))
	return existing, filepath.Join(parent, filepath.Base(path))
}

// unmounted returns a mount point that is above a folder, although the folder is on the disk of that point's parent.
func unmounted(dir string, points []string, isOnDiskOf func(parent string) bool) (point string, found bool) {
	for _, point := range points {
		if strings.HasPrefix(dir+"/", point+"/") && isOnDiskOf(filepath.Dir(point)) {
			return point, true
		}
	}
	return "", false
}

// mountFile is in the data folder. It has the path of the backups, and in a second line their mount point.
const mountFile = "backup-mount.txt"

// checkSameMount notices the loss of a share that was mounted by hand, or as a container's volume.
func (f Folder) checkSameMount(existing, dir string) error {
	if f.Data == "" {
		return nil
	}
	point := existing
	for point != "/" && sameDisk(point, filepath.Dir(point)) {
		point = filepath.Dir(point)
	}
	file := filepath.Join(f.Data, mountFile)
	noted, _ := os.ReadFile(file) // most data folders have none
	former, known := strings.CutPrefix(strings.TrimSuffix(string(noted), "\n"), dir+"\n")
	switch {
	case known && len(former) > len(point):
		return fmt.Errorf("the share of %s is no longer mounted at %s. Mount it, or delete %s if you mean the folder as it is now",
			f.Dir, former, file)
	case point == "/", known && former == point:
		return nil
	}
	part, err := os.CreateTemp(f.Data, mountFile+".*"+partSuffix)
	if err != nil {
		return err
	}
	return datadir.Replace(file, part, func() error {
		_, err := fmt.Fprintf(part, "%s\n%s\n", dir, point)
		return err
	})
}

// configuredMounts returns the mount points of /etc/fstab and of systemd's units. Most containers have neither.
func configuredMounts() []string {
	fstab, _ := os.ReadFile("/etc/fstab")
	points := mountPoints(string(fstab))
	units, _ := filepath.Glob("/etc/systemd/system/*.mount") // the pattern is valid
	for _, unit := range units {
		text, _ := os.ReadFile(unit)
		points = append(points, unitMountPoints(string(text))...)
	}
	return points
}

// mountPoints returns those of a table in the format of /etc/fstab. It leaves out bind mounts, which may well be on
// the disk of their parent, and mounts for memory, which containers often skip.
func mountPoints(fstab string) (points []string) {
	for line := range strings.Lines(fstab) {
		fields := strings.Fields(line)
		if len(fields) < 4 || strings.HasPrefix(fields[0], "#") || fields[2] == "tmpfs" || strings.Contains(fields[3], "bind") {
			continue
		}
		if point := filepath.Clean(strings.ReplaceAll(fields[1], `\040`, " ")); point != "/" && filepath.IsAbs(point) {
			points = append(points, point)
		}
	}
	return points
}

// unitMountPoints is mountPoints for a mount unit of systemd.
func unitMountPoints(unit string) []string {
	values := map[string]string{}
	for line := range strings.Lines(unit) {
		key, value, _ := strings.Cut(line, "=")
		values[strings.TrimSpace(key)] = strings.ReplaceAll(strings.TrimSpace(value), " ", `\040`)
	}
	return mountPoints(strings.Join([]string{"unit", values["Where"], cmp.Or(values["Type"], "auto"), cmp.Or(values["Options"], "defaults")}, " "))
}
