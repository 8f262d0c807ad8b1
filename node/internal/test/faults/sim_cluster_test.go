package faults

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/child"
)

// simulation is a cluster of whole nodes in this process. Time and network are simulated; the
// disks are real.
type simulation struct {
	t        *testing.T
	seed     uint64
	began    time.Time
	net      *simnet.Net
	c        *Cluster // the parts that a Workload needs: history, addresses, admin clients
	nodes    []*simNode
	ctx      context.Context
	token    string
	discover node.Discover // a secret admits guests
	// supervised nodes may end by themselves, because they are started again.
	supervised bool
	opened     func(*node.Node) // is called for each node that starts; may be nil

	mu    sync.Mutex
	story []string // faults and operations, with times
	wrong []string // errors that no fault explains
}

// simNode is one node and its data, which remain while the node is down. Its fields belong to
// the goroutine that causes node faults.
type simNode struct {
	s         *simulation
	i         int
	meshHost  int // whose address the mesh has; i, unless a cloud has given out the addresses anew
	name      string
	disk      int // number of the data folder; a node with a new disk is a new member with the same name
	n         *node.Node
	log       *tailLog
	ended     chan struct{} // closed when the node has ended; nil: never started
	left      bool          // the node left the cluster; valid after ended
	expecting atomic.Bool   // a stop is expected
	leaving   atomic.Bool   // the node was asked to leave, and may do so at any time, even after a restart
	hardware  hardware
	released  bool // the cluster confirmed the leave, and nobody has cancelled its drain, so the node is about to end
	cancelled bool // the operator has tried to cancel a drain, and faults may have prevented that
}

func newSimulation(t *testing.T, seed uint64, now func() time.Duration) *simulation {
	return newSimulationOf(t, 3, seed, now)
}

func newSimulationOf(t *testing.T, nodes int, seed uint64, now func() time.Duration) *simulation {
	random := rand.New(rand.NewPCG(seed, 1))
	base := 20*time.Microsecond + time.Duration(random.Int64N(int64(2*time.Millisecond)))
	h := newHistory()
	h.now = now
	s := &simulation{
		t: t, seed: seed, began: time.Now(), ctx: t.Context(), net: simnet.New(nodes, base, random),
		c: &Cluster{Timings: FastTimings(), Seed: seed, dir: simnet.TempDir(t), history: h},
	}
	s.c.dial, s.c.Net = s.net.DialContext, &Network{paths: s.net.Paths}
	for i := range nodes {
		n := &simNode{s: s, i: i, meshHost: i, name: fmt.Sprintf("n%d", i+1), log: &tailLog{}}
		shown := &Node{Name: n.name, Index: i, c: s.c, ClientTCP: n.addr(7901), ClientWS: n.addr(7902), AdminAddr: n.addr(7903), inProcess: n.running}
		shown.dialAdmin(t, "")
		s.nodes, s.c.Nodes = append(s.nodes, n), append(s.c.Nodes, shown)
	}
	return s
}

// host returns the network of one machine.
func (s *simulation) host(i int) *system.Host {
	return &system.Host{ListenPacket: s.net.Host(i).ListenPacket, Listen: s.net.Host(i).Listen}
}

func (n *simNode) addr(port int) string {
	host := n.i
	if port == 7900 {
		host = n.meshHost
	}
	return net.JoinHostPort(simnet.Addr(host).String(), fmt.Sprint(port))
}

// label returns the name and the disk number, because several members may share a name in one
// run.
func (n *simNode) label() string { return fmt.Sprintf("%s.%d", n.name, n.disk) }

func (n *simNode) journal(label string) string { return filepath.Join(n.s.c.dir, label+".journal") }

func (n *simNode) config() node.Config {
	t := n.s.c.Timings
	b := func(port int) node.Bind { return node.Bind{Bind: n.addr(port)} }
	return node.Config{
		Name: n.name, Data: filepath.Join(n.s.c.dir, n.label()), Dev: true, Mesh: b(7900), ClientTCP: b(7901), ClientWS: b(7902), Admin: b(7903),
		Timings: node.Timings{Heartbeat: t.Heartbeat, Election: t.Election, Lease: t.Lease, Margin: t.Margin, Renew: t.Renew, Quiet: t.Quiet},
		Idle:    t.Idle, TakeoverBurst: 1_000_000, CheckEvery: 5 * time.Second, MinFreeDisk: 1,
		Journal: n.journal(n.label()), Host: n.hardware.fit(n.s.host(n.i)),
		Discover: n.s.discover, MaxProgramStreams: 1000, // a test uses them all
		StoreLog: n.s.storeLog(), Webhook: n.webhook(), MQTT: node.Bind{Bind: n.s.c.Nodes[n.i].MQTT},
	}
}

