package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// search tries consecutive seeds.
type search struct {
	pkg, test    string
	testFlags    []string
	binary       binary
	first, seeds uint64
	length       time.Duration
	runs         int
	workers      int
	memoryMiB    int64
	stalls       bool
	keepGoing    bool
	verbose      bool

	mu     sync.Mutex
	out    io.Writer
	passed int
	failed []uint64
}

func (s *search) run(interrupted context.Context) error {
	ctx, stop := context.WithCancel(interrupted)
	defer stop()
	began := time.Now()
	var taken atomic.Uint64
	var workers sync.WaitGroup
	for range s.workers {
		workers.Go(func() {
			for ctx.Err() == nil && (s.length == 0 || time.Since(began) < s.length) {
				i := taken.Add(1) - 1
				if s.seeds > 0 && i >= s.seeds {
					return
				}
				output, err := s.try(ctx, s.first+i)
				if ctx.Err() != nil {
					return
				}
				s.report(s.first+i, output, err)
				if err != nil && !s.keepGoing {
					stop()
				}
			}
		})
	}
	workers.Wait()
	fmt.Fprintf(s.out, "%d seeds from %d on passed in %v\n", s.passed, s.first, time.Since(began).Round(time.Second))
	if len(s.failed) > 0 {
		return fmt.Errorf("failed seeds: %v", s.failed)
	}
	return interrupted.Err()
}

// try runs a seed as often as asked, and returns the output of its last run.
func (s *search) try(ctx context.Context, seed uint64) (output string, err error) {
	var first string
	for i := range s.runs {
		if output, err = s.runOnce(ctx, seed, nil); err != nil {
			return output, err
		}
		if i == 0 {
			first = traceOf(output)
		} else if traceOf(output) != first {
			return output, fmt.Errorf("run %d has not the trace of the first, %s. %s", i+1, first, s.firstDifference(ctx, seed))
		}
	}
	if !strings.Contains(output, "--- PASS: ") || s.binary.fixed && first == "" {
		return output, errors.New("no test has run in virtual time")
	}
	return output, nil
}

func (s *search) report(seed uint64, output string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.verbose {
		fmt.Fprint(s.out, output)
	}
	if err != nil {
		s.failed = append(s.failed, seed)
		fmt.Fprintf(s.out, "seed %d failed: %v\nTo repeat it: %s\n", seed, err, s.command(seed))
		return
	}
	s.passed++
	fmt.Fprintln(s.out, "seed", seed, "passed", traceOf(output))
}

// command returns the shell's command for one seed, with the variables that tests read.
func (s *search) command(seed uint64) string {
	var words []string
	for _, variable := range slices.Sorted(slices.Values(inherited())) {
		if name, value, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "IMROUTE_") {
			words = append(words, name+"="+quote(value))
		}
	}
	words = append(words, fmt.Sprint("go run ./node/internal/test/fixedorder -seed ", seed))
	if !s.stalls {
		words = append(words, "-stalls=false")
	}
	if s.memoryMiB != defaultMemoryMiB {
		words = append(words, fmt.Sprint("-memory ", s.memoryMiB))
	}
	if s.runs > 1 {
		words = append(words, fmt.Sprint("-runs ", s.runs))
	}
	words = append(words, s.pkg, quote(s.test))
	if len(s.testFlags) > 0 {
		words = append(words, "-args")
	}
	for _, word := range s.testFlags {
		words = append(words, quote(word))
	}
	return strings.Join(words, " ")
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// inherited is the environment without the variable that chooses the seed.
func inherited() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "IMROUTE_SEED=") })
}
