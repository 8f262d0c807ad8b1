package main

import (
	"sync"
	"time"
)

// counterLoad has callers call random ids of a counterCluster.
type counterLoad struct {
	profile string // for the names of profiles
	work    string // as the program names it
	prefix  string // of the ids. It decides their kind, and whether nodes or guests hold them
	ids     int
	callers int
	keys    bool

	opening string // the work with which each id is opened, so that no measured call waits for a start; default: work
	size    int    // of a typed state

	fromGuests bool // the callers are in the guests, and not in the nodes
	byHTTP     bool // the guests are only back ends, and use the HTTP API
	storesJob  bool // a call counts when the job that it has stored has run
	afterMove  bool // all ids get a new holder before each turn
}

// opensAtOnce is for each instance.
const opensAtOnce = 32

// side returns the turns of the load on a shared cluster.
func (l counterLoad) side(cluster func(*rig) (counterCluster, error)) side {
	profile := profilesOf(l.profile)
	var opened sync.Once
	return func(r *rig) (result, error) {
		c, err := cluster(r)
		if err != nil {
			return result{}, err
		}
		if opened.Do(func() { err = l.open(c) }); err == nil && l.afterMove {
			err = l.move(c)
		}
		if err != nil {
			return result{}, err
		}
		return l.turn(c, profile)
	}
}

func (l counterLoad) command() counterCommand {
	return counterCommand{Work: l.work, Prefix: l.prefix, IDs: l.ids, Size: l.size, Keys: l.keys}
}

func (l counterLoad) callersIn(c counterCluster) []instance {
	if l.fromGuests || l.byHTTP {
		return c.guests()
	}
	return c.nodes()
}

// open calls each id once.
func (l counterLoad) open(c counterCluster) error {
	command, jobs := l.command(), 0
	command.Calls, command.Callers = l.ids, opensAtOnce
	if l.opening != "" {
		command.Work = l.opening
	} else if l.storesJob {
		jobs = l.ids
	}
	_, _, err := c.metered(noProfiles, func() error {
		if err := share(l.callersIn(c), command); err != nil {
			return err
		}
		_, err := c.awaitJobs(jobs)
		return err
	})
	return err
}

// move gives each id a new holder just after a commit, as a deploy under load does.
func (l counterLoad) move(c counterCluster) error {
	if err := l.open(c); err != nil {
		return err
	}
	if err := tellAll(c.instances, counterCommand{Do: "release", Prefix: l.prefix}); err != nil {
		return err
	}
	return l.open(c)
}

func (l counterLoad) turn(c counterCluster, profile profileNames) (result, error) {
	var all counts
	var untilLastJob time.Duration
	servers, clients, err := c.metered(profile, func() error {
		callers, began := l.callersIn(c), time.Now()
		reports, err := tell(callers, func(i int) counterCommand {
			command := l.command()
			command.Do, command.WarmUp, command.Length = "load", warmUp, *duration
			command.Callers = (l.callers + i) / len(callers)
			if l.byHTTP {
				command.Admin = c.admins[i]
			}
			return command
		})
		for _, r := range reports {
			all.add(r.counts)
		}
		if err != nil || !l.storesJob {
			return err
		}
		jobs, err := c.awaitJobs(all.All)
		untilLastJob = jobs.Last.Sub(began)
		return err
	})
	if err != nil {
		return result{}, err
	}
	got, err := all.result(servers, clients)
	if l.storesJob { // so nothing is gained by storing jobs faster than they run
		got.Rate = float64(all.All) / untilLastJob.Seconds()
	}
	return got, err
}

// backlog is jobs that were stored while their kind had no instance.
type backlog struct {
	ids, jobs int
	prefix    string // of a kind of its own
}

// storesAtOnce is for each instance.
const storesAtOnce = 128

func storeBacklog(c counterCluster, ids, jobs int) (backlog, error) {
	b := backlog{ids: ids, jobs: jobs, prefix: "backlog-" + fresh() + "-"}
	if err := tellAll(c.nodes()[:1], counterCommand{Do: "record", Prefix: b.prefix}); err != nil {
		return b, err
	}
	err := share(c.nodes(), counterCommand{Work: "job", Prefix: b.prefix, IDs: ids, Calls: jobs, Callers: storesAtOnce})
	c.servers.awaitRest(restLimit)
	return b, err
}

// work has some instances declare the kind. The time counts from the opening of the first id to the last job.
func (b backlog) work(c counterCluster, holders []instance, profile profileNames) (result, error) {
	var done jobTally
	servers, clients, err := c.metered(profile, func() (err error) {
		if err = tellAll(holders, counterCommand{Do: "declare", Prefix: b.prefix}); err == nil {
			done, err = c.awaitJobs(b.jobs)
		}
		return err
	})
	jobs := float64(b.jobs)
	return result{Rate: jobs / done.Last.Sub(done.Opened).Seconds(), ServerCPU: servers / jobs, LoadCPU: clients / jobs}, err
}
