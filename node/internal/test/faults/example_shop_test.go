package faults

import (
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// shopProcesses are three instances of the example shop, with their customers.
type shopProcesses struct {
	*shop

	random  *rand.Rand
	path    string
	addrs   []string
	args    [][]string
	running []*child.Process
	client  http.Client
	calls   atomic.Int64
}

// startShop starts the instances and their customers. args returns the flags by which an instance finds its cluster.
func startShop(t *testing.T, seed uint64, args func(i int) []string) *shopProcesses {
	s := &shopProcesses{random: rand.New(rand.NewPCG(seed, 11)), path: buildExample(t, "shop"), running: make([]*child.Process, 3)}
	s.shop = newShop(t, s.serve)
	s.client.Transport = &http.Transport{DisableKeepAlives: true} // with an idle connection, it would retry by itself
	carrier := httptest.NewServer(&s.carrier)
	t.Cleanup(carrier.Close)
	for i := range s.running {
		s.addrs = append(s.addrs, ports.Free(t))
		s.args = append(s.args, append(args(i), "-listen", s.addrs[i], "-cluster", programsCluster, "-carrier", carrier.URL))
	}
	s.start(0, 1, 2)
	t.Cleanup(s.open(seed))
	s.awaitSales("at first")
	return s
}

// start returns when these instances are ready, and any one may fail.
func (s *shopProcesses) start(instances ...int) {
	for _, i := range instances {
		cmd := exec.Command(s.path, s.args[i]...)
		cmd.Env = append(cmd.Environ(), "IMROUTE_SECRET="+programsSecret)
		s.running[i] = startCommand(s.t, cmd)
	}
	for _, i := range instances {
		awaitLine(s.t, s.running[i], "ready")
	}
	awaitAllReady(s.t, s.addrs)
}

// serve calls the instances in turn, as a load balancer would.
func (s *shopProcesses) serve(r *http.Request) (int, []byte, error) {
	r.URL.Host = s.addrs[int(s.calls.Add(1))%len(s.addrs)]
	response, err := s.client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return response.StatusCode, body, err
}

// strike causes a fault at a random moment, and waits until the shop sells again.
func (s *shopProcesses) strike(what string, fault func()) {
	time.Sleep(time.Duration(s.random.Int64N(int64(time.Second))))
	s.t.Log(what)
	s.rush()
	fault()
	s.awaitSales("after " + what)
}

// strikeInstances kills, pauses and deploys them.
func (s *shopProcesses) strikeInstances() {
	victims := s.random.Perm(len(s.running))
	for _, i := range victims[:2] {
		s.strike("a kill", func() {
			s.running[i].Kill()
			s.start(i)
		})
	}
	s.strike("a pause", func() {
		process := s.running[victims[2]].Cmd.Process
		s.ok(pauseProcess(process))
		time.Sleep(2 * DefaultTimings().Lease)
		s.ok(resumeProcess(process))
		awaitAllReady(s.t, s.addrs)
	})
	s.strike("a rolling deploy", func() {
		for i, p := range s.running {
			s.ok(p.Terminate())
			s.ok(wait.Within(startWait, wait.True(func() bool { return !p.Running() })))
			s.start(i)
		}
	})
	s.strike("a kill of all", func() {
		for _, p := range s.running {
			p.Kill()
		}
		s.start(victims...)
	})
}

func (s *shopProcesses) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// Each instance is a node. For guests, see shopFaults.
func TestExampleShop(t *testing.T) {
	tier.Long(t, "real processes take a minute")
	if !supported {
		t.Skip("pausing a process needs Linux")
	}
	run := func(t *testing.T, store string) {
		meshes, data := []string{ports.Free(t), ports.Free(t), ports.Free(t)}, t.TempDir()
		s := startShop(t, seed.Of(t), func(i int) []string {
			return []string{"-mesh", meshes[i], "-join", strings.Join(meshes, ","), "-data", filepath.Join(data, string(rune('a'+i))), "-store", store}
		})
		s.strikeInstances()
		s.judge()
	}
	t.Run("embedded", func(t *testing.T) { run(t, "") })
	t.Run("postgres", func(t *testing.T) { run(t, pgrig.Start(t).URL("imroute")) })
}

// shopFaults run the example shop on guests, and strike these and their nodes.
func shopFaults() []Fault {
	const name = "a shop on guests: kills, pauses, cuts and a deploy"
	embedded := Options{BySecret: true, Timings: CalmTimings()}
	postgres := embedded
	postgres.prepare = (*Cluster).addDatabase
	return []Fault{
		{Name: name, Options: embedded, story: shopStory},
		{Name: "PostgreSQL: " + name, Options: postgres, Skip: pgrig.Missing, story: shopStory},
	}
}

func shopStory(t *testing.T, c *Cluster) (operations int) {
	var join []string
	for _, n := range c.Nodes {
		join = append(join, n.mesh)
	}
	s := startShop(t, c.Seed, func(int) []string { return []string{"-data", "", "-join", strings.Join(join, ",")} })
	s.strike("a kill of the writer", func() {
		writer := c.Writer(t)
		writer.Kill(t)
		writer.comeBack(t)
	})
	s.strike("a cut of the writer", func() {
		c.Net.Isolate(c.Writer(t).Index)
		c.Wait(3 * c.Timings.Lease / 2)
		c.Net.Heal()
	})
	s.strike("a pause of the writer", func() { paused(1.5)(c.Writer(t), t) })
	s.strikeInstances()
	return s.judge()
}
