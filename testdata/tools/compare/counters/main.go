// Command counters is one instance of a service with counters under load. They keep their counts in the cluster, as those of
// docs/examples/counters do, or in PostgreSQL by the guide's recipe for a database of one's own.
//
// It prints "ready" once it has declared its kind. Each line of its input is a load in JSON, for which it prints a report.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"imroute/node"
	"imroute/node/client"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const counters = 1000

var (
	index    = flag.Int("index", 0, "of this instance, from 0")
	meshes   = flag.String("meshes", "", "mesh addresses of all instances")
	data     = flag.String("data", "", "data folder")
	database = flag.String("database", "", "URL of PostgreSQL; empty: commit in the cluster")
)

// load and report are those of the program in the folder instance.
type (
	load struct {
		Callers        int
		WarmUp, Length time.Duration
		Profile        string
		Fill           int // in place of calls, leave so many closed ids in the store
	}
	report struct {
		All, Measured int
		Took          []time.Duration
	}
)

const sampled = 7

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	kind := node.Kind{Pattern: "counter-*", Open: openCommitting}
	if *database != "" {
		if kind.Open, err = inDatabase(ctx, *database); err != nil {
			return err
		}
	}
	all := strings.Split(*meshes, ",")
	n, err := node.Start(ctx, node.Config{
		Name: fmt.Sprint("instance-", *index), Data: *data, Mesh: node.Bind{Bind: all[*index]}, Join: all,
		Discover: node.Discover{Cluster: "compare", Secret: "only for a comparison on loopback"},
	}, nil)
	if err != nil {
		return err
	}
	if err := n.Declare(ctx, kind); err != nil {
		return err
	}
	fmt.Println(`"ready"`)
	for in, first := json.NewDecoder(os.Stdin), true; ; first = false {
		var l load
		if err := in.Decode(&l); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if l.Fill > 0 {
			err = fillShare(ctx, n, l.Fill, len(all))
		} else if first {
			err = openShare(ctx, n, len(all))
		}
		r, failed := l.measure(ctx, n)
		if err := errors.Join(err, failed, json.NewEncoder(os.Stdout).Encode(r)); err != nil {
			return err
		}
	}
}

func openCommitting(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	n, _ := strconv.Atoi(string(state))
	return node.Handler{Message: func(m node.Message) {
		n++
		count := []byte(strconv.Itoa(n))
		_ = h.Commit(m, count, count) // the caller gets the error
	}}, err
}

func increment(ctx context.Context, n *node.Node, counter int) error {
	_, err := n.Request(ctx, client.ToClient("counter-"+strconv.Itoa(counter)), nil, client.WithTimeout(time.Minute))
	return err
}

// openShare opens this instance's part of the counters, so that no measured call waits for a start.
func openShare(ctx context.Context, n *node.Node, instances int) error {
	var calls errgroup.Group
	calls.SetLimit(32)
	for counter := *index; counter < counters; counter += instances {
		calls.Go(func() error { return increment(ctx, n, counter) })
	}
	return calls.Wait()
}

// fillShare gives this instance's part of some ids a state, and an alarm for tomorrow.
func fillShare(ctx context.Context, n *node.Node, ids, instances int) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(512)
	for i := *index; i < ids && ctx.Err() == nil; i += instances {
		calls.Go(func() (err error) {
			for range fillAttempts {
				if err = fillID(ctx, n, "closed-"+strconv.Itoa(i)); err == nil {
					break
				}
			}
			return err
		})
	}
	return calls.Wait()
}

// fillAttempts lets the preparation, which takes minutes, outlast a stall of the machine.
const fillAttempts = 3

// fillID gives an id a state and a scheduled message. A retry replaces both.
func fillID(ctx context.Context, n *node.Node, id string) error {
	h, err := n.Hold(ctx, id, node.Handler{Message: func(node.Message) {}})
	if err != nil {
		return err
	}
	_, err = n.Send(ctx, id, nil, client.Schedule("alarm", time.Now().Add(24*time.Hour)), client.WithTimeout(time.Minute))
	return errors.Join(err, h.Save(ctx, []byte(id)), h.Release())
}

func (l load) measure(ctx context.Context, n *node.Node) (all report, err error) {
	if l.Profile != "" {
		file, err := os.Create(l.Profile)
		if err != nil {
			return all, err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return all, err
		}
		defer pprof.StopCPUProfile()
	}
	var mu sync.Mutex
	var callers errgroup.Group
	began := time.Now()
	for caller := range l.Callers {
		callers.Go(func() error {
			r, err := l.call(ctx, n, rand.New(rand.NewPCG(uint64(*index), uint64(caller))), began)
			mu.Lock()
			defer mu.Unlock()
			all.All, all.Measured, all.Took = all.All+r.All, all.Measured+r.Measured, append(all.Took, r.Took...)
			return err
		})
	}
	err = callers.Wait()
	return all, err
}

// call makes one call after another, each to a random counter.
func (l load) call(ctx context.Context, n *node.Node, random *rand.Rand, began time.Time) (r report, err error) {
	for sent := time.Since(began); sent < l.WarmUp+l.Length; {
		if err := increment(ctx, n, random.IntN(counters)); err != nil {
			return r, err
		}
		r.All++
		now := time.Since(began)
		if now >= l.WarmUp && now < l.WarmUp+l.Length {
			if r.Measured++; r.Measured%sampled == 1 {
				r.Took = append(r.Took, now-sent)
			}
		}
		sent = now
	}
	return r, nil
}
