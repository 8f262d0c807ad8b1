//go:build unix

package backups

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestFolderThatNamesAnotherMachine(t *testing.T) {
	t.Chdir(t.TempDir())
	for place, want := range map[string]bool{
		"backup@nas:/srv": true, "nas:/export": true, `\\nas\backups`: true, "arn:aws:s3:::acme/chat": true, `"/mnt/b"`: true,
		"acme.s3.amazonaws.com/chat": true, "$BACKUPS/chat": true,
		"backups": false, "./nas:export": false, "backups/12:00": false, "my backups": false,
	} {
		a := &Archive{Place: must(Open(place, Options{}))}
		must(a.List(t.Context(), ours))
		if got := strings.Contains(strings.Join(a.Hints(), ""), "on the node's own machine"); got != want {
			t.Errorf("%s: %q", place, a.Hints())
		}
	}
}

func TestShareThatIsNotMounted(t *testing.T) {
	points := mountPoints("# a comment with fields\n/dev/sda1 / ext4 defaults\nnas:/a /srv/my\\040share nfs rw\n" +
		"nas:/b /srv/mounted nfs rw\n/data /srv/bound none bind\n")
	disk := func(path string) bool { return strings.Contains(path, "mounted") }
	for dir, want := range map[string]bool{
		"/srv/my share/chat": true, "/mnt/backups": true,
		"/srv/mounted/chat": false, "/mnt/mounted/chat": false, "/srv/bound": false, "/var/backups": false, "/mntx": false,
	} {
		if got := isUnmounted(dir, points, func(a, b string) bool { return disk(a) == disk(b) }); got != want {
			t.Errorf("%s is not mounted: %t", dir, got)
		}
	}
}

func FuzzMountPoints(f *testing.F) {
	f.Add("nas:/a /srv/my\\040share nfs rw\n")
	f.Fuzz(func(t *testing.T, fstab string) {
		for _, point := range mountPoints(fstab) {
			if !filepath.IsAbs(point) || point == "/" {
				t.Errorf("found %q", point)
			}
		}
	})
}
