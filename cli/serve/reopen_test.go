package serve

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/datadir"
	"imroute/node/member"
	"imroute/testdata/kit/wait"
)

// badDisk runs "node start" until its node has ended because of a full disk.
type badDisk struct {
	*clitest.World
	data      string
	out, errs *clitest.Buffer
	code      chan int
}

// runOnBadDisk calls before while the first node runs. Later ones open with these errors, and then with none.
func runOnBadDisk(t *testing.T, before func(data string), opens ...error) *badDisk {
	d := &badDisk{out: &clitest.Buffer{}, errs: &clitest.Buffer{}, code: make(chan int, 1)}
	first := make(chan *fakeServer, 1)
	started := 0
	d.World = newWorld(t, func(s settings, log *slog.Logger) (server, error) {
		f := newFakeServer(s, log)
		if started == 0 {
			first <- f
		} else if started <= len(opens) {
			f.open = opens[started-1]
		}
		started++
		return f, nil
	})
	d.data = filepath.Join(d.Dir, "d")
	go func() {
		d.code <- d.Execute(d.App(d.out, d.errs), "node", "start", "--data", d.data, "--name", "n1", "--bootstrap", "--no-context")
	}()
	d.awaitReady(t, 1)
	before(d.data)
	(<-first).end(fmt.Errorf("%w: %w", member.ErrDisk, syscall.ENOSPC))
	return d
}

func (d *badDisk) awaitReady(t *testing.T, times int) {
	wait.Until(t, "a ready node", func() bool { return strings.Count(d.out.String(), "is ready") == times })
}

func (d *badDisk) wantExit(t *testing.T, code int, text string) {
	t.Helper()
	if got := <-d.code; got != code || !strings.Contains(d.errs.String(), text) {
		t.Errorf("exit code %d, %s; want %d and %q", got, d.errs.String(), code, text)
	}
}

func TestNodeOpensAgainWhenItsDiskWorks(t *testing.T) {
	d := runOnBadDisk(t, func(string) {}, syscall.EIO)
	d.awaitReady(t, 2)
	d.Signals <- os.Interrupt
	d.wantExit(t, kit.ExitOK, "closes until its disk works again")
	if left, _ := filepath.Glob(filepath.Join(d.data, "*.tmp")); left != nil {
		t.Errorf("%v is left", left)
	}
}

func TestClosedNodeGivesWayToAnotherProcess(t *testing.T) {
	runOnBadDisk(t, func(string) {}, datadir.ErrInUse).wantExit(t, kit.ExitError, "in use")
}

func TestClosedNodeFoundsNoClusterOnANewDisk(t *testing.T) {
	d := runOnBadDisk(t, func(data string) {
		if err := os.RemoveAll(filepath.Join(data, "identity")); err != nil {
			t.Fatal(err)
		}
	})
	d.wantExit(t, kit.ExitError, member.ErrDisk.Error())
}
