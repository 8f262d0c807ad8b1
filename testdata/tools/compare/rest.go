package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

var (
	restTime    = flag.Duration("rest", 10*time.Second, "measured time of a run at rest; clients ping every 10 s")
	idleClients = flag.Int("clients", 15_000, "idle TLS clients")
)

// settling lets servers finish what follows their start, such as the search for the largest packet.
const settling = 10 * time.Second

// diskTime is the measured time of a turn for disk writes, which are rare.
const diskTime = 30 * time.Second

// restScenes measure servers that have nothing to do. They need the counters of Linux.
func restScenes() []scene {
	if runtime.GOOS != "linux" {
		return nil
	}
	return []scene{noClientScene(), idleClientsScene(), idleIDsScene()}
}

// noClientScene watches both clusters at the same time, since neither keeps the other from running.
func noClientScene() scene {
	var ours, peers []string // process ids
	prepare := func(r *rig) (err error) {
		if ours, err = r.restingCluster(*imctl, 19500); err != nil {
			return err
		}
		if *release != "" {
			peers, err = r.restingCluster(*release, 19600)
		} else {
			peers, err = r.restingNATS()
		}
		time.Sleep(settling)
		return err
	}
	perSecond := func(read counter, over time.Duration, scale float64) [2]probe {
		return twoProbes(func() ([2]float64, error) { return growthOf(read, over, scale, [2][]string{ours, peers}) })
	}
	cpu, disk := perSecond(cpuNanos, *restTime, 1e-6), perSecond(writtenBytes, diskTime, 24*60*60/1e6)
	cpuRow := growthRow{
		name: "processor time of a node with a store and no client", unit: "millicores",
		against: "NATS with JetStream", work: cpu[0], reference: cpu[1],
	}
	diskRow := growthRow{name: "disk writes of a node with a store and no client", unit: "MB per day", work: disk[0]}
	if *release != "" {
		cpuRow.against, diskRow.against, diskRow.reference = "the release", "the release", disk[1]
	}
	return scene{prepare: prepare, rows: []growthRow{cpuRow, diskRow}}
}

// restingCluster starts three nodes, and stores a few messages.
func (r *rig) restingCluster(binary string, portBase int) (pids []string, err error) {
	var c cluster
	r.atStop(c.stop)
	if err := c.launch(binary, portBase); err != nil {
		return nil, err
	}
	_, err = bench(binary, "send --ack stored --pairs 3 --rate 10"+c.flags())
	return c.pids, err
}

// restingNATS starts three servers, and waits until JetStream answers.
func (r *rig) restingNATS() (pids []string, err error) {
	var s servers
	r.atStop(s.stop)
	if err := s.start(true); err != nil {
		return nil, err
	}
	for _, p := range s.processes {
		pids = append(pids, fmt.Sprint(p.Process.Pid))
	}
	conn, err := s.connect(0)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	return pids, eventually(func() error {
		_, err := js.AccountInfo(context.Background()) // it has a time-out of its own
		return err
	})
}

// counter reads a figure of a process that only grows.
type counter func(pid string) (float64, error)

// growthOf returns by how much a counter grows per second and process on each side, times scale.
func growthOf(read counter, over time.Duration, scale float64, sides [2][]string) (rates [2]float64, err error) {
	add := func(factor float64) {
		for side, pids := range sides {
			for _, pid := range pids {
				figure, failure := read(pid)
				rates[side] += factor * figure / float64(len(pids))
				err = errors.Join(err, failure)
			}
		}
	}
	add(-scale / over.Seconds())
	time.Sleep(over)
	add(scale / over.Seconds())
	return rates, err
}

func writtenBytes(pid string) (float64, error) {
	return numberAfter("\nwrite_bytes:", "/proc/"+pid+"/io")
}

func numberAfter(label, path string) (number float64, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	_, after, _ := strings.Cut(string(text), label)
	_, err = fmt.Sscan(after, &number)
	return number, err
}

func idleClientsScene() scene {
	r := growthRow{
		name: fmt.Sprintf("processor time of three nodes with %s idle TLS clients", thousands(*idleClients)),
		unit: "millicores", work: idleClientsProbe(*imctl),
	}
	if *release != "" {
		r.against, r.reference = "the release", idleClientsProbe(*release)
	}
	return scene{rows: []growthRow{r}}
}

func idleClientsProbe(binary string) probe {
	return func(int) (float64, error) {
		args := fmt.Sprintf("bench idle --output json --transport ws --tls --clients %d --warm %v --duration %v",
			*idleClients, settling, *restTime)
		out, err := output(binary, strings.Fields(args)...)
		if err != nil {
			return 0, err
		}
		var r struct {
			Idle struct {
				Millicores float64 `json:"server_cpu_ms_per_s"`
			} `json:"idle"`
		}
		err = json.Unmarshal(out, &r)
		return r.Idle.Millicores, err
	}
}
