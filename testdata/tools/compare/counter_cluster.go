package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// counterCommand and counterReport are those of the program in the folder counters.
type (
	counterCommand struct {
		Do                 string
		Work, Prefix       string
		IDs, Size          int
		Keys               bool
		Admin              string
		Callers            int
		WarmUp, Length     time.Duration
		First, Step, Calls int
		Profile            string
	}
	counterReport struct {
		counts
		Jobs jobTally
	}
	jobTally struct {
		Done         int
		Opened, Last time.Time
	}
)

// counterSetup says how to start a cluster of that program.
type counterSetup struct {
	system   string // for the names of profiles
	program  func(*rig) (string, error)
	guests   int    // each at a node of its own
	admin    bool   // the nodes serve the HTTP API
	postgres string // the program's flag that gets the URL of a new database, or ""
}

// counterCluster is three instances that are nodes, and then its guests.
type counterCluster struct {
	gateway
	admins []string
}

func sharedCounters() func(*rig) (string, error) {
	return shared(func(r *rig) (string, error) { return r.program("counters") })
}

func (s counterSetup) start(r *rig) (c counterCluster, err error) {
	meshes := freeMeshes()
	flags := []string{"-meshes", strings.Join(meshes, ",")}
	if s.admin {
		c.admins = []string{freeAddr(), freeAddr(), freeAddr()}
		flags = append(flags, "-admins", strings.Join(c.admins, ","))
	}
	if s.postgres != "" {
		url, err := r.postgres()
		if err != nil {
			return c, err
		}
		flags = append(flags, s.postgres, url)
	}
	c.system = s.system
	if _, err := c.add(r, s.program, serverCount, flags...); err != nil {
		return c, err
	}
	c.servers = slices.Clone(r.servers)
	time.Sleep(votesWait) // the store then begins with three replicas
	for _, mesh := range meshes[:s.guests] {
		guest, err := c.add(r, s.program, 1, "-guest", "-meshes", mesh)
		if err != nil {
			return c, err
		}
		c.clients = append(c.clients, guest...)
	}
	return c, nil
}

func (c counterCluster) nodes() []instance { return c.instances[:serverCount] }

func (c counterCluster) guests() []instance { return c.instances[serverCount:] }

// tell gives each instance its command, and waits for all reports.
func tell(instances []instance, command func(i int) counterCommand) (reports []counterReport, _ error) {
	for i, in := range instances {
		if err := in.in.Encode(command(i)); err != nil {
			return nil, err
		}
	}
	reports = make([]counterReport, len(instances))
	for i, in := range instances {
		if err := in.out.Decode(&reports[i]); err != nil {
			return nil, fmt.Errorf("an instance has failed: %w", err)
		}
	}
	return reports, nil
}

func tellAll(instances []instance, command counterCommand) error {
	_, err := tell(instances, func(int) counterCommand { return command })
	return err
}

// share divides the Calls of a command among some instances. Each has Callers at a time.
func share(instances []instance, command counterCommand) error {
	_, err := tell(instances, func(i int) counterCommand {
		command.Do, command.First, command.Step = "share", i, len(instances)
		return command
	})
	return err
}

// metered returns the microseconds of processor time that the servers and the clients use for some work.
func (c counterCluster) metered(profile profileNames, work func() error) (servers, clients float64, err error) {
	files, err := profile(c.system, len(c.instances))
	if err != nil {
		return 0, 0, err
	}
	if _, err := tell(c.instances, func(i int) counterCommand { return counterCommand{Do: "begin", Profile: files[i]} }); err != nil {
		return 0, 0, err
	}
	inServers, inClients := c.servers.startMeter(), c.clients.startMeter()
	if err := work(); err != nil {
		return 0, 0, err
	}
	servers, clients = inServers(), inClients()
	return servers, clients, tellAll(c.instances, counterCommand{Do: "end"})
}

// jobsPoll is long enough for the polls to cost nothing that shows. The instances note the times themselves.
const jobsPoll = 50 * time.Millisecond

// awaitJobs waits until the instances have done so many jobs in this turn, for as long as they make progress.
func (c counterCluster) awaitJobs(jobs int) (all jobTally, _ error) {
	for progress := time.Now(); all.Done < jobs; {
		time.Sleep(jobsPoll)
		reports, err := tell(c.instances, func(int) counterCommand { return counterCommand{Do: "jobs"} })
		if err != nil {
			return all, err
		}
		before := all.Done
		if all = sumOfJobs(reports); all.Done > before {
			progress = time.Now()
		} else if time.Since(progress) > patience {
			return all, fmt.Errorf("only %d of %d jobs have run", all.Done, jobs)
		}
	}
	if all.Done > jobs {
		return all, errors.New("a job has run twice")
	}
	return all, nil
}

func sumOfJobs(reports []counterReport) (all jobTally) {
	for _, r := range reports {
		all.Done += r.Jobs.Done
		if opened := r.Jobs.Opened; all.Opened.IsZero() || !opened.IsZero() && opened.Before(all.Opened) {
			all.Opened = opened
		}
		if r.Jobs.Last.After(all.Last) {
			all.Last = r.Jobs.Last
		}
	}
	return all
}
