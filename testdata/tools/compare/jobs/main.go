// Command jobs is one process of a work queue under load, built on imroute or on JetStream. It stores jobs under random
// keys, and does its share of all jobs.
//
// It prints "ready" once it takes jobs. Each line of its input is a load in JSON, for which it prints a report.
package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	keys    = 1000
	jobSize = 128
	sampled = 7
	// drained is how long no job must have come before the queue counts as empty.
	drained = 200 * time.Millisecond
)

var (
	index   = flag.Int("index", 0, "of this instance, from 0")
	servers = flag.String("nats", "", "addresses of NATS; empty: use imroute")
	meshes  = flag.String("meshes", "", "mesh addresses of all instances")
	data    = flag.String("data", "", "data folder")
)

// storing stores a job, and returns when a majority has it on disk.
type storing func(ctx context.Context, key string, job []byte) error

type load struct {
	Callers        int
	WarmUp, Length time.Duration
	Profile        string // the file for a CPU profile; may be empty
}

// report counts the jobs that this instance has done.
type report struct {
	All      int
	Measured int             // All, scaled from the time until the last one to the load's Length
	Took     []time.Duration // from the sending of some jobs to their handlers
}

// worker does the jobs, which carry the time of their sending.
type worker struct {
	mu   sync.Mutex
	done report
	last time.Time
}

func (w *worker) do(job []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = time.Now()
	if w.done.All++; w.done.All%sampled == 1 {
		w.done.Took = append(w.done.Took, w.last.Sub(time.Unix(0, int64(binary.BigEndian.Uint64(job)))))
	}
}

// drain waits until the queue is empty. That time counts, so a system gains nothing by storing faster than it works.
func (w *worker) drain(began time.Time, length time.Duration) (r report) {
	for before := -1; before != r.All; {
		time.Sleep(drained)
		w.mu.Lock()
		before, r = r.All, w.done
		r.Measured = int(float64(r.All) * length.Seconds() / w.last.Sub(began).Seconds())
		if before == r.All {
			w.done = report{}
		}
		w.mu.Unlock()
	}
	return r
}

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	start := startImroute
	if *servers != "" {
		start = startJetStream
	}
	var w worker
	store, err := start(ctx, w.do)
	if err != nil {
		return err
	}
	fmt.Println(`"ready"`)
	for in := json.NewDecoder(os.Stdin); ; {
		var l load
		if err := in.Decode(&l); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		began := time.Now()
		if err := l.send(ctx, store); err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(w.drain(began, l.Length)); err != nil {
			return err
		}
	}
}

// send has each caller store one job after another.
func (l load) send(ctx context.Context, store storing) error {
	if l.Profile != "" {
		file, err := os.Create(l.Profile)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	var callers errgroup.Group
	end := time.Now().Add(l.WarmUp + l.Length)
	for range l.Callers {
		callers.Go(func() (err error) {
			for job := make([]byte, jobSize); err == nil && time.Now().Before(end); {
				binary.BigEndian.PutUint64(job, uint64(time.Now().UnixNano()))
				err = store(ctx, strconv.Itoa(rand.IntN(keys)), job)
			}
			return err
		})
	}
	return callers.Wait()
}
