package main

import (
	"errors"
	"fmt"
	"strings"
)

// The interfaces of Go programs that hold ids. Their driver is the program in the folder heldids.
var (
	embedded = iface{name: "Go embedded", offers: []string{offersPrograms}}
	guest    = iface{name: "Go guest", offers: []string{offersPrograms}, guests: true}
)

func programFeatures() []feature {
	work := func(name, item, work string, small int) feature {
		return feature{name: name, item: item, needs: offersPrograms, small: small, prepare: func(t *trial, size int) func() {
			do := func(verb string) error { return t.stage.program.do(fields{"Do": verb, "Work": work, "Size": size}) }
			t.atStop(func() { _ = do("end") }) // the trial has its result
			t.check(func() error { return do("prepare") })
			return func() { t.check(func() error { return do("run") }) }
		}}
	}
	return []feature{
		work("`Hold` and `Release`", "id", "hold", 10),
		work("`Send` to a held id", "message", "send", 10),
		work("`Request` to a held id", "request", "request", 10),
		work("a stored message to an id with `Sync`", "message", "store", 5),
		work("a backlog at a `Hold` with `Sync`", "message", "backlog", 5),
		work("a request that opens its id on demand", "id", "open", 5),
		work("`Dial` and one exchange", "stream", "stream", 5),
	}
}

// do gives a command to the program heldids.
func (in instance) do(command fields) error {
	var failure string
	if err := in.in.Encode(command); err != nil {
		return err
	}
	if err := in.out.Decode(&failure); err != nil || failure == "" {
		return err
	}
	return errors.New(failure)
}

// startProgram starts one process with three nodes, and for guests another process.
func (s *stage) startProgram(r *rig) error {
	program, err := r.program("heldids")
	if err != nil {
		return err
	}
	meshes := strings.Join(freeMeshes(), ",")
	start := func(flags ...string) (err error) {
		if s.program, err = r.instance(program, append(flags, "-meshes", meshes)...); err != nil {
			return err
		}
		return s.program.awaitReady()
	}
	var admins []string
	for i := range serverCount {
		admins = append(admins, freeAddr())
		s.nodes = append(s.nodes, node{name: fmt.Sprint("n", i+1), admin: admins[i]})
	}
	if err := start("-admins", strings.Join(admins, ",")); err != nil {
		return err
	}
	s.servers = processes{s.program.pid}
	if err := errors.Join(awaitVoters(s.nodes), builtIn.bootstrap(s.nodes)); err != nil {
		return err
	}
	if s.guests {
		if err := start(); err != nil {
			return err
		}
		s.clients = processes{s.program.pid}
	}
	s.idleRate = s.servers.lowestRate()
	return nil
}

// programsTable has the processor time of the large inputs, for nodes and guests together.
func programsTable() table {
	var stages [2]*stage
	s := scene{prepare: func(r *rig) (err error) {
		for i, through := range []iface{embedded, guest} {
			if stages[i], err = through.start(r.part()); err != nil {
				return err
			}
			warmUp := programFeatures()[0]
			if _, err := stages[i].cost(warmUp, warmUp.small*largeFactor); err != nil {
				return err
			}
		}
		return nil
	}}
	for _, f := range programFeatures() {
		through := func(i int) probe {
			return func(int) (float64, error) {
				cost, err := stages[i].cost(f, f.small*largeFactor)
				return cost.Total(), err
			}
		}
		s.rows = append(s.rows, costRow{name: f.name, unit: "µs", work: through(0), against: "guests", reference: through(1)})
	}
	return costTable("programs", s)
}
