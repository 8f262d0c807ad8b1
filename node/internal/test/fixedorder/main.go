// Command fixedorder runs a test in virtual time so that a seed decides all of it, and searches for a seed that fails.
// README.md explains how.
//
//	go run ./node/internal/test/fixedorder [flags] PACKAGE TEST [-args FLAGS OF THE TEST]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	s := search{out: out}
	flags := flag.NewFlagSet("go run ./node/internal/test/fixedorder [flags] PACKAGE TEST [-args FLAGS OF THE TEST]", flag.ContinueOnError)
	flags.Uint64Var(&s.first, "seed", 0, "the first seed; default: a random one")
	flags.Uint64Var(&s.seeds, "seeds", 0, "how many seeds to try; default: one, or as many as -for allows")
	flags.DurationVar(&s.length, "for", 0, "start no further seed after this time")
	flags.BoolVar(&s.stalls, "stalls", true, "stall goroutines at locks and channels")
	flags.IntVar(&s.runs, "runs", 1, "run each seed so often, and fail if the traces differ")
	flags.IntVar(&s.workers, "workers", runtime.GOMAXPROCS(0), "how many seeds run at once")
	flags.Int64Var(&s.memoryMiB, "memory", defaultMemoryMiB, "fail a seed that takes more MiB, on Linux")
	flags.BoolVar(&s.keepGoing, "keep-going", false, "do not stop at the first failing seed")
	flags.BoolVar(&s.verbose, "v", false, "show the output of passing seeds too")
	if err := flags.Parse(args); err != nil {
		return err
	}
	names := flags.Args()
	if i := slices.Index(names, "-args"); i >= 0 {
		names, s.testFlags = names[:i], names[i+1:]
	}
	if len(names) != 2 {
		flags.Usage()
		return errors.New("want the flags first, and then a package and a pattern for its tests")
	}
	if s.runs < 1 || s.workers < 1 || s.memoryMiB < 1 {
		return errors.New("-runs, -workers and -memory must be at least 1")
	}
	if s.first == 0 && isGiven(flags, "seed") {
		return errors.New("seeds begin at 1; leave out -seed for a random one")
	}
	s.pkg, s.test = names[0], names[1]
	if s.first == 0 {
		s.first = uint64(rand.Uint32()) + 1
	}
	if s.seeds == 0 && s.length == 0 {
		s.seeds = 1
	}

	work, err := os.MkdirTemp("", "imroute-order-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if s.binary, err = build(ctx, s.pkg, work, out); err != nil {
		return err
	}
	if s.runs > 1 && !s.binary.fixed {
		return fmt.Errorf("-runs has no traces to compare: %w", errMisfit)
	}
	return s.run(ctx)
}

func isGiven(flags *flag.FlagSet, name string) (given bool) {
	flags.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	return given
}
