package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

const (
	liveLoad   = "send --pairs 16 --rate 1000"
	storedLoad = "send --ack stored --pairs 16 --window 16 --size 300 --mix"

	// storeMargin is how much earlier the stored messages begin, and how much later they end.
	storeMargin = 400 * time.Millisecond
)

// besideStoreRow measures live messages while their cluster stores messages flat out. Any load slows
// them on a small machine, so the peer is the same cluster while a neighbour does the storing.
func besideStoreRow() row {
	var own, neighbour cluster
	return row{
		name: "`" + liveLoad + "` beside `" + storedLoad + "`", peerName: "a neighbour stores",
		ours: func() (result, error) { return own.liveBeside(&own) },
		peer: func() (result, error) { return own.liveBeside(&neighbour) },
		prepare: func() (func(), error) {
			stop := func() {
				own.stop()
				neighbour.stop()
			}
			err := errors.Join(own.start(19500), neighbour.start(19600))
			if err != nil {
				stop()
			}
			return stop, err
		},
	}
}

// cluster is a running "imctl dev".
type cluster struct {
	process     *exec.Cmd
	addrs, pids []string
}

// start leaves what it has started to stop, also after an error.
func (c *cluster) start(portBase int) error {
	if err := c.launch(*imctl, portBase); err != nil {
		return err
	}
	_, err := bench(*imctl, storedLoad+c.flags()) // the first stored message founds the store
	return err
}

// launch is start without a store.
func (c *cluster) launch(binary string, portBase int) error {
	cmd := exec.Command(binary, "dev", "--no-context", "--output", "json", "--port-base", fmt.Sprint(portBase))
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	c.process = cmd
	if err := c.readNodes(out); err != nil {
		return fmt.Errorf("imctl dev: %w", err)
	}
	return nil
}

func (c *cluster) readNodes(out io.Reader) error {
	var ready struct {
		Nodes []struct {
			Addr string `json:"client_tcp"`
			PID  int    `json:"pid"`
		} `json:"nodes"`
	}
	err := json.NewDecoder(out).Decode(&ready)
	for _, n := range ready.Nodes {
		c.addrs, c.pids = append(c.addrs, n.Addr), append(c.pids, fmt.Sprint(n.PID))
	}
	return err
}

func (c *cluster) stop() {
	if c.process != nil {
		_ = c.process.Process.Signal(os.Interrupt) // it removes its data then
		_ = c.process.Wait()
	}
}

// flags make "imctl bench" use c.
func (c *cluster) flags() string {
	return " --addr " + strings.Join(c.addrs, ",") + " --pids " + strings.Join(c.pids, ",")
}

// liveBeside measures live messages in c while store takes stored ones.
func (c *cluster) liveBeside(store *cluster) (result, error) {
	args := fmt.Sprintf("bench %s%s --warm 0s --duration %v", storedLoad, store.flags(), warmUp+*duration+2*storeMargin)
	stored := make(chan error, 1)
	go func() {
		_, err := output(*imctl, strings.Fields(args)...)
		stored <- err
	}()
	time.Sleep(storeMargin)
	r, err := bench(*imctl, liveLoad+c.flags())
	return r, errors.Join(err, <-stored)
}
