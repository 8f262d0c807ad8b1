//go:build unix

package raftgroup

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// A process is suspended while it writes, for longer than a write may take. It continues
// afterwards, because the disk is not to blame.
func TestSuspendedWrite(t *testing.T) {
	const deadline = 2 * time.Second
	if os.Getenv("STORE_TEST_SUSPENDED") != "" {
		writeWhileSuspended(t, deadline)
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^TestSuspendedWrite$")
	child.Env = append(os.Environ(), "STORE_TEST_SUSPENDED=1")
	child.Stderr = os.Stderr
	in, err := child.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = child.Process.Kill() }() // it has usually ended
	said := bufio.NewScanner(out)
	if !said.Scan() || said.Text() != "writing" {
		t.Fatalf("the child said %q, %v", said.Text(), said.Err())
	}
	if err := child.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	<-time.After(deadline + deadline/4) // the suspension itself
	if err := child.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintln(in, "release"); err != nil {
		t.Fatal(err)
	}
	for said.Scan() {
		t.Log(said.Text())
	}
	if err := child.Wait(); err != nil {
		t.Fatal("the member stopped:", err)
	}
}

func writeWhileSuspended(t *testing.T, deadline time.Duration) {
	var bad badDB
	n := single(t, t.TempDir(), withBadDB(&bad), func(c *Config) { c.StoreDeadline = deadline })
	release := make(chan struct{})
	bad.hanging.Store(&release)
	go func() {
		fmt.Println("writing")
		_, _ = bufio.NewReader(os.Stdin).ReadString('\n') // also returns if the parent ended
		bad.hanging.Store(nil)
		close(release)
	}()
	mustPropose(t, n, 1)
}
