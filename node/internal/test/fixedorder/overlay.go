package main

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// added has the files that Go's source gains.
//
//go:embed _go/*/*.go
var added embed.FS

// edit replaces each occurrence of a text in Go's source. In the new text, $0 stands for the old one.
type edit struct{ file, old, new string }

var edits = []edit{
	// One goroutine of a bubble runs at a time.
	{"runtime/proc.go", "\tgoenvs()\n", "\tgoenvs(); orderInit()\n"},
	{"runtime/proc.go", "func runqput(pp *p, gp *g, next bool) {", "$0 if orderOf(gp).queues(gp) { return }"},
	{"runtime/proc.go", "bubble.decActive()\n\t}\n\n\tschedule()", "bubble.decActive(); bubble.order.parked(gp)\n}\n\nschedule()"},
	{"runtime/proc.go", "func goexit0(gp *g) {", "$0 orderOf(gp).leave(gp)"},
	{"runtime/proc.go", "func Gosched() {", "$0 if orderOf(getg()) != nil { mcall(orderYield); return }"},
	{"runtime/coro.go", "gogo(&gnext.sched)", "if o := orderOf(gnext); o != nil { o.turn.set(gnext) }; $0"},
	{"runtime/debug.go", "func GOMAXPROCS(n int) int {", "$0 if orderEnv.seed != 0 { n = 0 }"},
	{"runtime/synctest.go", "type synctestBubble struct {", "$0 order *order"},
	{"runtime/synctest.go", "bubble.now = synctestBaseTime", "$0; bubble.order = newOrder(gp); defer bubble.order.report()"},

	// Goroutines stall at locks and channels.
	{"internal/sync/mutex.go", "func (m *Mutex) Lock() {", "\n//go:linkname orderPoint\nfunc orderPoint()\n$0 orderPoint()"},
	{"internal/sync/mutex.go", "\t\tm.unlockSlow(new)\n\t}\n", "$0orderPoint()\n"},
	{"runtime/chan.go", "block bool, callerpc uintptr) bool {", "$0 orderPoint()"},
	{"runtime/chan.go", "func chanrecv(c *hchan, ep unsafe.Pointer, block bool) (selected, received bool) {", "$0 orderPoint()"},
	{"runtime/chan.go", "func closechan(c *hchan) {", "$0 orderPoint()"},
	{"runtime/select.go", "nsends, nrecvs int, block bool) (int, bool) {", "$0 orderPoint()"},
	{"runtime/synctest.go", "if bubble.done {\n\t\t\t// Time stops", "if bubble.done && !bubble.order.hasStalled() {\n// Time stops"},
	{"runtime/sema.go", "lifo bool, skipframes int) {", "$0 o := orderOf(getg()); o.countLockedOut(1); defer o.countLockedOut(-1)"},
	{"runtime/synctest.go", "bubble.now = next", "bubble.order.checkLocks(); $0"},

	// Random numbers come from the seed. A map from outside of the bubble may be used inside.
	{"runtime/rand.go", "func rand() uint64 {", "$0 if r := orderRandom(); r != nil { return r.next() }"},
	{"runtime/rand.go", "func maps_rand() uint64 {", "$0 if orderEnv.seed != 0 && orderRandom() == nil { return orderEnv.seed }"},
	{"runtime/rand.go", "mp.cheaprand = uint32(rand())", "mp.cheaprand = uint32(bootstrapRand())"},
	{"runtime/rand.go", "mp.cheaprand64 = rand()", "mp.cheaprand64 = bootstrapRand()"},
	{"runtime/select.go", "cheaprandn(", "randn("},
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = rand32()"},
	{"internal/runtime/maps/runtime_alg.go", "bootstrapRand()", "uint64(i + 1) * 0x9e3779b97f4a7c15"},
	{"crypto/internal/sysrand/rand.go", "func Read(b []byte) {", "\n//go:linkname orderFill\nfunc orderFill([]byte) bool\n$0 if orderFill(b) { return }"},

	// Real time does not show.
	{"runtime/time.go", "\treturn time_now()", "return orderNow()"},
	{"runtime/sema.go", "func internal_sync_nanotime() int64 {", "$0 if gp := getg(); orderOf(gp) != nil { return gp.bubble.now }"},
	{"os/file_posix.go", "n, err = f.pfd.Write(b)", "$0; f.orderWritten()"},
	{"os/file_posix.go", "n, err = f.pfd.Pwrite(b, off)", "$0; f.orderWritten()"},
	{"os/stat_linux.go", "fs.sys.Mtim.Unix()", "orderFileDate($0)"},

	// Neither does the garbage collector.
	{"runtime/mgc.go", "if poolcleanup != nil {", "if poolcleanup != nil && orderEnv.seed == 0 {"},
	{"runtime/mheap.go", "func internal_weak_runtime_registerWeakPointer(p unsafe.Pointer) unsafe.Pointer {", "$0 orderKeep(p)"},
	{"runtime/mstats.go", "func ReadMemStats(m *MemStats) {", "$0 if orderOf(getg()) != nil { return }"},
	{"runtime/debug.go", "func NumGoroutine() int {", "$0 if gp := getg(); orderOf(gp) != nil { return gp.bubble.total }"},
	{"runtime/chan.go", "\tlock mutex\n}", "\tlock mutex; serial uintptr\n}"},
	{"runtime/chan.go", "c.dataqsiz = uint(size)", "$0; c.serial = orderChannels.Add(1)"},
	{"runtime/select.go", "func (c *hchan) sortkey() uintptr {", "$0 if orderEnv.seed != 0 { return c.serial }"},
	{"internal/runtime/maps/runtime.go", "func rand() uint64\n", "$0\n//go:linkname hashKey\nfunc hashKey(*abi.MapType, unsafe.Pointer, uintptr) uintptr\n"},
	{"internal/runtime/maps/runtime.go", "typ.Hasher(", "hashKey(typ, "},
	{
		"internal/runtime/maps/runtime_fast64.go", "if memHashAESImplemented && UseAeshash {",
		"if typ.Key.Pointers() { k := key; hash = hashKey(typ, abi.NoEscape(unsafe.Pointer(&k)), m.seed) } else $0",
	},
	{"internal/runtime/maps/map.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/runtime/maps/table.go", "typ.Hasher(", "hashKey(typ, "},
	{"internal/sync/hashtriemap.go", "type hashFunc ", "//go:linkname hashKey\nfunc hashKey(*abi.MapType, unsafe.Pointer, uintptr) uintptr\n$0"},
	{"internal/sync/hashtriemap.go", "= mapType.Hasher", "= func(key unsafe.Pointer, seed uintptr) uintptr { return hashKey(mapType, key, seed) }"},
}

