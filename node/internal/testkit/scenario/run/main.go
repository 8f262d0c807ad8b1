// Command run runs the scenarios for SDKs against a driver: see docs/develop/scenarios.md.
// It exits with 1 if a scenario fails, and with 2 if the run as a whole does.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"syscall"

	"imroute/node/internal/testkit/scenario"
)

func main() {
	cfg := scenario.Config{Stderr: os.Stderr}
	flag.StringVar(&cfg.Imctl, "imctl", cmp.Or(os.Getenv("IMCTL"), "./imctl"), "the `program` that the nodes run; also the variable IMCTL")
	flag.StringVar(&cfg.Dir, "dir", "testdata/scenarios", "the `folder` with the files PROFILE/NAME.txt")
	flag.DurationVar(&cfg.Wait, "wait", 0, "how long one step may take (default 1m)")
	flag.BoolVar(&cfg.Without, "without", false, "take each scenario's rule away from the client, and expect a failure")
	flag.Func("run", "only the scenarios whose PROFILE/NAME matches this `regexp`", func(text string) (err error) {
		cfg.Match, err = regexp.Compile(text)
		return err
	})
	flag.Usage = func() {
		fmt.Fprintf(os.Stderr, "Usage: %s [flags] DRIVER [its arguments]\n", os.Args[0])
		flag.PrintDefaults()
	}
	flag.Parse()
	cfg.Driver = flag.Args()
	os.Exit(run(cfg))
}

func run(cfg scenario.Config) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var passed, failed, skipped int
	err := scenario.Run(ctx, cfg, func(r scenario.Result) {
		fmt.Println(r)
		switch {
		case len(r.Lacks) > 0:
			skipped++
		case r.Err != nil:
			failed++
		default:
			passed++
		}
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 2
	}
	fmt.Printf("%d passed, %d failed, %d skipped\n", passed, failed, skipped)
	return min(failed, 1)
}