// addMQTT makes the nodes listen for MQTT. It must come before begin.
func (s *simulation) addMQTT() {
	for i, n := range s.nodes {
		s.c.Nodes[i].MQTT = n.addr(1883)
	}
}

// storeLog is small, so that members take snapshots, and catch up by them. With the larger sizes,
// members that were away for a moment catch up by the log.
func (s *simulation) storeLog() int {
	sizes := []int{8 << 10, 32 << 10, 128 << 10}
	return sizes[s.seed%uint64(len(sizes))]
}

// note adds a line to the story of the run.
func (s *simulation) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.story = append(s.story, fmt.Sprintf("%10.3fs ", s.since().Seconds())+fmt.Sprintf(format, args...))
}

func (s *simulation) blame(format string, args ...any) {
	s.note("WRONG: "+format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wrong = append(s.wrong, fmt.Sprintf(format, args...))
}

func (s *simulation) since() time.Duration { return time.Since(s.began) }

// begin creates the cluster. The simulation then takes over the nodes, because its faults end and restart them.
func (s *simulation) begin() {
	byName := map[string]*simNode{}
	for _, n := range s.nodes {
		byName[n.name] = n
		n.noteStart()
	}
	kit := testcluster.New(s.t)
	kit.Net, kit.Logger = s.net, func(name string) *slog.Logger { return byName[name].logger() }
	started := kit.Start(len(s.nodes), func(c *node.Config) {
		cfg := byName[c.Name].config()
		cfg.Bootstrap, cfg.Join, cfg.Token = c.Bootstrap, c.Join, c.Token
		*c = cfg
	})
	for i, nd := range started {
		kit.Remove(nd)
		s.nodes[i].watch(nd)
	}
	token, err := s.c.Nodes[0].admin.CreateToken(s.ctx, admin.JoinTokenRequest{TTLSeconds: 24 * 3600, Uses: 100})
	kit.Must(err)
	s.token = token.Token
}

func (n *simNode) joining(c *node.Config) {
	c.Token = n.s.token
	for _, o := range n.s.nodes {
		if o != n {
			c.Join = append(c.Join, o.addr(7900))
		}
	}
}

// start runs the node with its current disk.
func (n *simNode) start(change func(*node.Config)) error {
	cfg := n.config()
	if change != nil {
		change(&cfg)
	}
	nd, err := node.New(cfg, n.logger())
	if err != nil {
		return err
	}
	n.noteStart()
	n.s.net.Plug(n.i)
	n.expecting.Store(false)
	ctx, cancel := context.WithTimeout(n.s.ctx, 15*time.Second)
	defer cancel()
	if err := nd.Open(ctx); err != nil {
		n.s.net.Unplug(n.i)
		return fmt.Errorf("starting %s: %w", n.label(), err)
	}
	if n.watch(nd); n.s.opened != nil {
		n.s.opened(nd)
	}
	return nil
}

func (n *simNode) noteStart() {
	n.s.note("start %s", n.label())
	n.s.c.history.process(n.label(), ProcessStart)
}

// watch records how a node that has opened ends.
func (n *simNode) watch(nd *node.Node) {
	n.n, n.ended, n.left = nd, make(chan struct{}), false
	go func(ended chan struct{}) {
		defer close(ended)
		err := nd.Wait()
		switch {
		case n.expecting.Load():
		case n.s.supervised && err != nil && !errors.Is(err, ownership.ErrRemoved):
			n.s.note("%s ended: %v", n.label(), err)
		case n.leaving.Load() && err != nil || err == nil: // the node may not have heard of its removal yet
			n.left = true
		case err != nil:
			n.s.blame("%s ended by itself: %v", n.label(), err)
		}
	}(n.ended)
}

func (n *simNode) running() bool {
	if n.ended == nil {
		return false
	}
	select {
	case <-n.ended:
		return false
	default:
		return true
	}
}

// crash disconnects the node from the network first and then ends the node. Its last writes to
// the disk could also have happened before a real crash.
func (n *simNode) crash() {
	n.s.note("crash %s", n.label())
	n.s.c.history.process(n.label(), ProcessKill)
	n.s.net.Unplug(n.i)
	n.close()
}

// stop shuts the node down.
func (n *simNode) stop() {
	n.s.note("stop %s", n.label())
	n.s.c.history.process(n.label(), ProcessStop)
	n.close()
	n.s.net.Unplug(n.i)
}

func (n *simNode) close() {
	n.expecting.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	stacks := make(chan string, 1)
	late := time.AfterFunc(20*time.Second, func() {
		var b bytes.Buffer
		_ = pprof.Lookup("goroutine").WriteTo(&b, 1)
		stacks <- b.String()
	})
	defer late.Stop()
	// Close may cut busy connections at its deadline, and that is no error. An unused connection
	// to the admin API counts as busy for 5 s.
	if err := n.n.Close(ctx); ctx.Err() != nil {
		n.s.blame("%s does not end: %v\n%s", n.label(), err, <-stacks)
	} else if err != nil {
		n.s.note("closing %s: %v", n.label(), err)
	}
	<-n.ended
}

// ensure starts the node from any state. A member that left returns as a new member.
func (n *simNode) ensure() error {
	if n.running() {
		return nil
	}
	n.released = false
	if n.left {
		n.stop()
		n.disk++
		n.leaving.Store(false)
	}
	var change func(*node.Config)
	if n.disk > 0 {
		change = n.joining // a member ignores these settings
	}
	err := n.start(change)
	if err != nil && n.leaving.Load() {
		n.left = true // the error at its start says that the node was removed
	}
	return err
}

func (n *simNode) awaitReady() { n.s.c.Nodes[n.i].AwaitReady(n.s.t) }

// awaitWhole waits until every node accepts clients and votes.
func (s *simulation) awaitWhole() {
	s.t.Helper()
	s.c.Await(s.t, "a whole cluster", startWait, func(ctx context.Context) error {
		for i, n := range s.nodes {
			if err := n.ensure(); err != nil {
				return err
			}
			if n.released {
				return fmt.Errorf("%s has left, but not ended yet", n.name)
			}
			if r, err := s.c.Nodes[i].admin.Ready(ctx); err != nil {
				return err
			} else if !r.Ready {
				if (n.cancelled || !n.leaving.Load()) && slices.Contains(r.Reasons, "draining") { // faults prevented the end of the node's drain
					_, err := s.c.Nodes[i].admin.Drain(ctx, n.name, true)
					return errors.Join(err, fmt.Errorf("%s was draining", n.name))
				}
				return fmt.Errorf("%s is not ready: %s", n.name, strings.Join(r.Reasons, ", "))
			}
		}
		return child.HasVoters(ctx, s.c.Nodes[0].admin, len(s.nodes))
	})
}

// end stops everything. No goroutine of the bubble may remain.
func (s *simulation) end() {
	var wg sync.WaitGroup
	for i, n := range s.nodes {
		wg.Go(func() {
			if n.n != nil {
				n.close()
			}
			s.c.Nodes[i].admin.Close()
		})
	}
	wg.Wait()
}

// evidence reads the journals of all members of the run.
func (s *simulation) evidence() (Evidence, error) {
	e := Evidence{History: s.c.history.snapshot(), Timings: s.c.Timings, Journals: map[string][]JournalLine{}}
	for _, n := range s.nodes {
		for disk := range n.disk + 1 {
			label := fmt.Sprintf("%s.%d", n.name, disk)
			lines, err := readJournal(n.journal(label))
			if err != nil {
				return e, err
			}
			e.Journals[label] = lines
		}
	}
	return e, nil
}

// tailLog keeps only the last part of a log.
type tailLog struct {
	mu    sync.Mutex
	lines []string
}

const tailLines = 300

// Write leaves out the audit of successful calls, which the workload makes all the time.
func (l *tailLog) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("msg=audit")) && bytes.Contains(b, []byte("result=ok")) {
		return len(b), nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) >= 2*tailLines {
		l.lines = append(l.lines[:0], l.lines[len(l.lines)-tailLines:]...)
	}
	l.lines = append(l.lines, string(b))
	return len(b), nil
}

func (l *tailLog) tail() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines[max(0, len(l.lines)-tailLines):], "")
}

func (n *simNode) logger() *slog.Logger {
	level := slog.LevelInfo
	if os.Getenv("IMROUTE_TEST_LOG") != "" {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: level}))
}

// agree waits until all nodes have the same table. A node that was asked to leave may end only now.
// It then returns as a new member.
func (s *simulation) agree() {
	s.t.Helper()
	s.c.Await(s.t, "the same table everywhere", startWait, func(ctx context.Context) error {
		for _, n := range s.nodes {
			if err := n.ensure(); err != nil {
				return err
			}
		}
		return s.c.agreement(ctx, s.t)
	})
}
