package embedded

import (
	"os"
	"path/filepath"
	"testing"

	"imroute/testdata/kit/wait"
)

func TestCheckOfUnchangedFilesWritesNothing(t *testing.T) {
	g, storeBatch := loneGroup(t, func(err error) error { return err })
	defer g.Close()
	m := g.machine
	storeBatch()
	succeed(t, m.state.Flush())
	wait.Until(t, "a check needs no checkpoint", func() bool {
		before := m.copies.Load()
		succeed(t, g.checkFiles(t.Context(), unpaced))
		return m.copies.Load() == before
	})
	succeed(t, os.Remove(filepath.Join(m.Dir, m.listed.Load().names[0])))
	if err := g.checkFiles(t.Context(), unpaced); !isDamage(err) {
		t.Errorf("after the loss of a file, the check returns %v", err)
	}
}
