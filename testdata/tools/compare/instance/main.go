// Command instance is one process of a device gateway under load, built on imroute or on Redis. Its devices answer
// each command with the command itself.
//
// It is also built on the source of the last release, so it uses only what that release has.
//
// It prints "ready" once it has its devices. Each line of its input is a load in JSON, for which it prints a report.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"runtime/pprof"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	devicesEach = 1000
	commandSize = 128
)

var (
	index   = flag.Int("index", 0, "of this instance, from 0")
	redis   = flag.String("redis", "", "address of Redis; empty: use imroute")
	meshes  = flag.String("meshes", "", "mesh addresses of all instances")
	data    = flag.String("data", "", "data folder")
	asGuest = flag.Bool("guest", false, "be a guest of the nodes at -meshes")
)

// gateway is what both systems are measured through.
type gateway interface {
	attach(ctx context.Context, device string) error
	request(ctx context.Context, device string, command []byte) ([]byte, error)
	where(ctx context.Context, device string) (instance string, err error)
}

type load struct {
	Where          bool // look devices up, instead of sending them commands
	Callers        int
	To             []int // the indexes of the instances whose devices are called
	WarmUp, Length time.Duration
	Profile        string // the file for a CPU profile; may be empty
}

// report counts the calls of a load.
type report struct {
	All      int             // including those of the warm-up
	Measured int             // those that ended in the measured time
	Took     []time.Duration // of a sample of the measured ones
}

const sampled = 7

func main() {
	flag.Parse()
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	start := startImroute
	if *redis != "" {
		start = startRedis
	}
	g, err := start(ctx)
	if err != nil {
		return err
	}
	var logins errgroup.Group
	for _, device := range devicesOf(*index) {
		logins.Go(func() error { return g.attach(ctx, device) })
	}
	if err := logins.Wait(); err != nil {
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
		r, err := l.measure(ctx, g)
		if err != nil {
			return err
		}
		if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
			return err
		}
	}
}

func devicesOf(instances ...int) (devices []string) {
	for _, instance := range instances {
		for i := range devicesEach {
			devices = append(devices, "device-"+strconv.Itoa(instance*devicesEach+i))
		}
	}
	return devices
}

func (l load) measure(ctx context.Context, g gateway) (all report, err error) {
	devices := devicesOf(l.To...)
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
			r, err := l.call(ctx, g, devices, rand.New(rand.NewPCG(uint64(*index), uint64(caller))), began)
			mu.Lock()
			defer mu.Unlock()
			all.All, all.Measured, all.Took = all.All+r.All, all.Measured+r.Measured, append(all.Took, r.Took...)
			return err
		})
	}
	time.Sleep(l.WarmUp + l.Length) // the profile of an instance without callers covers the load too
	err = callers.Wait()
	return all, err
}

// call makes one call after another, each to a random device.
func (l load) call(ctx context.Context, g gateway, devices []string, random *rand.Rand, began time.Time) (r report, err error) {
	command := make([]byte, commandSize)
	for sent := time.Since(began); sent < l.WarmUp+l.Length; {
		device := devices[random.IntN(len(devices))]
		command[0]++
		if err := l.callOnce(ctx, g, device, command); err != nil {
			return r, fmt.Errorf("%s: %w", device, err)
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

func (l load) callOnce(ctx context.Context, g gateway, device string, command []byte) error {
	if l.Where {
		instance, err := g.where(ctx, device)
		if err == nil && instance == "" {
			return errors.New("no instance has it")
		}
		return err
	}
	answer, err := g.request(ctx, device, command)
	if err == nil && !slices.Equal(answer, command) {
		return errors.New("the answer is that of another command")
	}
	return err
}
