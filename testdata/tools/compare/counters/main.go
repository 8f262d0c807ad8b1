// Command counters is one instance of a service with counters under load. They keep their counts in the cluster, as those of
// docs/examples/counters do, or in PostgreSQL by the guide's recipe for a database of one's own.
//
// It is also built on the source of 0.10.0, with the tag v0.10. That leaves out the files that need a later release.
//
// It prints "ready" once it has declared its kinds. Each line of its input is a command in JSON, for which it prints a report.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"imroute/node"
	"imroute/node/guest"
	"imroute/node/hold"
	"io"
	"log"
	"os"
	"runtime/pprof"
	"strings"
	"time"
)

const cluster, secret = "compare", "only for a comparison on loopback"

var (
	index    = flag.Int("index", 0, "of this instance, from 0")
	meshes   = flag.String("meshes", "", "mesh addresses of all nodes")
	admins   = flag.String("admins", "", "admin addresses of all nodes, which are then in development mode; may be empty")
	data     = flag.String("data", "", "data folder")
	asGuest  = flag.Bool("guest", false, "be a guest of the nodes at -meshes")
	store    = flag.String("store", "", "URL of PostgreSQL as the cluster's store; empty: the built-in one")
	database = flag.String("database", "", "URL of PostgreSQL for the plain counters; empty: commit in the cluster")
)

// command is a step of a turn. The table commands has its meanings.
type command struct {
	Do string

	Work   string // a key of works
	Prefix string // of the ids, which end in a number
	IDs    int
	Size   int    // of a state, for the work "Resize"
	Keys   bool   // each call has a new key
	Admin  string // the address through which typed calls go by HTTP; empty: they are calls in Go

	Callers        int
	WarmUp, Length time.Duration
	First, Step    int // this instance makes the calls with the numbers First, First+Step and so on
	Calls          int // of all instances

	Profile string // the file for a CPU profile; may be empty
}

// report answers a command.
type report struct {
	All      int             // calls, including those of the warm-up
	Measured int             // those that ended in the measured time
	Took     []time.Duration // of a sample of the measured ones
	Jobs     jobTally
}

var commands = map[string]func(context.Context, hold.Instance, command) (report, error){
	"begin":   beginTurn,
	"load":    callForATime,
	"share":   callShare,
	"jobs":    reportJobs,
	"end":     endTurn,
	"release": releaseCounters,
	"record":  recordBacklogKind,
	"declare": declareBacklogKind,
}

// declarations declare the kinds whose patterns begin with a prefix.
var declarations = []func(ctx context.Context, n hold.Instance, prefix string) error{declarePlain}

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	n, prefix, err := start(ctx)
	if err != nil {
		return err
	}
	for _, declare := range declarations {
		if err := declare(ctx, n, prefix); err != nil {
			return err
		}
	}
	fmt.Println(`"ready"`)
	for in := json.NewDecoder(os.Stdin); ; {
		var c command
		if err := in.Decode(&c); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		do := commands[c.Do]
		if do == nil {
			return fmt.Errorf("unknown command %q", c.Do)
		}
		r, err := do(ctx, n, c)
		if err != nil {
			return fmt.Errorf("%s %s %s: %w", c.Do, c.Work, c.Prefix, err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
			return err
		}
	}
}

// start also returns the prefix of the instance's kinds. Nodes and guests have different ones, so they can share a cluster.
func start(ctx context.Context) (_ hold.Instance, prefix string, err error) {
	if *asGuest {
		g, err := startGuest(ctx)
		return g, "guest-", err
	}
	all := strings.Split(*meshes, ",")
	cfg := node.Config{
		Name: fmt.Sprint("instance-", *index), Data: *data, Mesh: node.Bind{Bind: all[*index]}, Join: all,
		Discover: node.Discover{Cluster: cluster, Secret: secret}, Store: *store,
	}
	if *admins != "" {
		cfg.Dev, cfg.Admin.Bind = true, strings.Split(*admins, ",")[*index]
	}
	n, err := node.Start(ctx, cfg, nil)
	return n, "node-", err
}

func startGuest(ctx context.Context) (*guest.Guest, error) {
	return guest.Start(ctx, guest.Config{Join: strings.Split(*meshes, ","), Cluster: cluster, Secret: secret}, nil)
}

// profile is the file of the running turn's profile, or nil.
var profile *os.File

func beginTurn(_ context.Context, _ hold.Instance, c command) (_ report, err error) {
	jobs.reset()
	if c.Profile == "" {
		return report{}, nil
	}
	if profile, err = os.Create(c.Profile); err != nil {
		return report{}, err
	}
	return report{}, pprof.StartCPUProfile(profile)
}

func endTurn(context.Context, hold.Instance, command) (_ report, err error) {
	if profile != nil {
		pprof.StopCPUProfile()
		err, profile = profile.Close(), nil
	}
	return report{}, err
}
