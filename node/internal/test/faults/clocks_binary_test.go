package faults

import (
	"bytes"
	endian "encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// offsetSource is added to package time. It maps a file with the seconds that time.Now adds.
const offsetSource = `package time

import (
	"syscall"
	"unsafe"
)

var wallOffset = func() *int64 {
	name, _ := syscall.Getenv("CLOCK_OFFSET_FILE")
	fd, _ := syscall.Open(name, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if b, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED); err == nil {
		return (*int64)(unsafe.Pointer(&b[0]))
	}
	return new(int64)
}()
`

// builtShiftable is an imctl whose time of day can be shifted, in all its libraries too. The machine's clock and
// the monotonic clock stay as they are. The first build compiles every package anew, so it does without the
// race detector, and keeps its sources at a fixed path for Go's cache.
var builtShiftable = sync.OnceValues(func() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "imroute", "shiftable")
	overlay, err := writeTimeOverlay(dir)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "imctl")
	build := exec.Command("go", "build", "-overlay", overlay, "-o", path, "imroute/cli/imctl")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building imctl with a shiftable clock: %w\n%s", err, out)
	}
	return path, nil
})

func writeTimeOverlay(dir string) (path string, err error) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return "", err
	}
	pkg := filepath.Join(strings.TrimSpace(string(root)), "src", "time")
	source, err := os.ReadFile(filepath.Join(pkg, "time.go"))
	if err != nil {
		return "", err
	}
	const reading = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()"
	if !bytes.Contains(source, []byte(reading)) {
		return "", errors.New("time.Now has changed in this release of Go: adapt writeTimeOverlay")
	}
	source = bytes.Replace(source, []byte(reading), []byte(reading+"; sec += *wallOffset"), 1)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, content := range map[string][]byte{"time.go": source, "offset.go": []byte(offsetSource)} {
		replace[filepath.Join(pkg, name)] = filepath.Join(dir, name)
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return "", err
		}
	}
	list, _ := json.Marshal(map[string]any{"Replace": replace}) // has only strings
	path = filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, list, 0o600)
}

func (c *Cluster) useShiftableClocks(t testing.TB) {
	for _, n := range c.Nodes {
		n.binary = binary(t, builtShiftable)
		n.shiftClock(t, 0)
	}
}

// shiftClock makes the node's clock wrong by offset. It writes in place, because the process has mapped the file.
func (n *Node) shiftClock(t testing.TB, offset time.Duration) {
	t.Helper()
	f, err := os.OpenFile(n.clockFile(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		err = errors.Join(endian.Write(f, endian.NativeEndian, int64(offset/time.Second)), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}