// errMisfit says that the overlay cannot be used with this Go or on this system.
var errMisfit = errors.New("the overlay does not fit")

// writeOverlay writes the changed files of the Go in goroot to dir, and returns the file for -overlay.
func writeOverlay(goroot, dir string) (string, error) {
	src := filepath.Join(goroot, "src")
	texts, err := editedFiles(src)
	if err != nil {
		return "", err
	}
	names, _ := fs.Glob(added, "_go/*/*.go") // the pattern is valid
	for _, name := range names {
		text, _ := added.ReadFile(name) // it is embedded
		texts[strings.TrimPrefix(name, "_go/")] = string(text)
	}
	replace := map[string]string{}
	for file, text := range texts {
		path := filepath.Join(dir, strings.ReplaceAll(file, "/", "-"))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(src, file)] = path
	}
	index, _ := json.Marshal(struct{ Replace map[string]string }{replace}) // strings cannot fail to encode
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, index, 0o600)
}

func editedFiles(src string) (map[string]string, error) {
	texts := map[string]string{}
	for _, e := range edits {
		if _, read := texts[e.file]; !read {
			text, err := os.ReadFile(filepath.Join(src, e.file))
			if err != nil {
				return nil, fmt.Errorf("%w: %w", errMisfit, err)
			}
			texts[e.file] = string(text)
		}
		if !strings.Contains(texts[e.file], e.old) {
			return nil, fmt.Errorf("%w: this Go's %s lacks %q", errMisfit, e.file, e.old)
		}
		texts[e.file] = strings.ReplaceAll(texts[e.file], e.old, strings.ReplaceAll(e.new, "$0", e.old))
	}
	return texts, nil
}
