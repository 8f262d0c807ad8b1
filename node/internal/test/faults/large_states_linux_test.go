package faults

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/internal/transport/handover"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	largeStates    = 2000
	instanceMemory = 1 << 30
	docsCluster    = "docs"
	docsSecret     = "a secret that the instances of this test share"
	// docsInstance makes the test's binary an instance. It has the folder, the instance's address, and those of all.
	docsInstance = "IMROUTE_TEST_DOCS_INSTANCE"
)

// docs keeps only the length of its state in memory. A message with a payload saves a new state.
var docs = node.Kind{Pattern: "doc-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	length := len(state)
	return node.Handler{Message: func(m node.Message) {
		if len(m.Payload) == 0 {
			m.Reply([]byte(strconv.Itoa(length)))
			return
		}
		value := make([]byte, handover.MaxState)
		_, _ = rand.NewChaCha8([32]byte{byte(m.ID.Counter), byte(m.ID.Counter >> 8)}).Read(value) // never fails
		length = len(value)
		_ = h.Commit(m, value, []byte(strconv.Itoa(length))) // the caller gets the error
	}}, err
}}

// runDocsInstance declares the kind once it is told to, so that the first instance gets all ids.
func runDocsInstance(data, mesh string, all []string) error {
	if err := syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: instanceMemory, Max: instanceMemory}); err != nil {
		return err
	}
	ctx, name := context.Background(), filepath.Base(data)
	n, err := node.Start(ctx, node.Config{
		Name: name, Data: data, Mesh: node.Bind{Bind: mesh}, Join: all,
		Discover: node.Discover{Cluster: docsCluster, Secret: docsSecret},
	}, slog.Default())
	if err != nil {
		return err
	}
	declare := func(m node.Message) {
		if err := n.Declare(ctx, docs); err != nil {
			m.Refuse(err)
			return
		}
		m.Reply(nil)
	}
	if _, err := n.Hold(ctx, "instance-"+name, node.Handler{Message: declare}); err != nil {
		return err
	}
	<-n.Done()
	return errors.New("the node has ended")
}

func TestFailoverOfLargestStates(t *testing.T) {
	tier.Long(t, "stores 2 GiB on each of three nodes")
	if args := strings.Split(os.Getenv(docsInstance), "\n"); len(args) > 2 {
		t.Fatal(runDocsInstance(args[0], args[1], args[2:]))
	}
	dir, addrs := t.TempDir(), []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	start := func(i int) *child.Process {
		data := filepath.Join(dir, fmt.Sprint("n", i))
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), docsInstance+"="+data+"\n"+addrs[i]+"\n"+strings.Join(addrs, "\n"))
		p, err := child.Start(cmd, data+".log")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(p.Kill)
		return p
	}
	instances := []*child.Process{start(0), start(1), start(2)}
	caller, err := guest.Start(t.Context(), guest.Config{Cluster: docsCluster, Secret: docsSecret, Join: addrs[1:]}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer caller.Close()

	// ask retries as a caller does during a failover, unless an instance has died by itself.
	ask := func(id, payload, want string) error {
		for deadline := time.Now().Add(wait.Patience); ; {
			reply, err := caller.Request(t.Context(), client.ToClient(id), []byte(payload), client.WithTimeout(time.Minute))
			for _, p := range instances {
				if !p.Running() {
					return fmt.Errorf("an instance has died: %s", p.Report())
				}
			}
			switch {
			case err == nil && string(reply.Payload) == want:
				return nil
			case err == nil, time.Now().After(deadline):
				return fmt.Errorf("%s replies %q (%v), want %q", id, reply.Payload, err, want)
			}
			<-time.After(100 * time.Millisecond)
		}
	}
	askAll := func(atOnce int, payload string) error {
		var calls errgroup.Group
		calls.SetLimit(atOnce)
		for i := range largeStates {
			calls.Go(func() error { return ask(fmt.Sprint("doc-", i), payload, strconv.Itoa(handover.MaxState)) })
		}
		return calls.Wait()
	}
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	must(ask("instance-n0", "", ""))
	must(askAll(8, "save"))
	must(ask("instance-n1", "", ""), ask("instance-n2", "", ""))

	instances[0].Kill()
	instances = instances[1:]
	began := time.Now()
	must(askAll(largeStates, ""))
	t.Logf("all ids answer %.1f s after the kill", time.Since(began).Seconds())

	instances = append(instances, start(0))
	must(ask("instance-n0", "", ""))
	for _, p := range instances {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Cmd.Process.Pid))
		must(err)
		t.Logf("%s", regexp.MustCompile(`VmHWM:.*`).Find(status))
	}
}
