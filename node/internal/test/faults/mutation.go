package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/child"
)

// A mutation disables one rule of the program. Under the mutation's trouble, the checkers must
// detect this.
type mutation struct {
	name    string
	rule    string // the disabled rule
	trouble trouble
	// standIn names a test that detects the mutation where a cluster of processes cannot:
	// "package TestName". why gives the reason.
	standIn [2]string
	why     string
}

// trouble is a workload together with faults. Several mutations share one trouble.
type trouble struct {
	name    string
	timings func(*Timings) // nil: FastTimings
	load    LoadOptions
	do      func(t testing.TB, c *Cluster, w *Workload)
	// peaceful: only clients move. No fault of a process or of the network could lose a message,
	// so checkPeaceful can apply stricter rules.
	peaceful bool
}

// runResult is the result of one run: the check that failed, and its message.
type runResult struct {
	check, text string // empty: no check failed
	took        time.Duration
}

// byHarness stands for a failure that no checker found: a node that stopped or never became
// ready, or clients without service.
const byHarness = "availability"

// try makes one run. A failure in the run is part of the result and does not fail t.
func (tr trouble) try(t testing.TB, binary, mutation string, seed uint64) runResult {
	t.Helper()
	began := time.Now()
	r := &trial{TB: t}
	var o Outcome
	r.run(func() {
		timings := FastTimings()
		if tr.timings != nil {
			tr.timings(&timings)
		}
		c := Start(r, Options{Timings: timings, Seed: seed, Binary: binary, MQTT: tr.load.MQTT, Env: []string{"IMROUTE_MUTATION=" + mutation}})
		w := c.Load(r, tr.load)
		tr.do(r, c, w)
		if tr.peaceful { // without faults, all in-flight sends must finish
			c.Wait(w.o.Timeout / 4)
		}
		o = w.Judge(r)
		if tr.peaceful {
			e, err := c.evidence()
			if err != nil {
				r.Fatal(err)
			}
			for _, text := range checkPeaceful(&e) {
				o.Violations = append(o.Violations, Violation{"peaceful", text})
			}
		}
	})
	v := runResult{took: time.Since(began)}
	switch {
	case len(o.Violations) > 0:
		v.text = o.Violations[0].Text
		var by []string
		for _, x := range o.Violations {
			if !slices.Contains(by, x.Check) {
				by = append(by, x.Check)
			}
		}
		v.check = strings.Join(by, ", ")
	case r.failed:
		v.check, v.text = byHarness, r.why
	}
	return v
}

// trial is a test inside a test. Its failures do not fail the outer test.
type trial struct {
	testing.TB

	mu       sync.Mutex
	failed   bool
	why      string
	cleanups []func()
}

// run calls f and then the functions that f passed to Cleanup. run returns even if f calls
// Fatal.
func (r *trial) run(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			for _, v := range slices.Backward(r.cleanups) {
				v()
			}
		}()
		f()
	}()
	<-done
}

func (r *trial) fail(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.failed {
		r.failed, r.why = true, why
	}
}

func (r *trial) Helper()                   {}
func (r *trial) Cleanup(f func())          { r.cleanups = append(r.cleanups, f) }
func (r *trial) Logf(string, ...any)       {}
func (r *trial) Log(...any)                {}
func (r *trial) Error(a ...any)            { r.fail(fmt.Sprint(a...)) }
func (r *trial) Errorf(f string, a ...any) { r.fail(fmt.Sprintf(f, a...)) }
func (r *trial) Fatal(a ...any)            { r.Error(a...); runtime.Goexit() }
func (r *trial) Fatalf(f string, a ...any) { r.Errorf(f, a...); runtime.Goexit() }
func (r *trial) FailNow()                  { r.fail("failed"); runtime.Goexit() }
func (r *trial) Fail()                     { r.fail("failed") }
func (r *trial) Failed() bool              { r.mu.Lock(); defer r.mu.Unlock(); return r.failed }

