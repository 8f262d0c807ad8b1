//go:build unix

package backups

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFolderThatNamesAnotherMachine(t *testing.T) {
	t.Chdir(t.TempDir())
	for place, want := range map[string]bool{
		"backup@nas:/srv": true, "nas:/export": true, `\\nas\backups`: true, "arn:aws:s3:::acme/chat": true, `"/mnt/b"`: true,
		"acme.s3.amazonaws.com/chat": true, "$BACKUPS/chat": true, "nas.local/export": true, "backup@nas/srv": true, "b/${HOST}": true,
		"backups": false, "./nas:export": false, "backups/12:00": false, "my backups": false,
	} {
		a := &Archive{Place: must(Open(place, Options{}))}
		_, err := a.List(t.Context(), ours)
		if _, missing := os.Stat(place); (err != nil) != want || (missing != nil) != want {
			t.Errorf("%s: %v, and of the folder: %v", place, err, missing)
		}
	}
}

func TestFolderInsideADataFolder(t *testing.T) {
	root := t.TempDir()
	data := filepath.Join(root, "data")
	for place, want := range map[string]string{data: "inside the data folder", data + "/a/b": "inside the data folder", data + "-backups": ""} {
		_, err := Open(place, Options{Data: data})
		expect(t, err, want)
	}
	expect(t, os.MkdirAll(filepath.Join(data, "raft"), 0o700), "")
	expect(t, os.WriteFile(filepath.Join(data, "node.json"), nil, 0o600), "")
	expect(t, os.Symlink(data, filepath.Join(root, "link")), "")
	expect(t, Folder{Dir: filepath.Join(root, "link", "backups")}.CheckIntended(), "inside the data folder")
}

func TestShareThatWasMountedBefore(t *testing.T) {
	root, _ := resolve(t.TempDir())
	a := &Archive{Place: Folder{Dir: filepath.Join(root, "share", "chat"), Data: t.TempDir()}}
	note := filepath.Join(a.Place.(Folder).Data, mountFile)
	expect(t, os.WriteFile(note, []byte(root+"/share/chat\n"+root+"/share\n"), 0o600), "")
	_, err := a.List(t.Context(), ours)
	expect(t, err, "no longer mounted")
	expect(t, os.Remove(note), "")
	for range 2 {
		must(a.List(t.Context(), ours))
	}
}

func TestShareThatIsNotMounted(t *testing.T) {
	points := mountPoints("# a comment with fields\n/dev/sda1 / ext4 defaults\nnas:/a /srv/my\\040share nfs rw\n" +
		"nas:/b /srv/mounted nfs rw\n/data /srv/bound none bind\n")
	points = append(points, unitMountPoints("[Mount]\nWhat=nas:/c\nWhere = /srv/unit\nType=nfs\n")...)
	points = append(points, mountFolders...)
	disk := func(path string) bool { return strings.Contains(path, "mounted") }
	for dir, want := range map[string]bool{
		"/srv/my share/chat": true, "/mnt/backups": true, "/srv/unit/chat": true,
		"/srv/mounted/chat": false, "/mnt/mounted/chat": false, "/srv/bound": false, "/var/backups": false, "/mntx": false,
	} {
		if _, got := unmounted(dir, points, func(parent string) bool { return disk(dir) == disk(parent) }); got != want {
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
