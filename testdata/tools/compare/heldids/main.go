// Command heldids is the driver of "make costs" for Go programs that hold ids. It is either three nodes, of which two
// do the work, or two guests.
//
// It prints "ready" once it has started. Each line of its input is a command in JSON, which it answers with
// the text of an error, or with an empty string.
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
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	cluster, secret = "compare", "only for a comparison on loopback"
	commandTimeout  = time.Minute
)

var (
	data   = flag.String("data", "", "data folder")
	meshes = flag.String("meshes", "", "mesh addresses of the three nodes")
	admins = flag.String("admins", "", "admin addresses of the three nodes; empty: be two guests of those nodes")
)

// command prepares some work of a size, runs the prepared work, or releases its ids.
type command struct {
	Do   string // prepare, run or end
	Work string
	Size int
}

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	instances, err := start(ctx)
	if err != nil {
		return err
	}
	p := &pair{caller: instances[1], holder: instances[2]}
	if err := p.holder.Declare(ctx, p.kind()); err != nil {
		return err
	}
	fmt.Println(`"ready"`)
	for in := json.NewDecoder(os.Stdin); ; {
		var c command
		if err := in.Decode(&c); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		answer := ""
		if err := p.do(ctx, c); err != nil {
			answer = err.Error()
		}
		if err := json.NewEncoder(os.Stdout).Encode(answer); err != nil {
			return err
		}
	}
}

// start returns an instance for each node. The first node has no guest.
func start(ctx context.Context) ([]hold.Instance, error) {
	join := strings.Split(*meshes, ",")
	instances := make([]hold.Instance, len(join))
	var starting errgroup.Group
	for i, mesh := range join {
		starting.Go(func() (err error) {
			switch name := fmt.Sprint("n", i+1); {
			case *admins != "":
				instances[i], err = node.Start(ctx, node.Config{
					Name: name, Data: filepath.Join(*data, name), Dev: true, Join: join,
					Mesh: node.Bind{Bind: mesh}, Admin: node.Bind{Bind: strings.Split(*admins, ",")[i]},
					Discover: node.Discover{Cluster: cluster, Secret: secret},
					Timings:  node.Timings{Lease: time.Minute, Quiet: 2 * time.Minute}, // for the pauses of a busy machine
				}, nil)
			case i > 0:
				instances[i], err = guest.Start(ctx, guest.Config{Join: []string{mesh}, Cluster: cluster, Secret: secret}, nil)
			}
			return err
		})
	}
	return instances, starting.Wait()
}

func (p *pair) do(ctx context.Context, c command) (err error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	switch {
	case c.Do == "prepare":
		p.step, err = p.prepare(ctx, c.Work, c.Size)
		return err
	case c.Do == "run" && p.step != nil:
		return p.step(ctx)
	case c.Do == "end":
		return p.releaseAll()
	}
	return fmt.Errorf("unexpected command %q", c.Do)
}