// checkPeaceful checks runs in which only clients move. A client with a constant connection must
// receive each message within the time-out, on any path. Later messages must wait for earlier
// ones.
//
// The order applies only to messages without acknowledgement. An acknowledged message may be
// refused as out of order, if the former owner has just refused a later message without
// acknowledgement.
func checkPeaceful(e *Evidence) []string {
	var out []string
	refused := map[wire.MessageID]wire.Code{}
	for _, r := range e.History.Refused {
		refused[r.ID] = r.Code
	}
	for _, s := range e.History.Sends {
		code, end := s.Code, s.Return
		if s.Ack == wire.AckNone {
			code, end = refused[s.ID], s.Call+s.Timeout
		}
		if s.GivenUp || lostSession(e, s.SDK, s.Call, end) {
			continue // the sender's own session was not stable
		}
		switch code {
		case wire.OutOfOrder:
			if s.Ack != wire.AckNone {
				continue
			}
			fallthrough
		case wire.Timeout, wire.Unavailable:
			out = append(out, fmt.Sprintf("%v from %s to %s, sent at %v, was answered %s at %v, although there were no faults", s.ID, s.From, s.To, s.Call, code, end))
		}
	}
	return out
}

// stallFile returns a path. While a file exists there, the disk of this node hangs. Only a
// binary with mutations reads the file.
func (n *Node) stallFile() string { return filepath.Join(n.c.dir, n.Name+".stall") }

// stall makes the next write to the node's Raft log hang until unstall.
func (n *Node) stall(t testing.TB) {
	t.Helper()
	if err := os.WriteFile(n.stallFile(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (n *Node) unstall() { _ = os.Remove(n.stallFile()) }

// awaitStalled waits until a write blocks Raft's main loop on n.
func (n *Node) awaitStalled(t testing.TB) {
	t.Helper()
	n.c.Await(t, n.Name+"'s disk to hang", 5*time.Second, func(context.Context) error {
		_, err := os.Stat(n.stallFile() + ".hangs")
		return err
	})
}

// mutationsPatch adds a switch for each mutation. Only TestMutations may read it, because any
// change of the program can conflict with it.
const mutationsPatch = "testdata/mutations.patch"

// overlay returns the go build flag that adds the switches to the program. IMROUTE_MUTATION
// names the active switch.
var overlay = sync.OnceValues(func() (string, error) {
	dir, err := child.BuildDir()
	if err != nil {
		return "", err
	}
	path, err := writeOverlay("../../../..", filepath.Join(dir, "mutated"))
	return "-overlay=" + path, err
})

// mutated builds imctl with the switches and returns its path.
var mutated = sync.OnceValues(func() (string, error) {
	flag, err := overlay()
	if err != nil {
		return "", err
	}
	return child.Build("imctl-mutated", flag)
})

// writeOverlay patches copies of the source files and lists them for go build.
func writeOverlay(root, dir string) (string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return "", err
	}
	patch := filepath.Join(root, mutationsPatch)
	text, err := os.ReadFile(patch)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for _, found := range regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`).FindAllSubmatch(text, -1) {
		name := string(found[1])
		source, mutated := filepath.Join(root, name), filepath.Join(dir, name)
		replace[source] = mutated
		if err := os.MkdirAll(filepath.Dir(mutated), 0o755); err != nil {
			return "", err
		}
		b, err := os.ReadFile(source)
		if errors.Is(err, fs.ErrNotExist) {
			continue // the patch adds this file
		}
		if err == nil {
			err = os.WriteFile(mutated, b, 0o600)
		}
		if err != nil {
			return "", err
		}
	}
	cmd := exec.Command("git", "apply", "-C1", patch) // comments beside a change may differ
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+filepath.Dir(dir)) // dir must not count as part of a repository
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s no longer applies to the program; docs/develop/contributing.md says how to renew it: %w\n%s", mutationsPatch, err, out)
	}
	b, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, b, 0o600)
}
