package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"imroute/node/internal/test/kit/simnet"
)

// runOnce runs one seed in a process of its own, because whatever a process has done before could change the run.
// events, if not nil, receives a line for each turn, each point for a stall and each random number.
func (s *search) runOnce(ctx context.Context, seed uint64, events io.Writer) (output string, err error) {
	temp, err := tempDir()
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(temp)
	cmd := exec.CommandContext(ctx, s.binary.path, "-test.run="+s.test, "-test.v", "-test.parallel=1", "-test.timeout=0")
	cmd.Args, cmd.Dir = append(cmd.Args, s.testFlags...), s.binary.dir
	cmd.Env = append(inherited(), "TMPDIR="+temp, fmt.Sprint("IMROUTE_SEED=", seed), fmt.Sprint("IMROUTE_ORDER=", seed))
	if s.binary.fixed {
		cmd.Env = append(cmd.Env, "GOMAXPROCS=1")
	}
	if s.stalls {
		cmd.Env = append(cmd.Env, "IMROUTE_ORDER_STALLS=1")
	}
	if events != nil {
		cmd.Env, cmd.Stderr = append(cmd.Env, "IMROUTE_ORDER_LOG=1"), events
		return "", cmd.Run()
	}
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		return "", err
	}
	stop := limitMemory(cmd.Process, s.memoryMiB<<20)
	err = cmd.Wait()
	if stop() && err != nil {
		err = fmt.Errorf("it took more than the %d MiB of -memory; look for a goroutine that is running or runnable", s.memoryMiB)
	}
	return out.String(), err
}

// tempDir makes a folder for one run, because a seed also decides the names of temporary files. All such folders have
// paths of one length.
func tempDir() (string, error) {
	dir := filepath.Join(simnet.TempRoot(), fmt.Sprintf("imroute-seed-%016x", rand.Uint64()))
	return dir, os.Mkdir(dir, 0o700)
}

var traceLine = regexp.MustCompile(`(?m)^trace: (.*)`)

// traceOf returns the traces of all bubbles of a run.
func traceOf(output string) string {
	var traces []string
	for _, found := range traceLine.FindAllStringSubmatch(output, -1) {
		traces = append(traces, found[1])
	}
	return strings.Join(traces, ", ")
}

// firstDifference runs a seed twice more, side by side, and describes the first event that differs.
func (s *search) firstDifference(ctx context.Context, seed uint64) string {
	ctx, stop := context.WithCancel(ctx)
	var runs sync.WaitGroup
	defer runs.Wait()
	defer stop()
	var logs [2]*bufio.Scanner
	for i := range logs {
		from, to := io.Pipe()
		defer from.Close()
		runs.Go(func() {
			_, err := s.runOnce(ctx, seed, to)
			to.CloseWithError(err)
		})
		logs[i] = bufio.NewScanner(from)
	}
	const shown = 5
	var before []string
	for logs[0].Scan() && logs[1].Scan() {
		one, other := logs[0].Text(), logs[1].Text()
		if one != other {
			return fmt.Sprintf("Two further runs agree up to\n%s\nand go on with\n%s\nor\n%s", strings.Join(before, "\n"), one, other)
		}
		before = append(before[max(0, len(before)-shown+1):], one)
	}
	return "Two further runs agree"
}
