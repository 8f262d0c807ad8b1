package membertest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/node/internal/cluster"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// side is one of two clusters with the same name and secret.
type side struct {
	nodes []*node.Node
	cfgs  []node.Config
	own   bool // it has acknowledged a change that the other lacks
}

// meeting has two clusters, on the machines a1, a2 and b1, b2. All list each other, but no path leads from a to b.
type meeting struct {
	*testcluster.Cluster
	a, b   side
	clockB time.Duration // the error of b's clocks
}

var machines = []string{"a1", "a2", "b1", "b2"}

func newMeeting(c *testcluster.Cluster, clockB time.Duration) *meeting {
	for _, a := range machines[:2] {
		for _, b := range machines[2:] {
			c.Net.Paths.CutBetween(c.Host(a), c.Host(b))
		}
	}
	return &meeting{Cluster: c, clockB: clockB}
}

// config leaves the node's name to its folder or its address, as the same flags on all machines do.
func (m *meeting) config(machine string) node.Config {
	cfg, at := listing(m.Cluster, machine, 1, machines...), m.Net.Host(m.Host(machine))
	cfg.Name, cfg.Host = "", &system.Host{Listen: at.Listen, ListenPacket: at.ListenPacket}
	if machine[0] == 'b' {
		cfg.Host.Now = func() time.Time { return time.Now().Add(m.clockB) }
	}
	return cfg
}

func (m *meeting) start(s *side, machines ...string) {
	var cfgs []node.Config
	for _, machine := range machines {
		cfgs = append(cfgs, m.config(machine))
	}
	s.nodes, s.cfgs = append(s.nodes, m.StartAll(cfgs...)...), append(s.cfgs, cfgs...)
}

// store acknowledges a message, and ban a change of the routing table.
func (m *meeting) store(s *side) {
	mustKeepAt(m.Cluster, s.nodes[0])
	s.own = true
}

func (m *meeting) ban(s *side) {
	_, err := m.API(s.nodes[0]).Ban(m.Ctx, clientID("eve"), 0, s.cfgs[0].Mesh.Bind)
	m.Must(err)
	s.own = true
}

// copyFolder runs a node on a1, and copies its folder to b1 after its stop.
func (m *meeting) copyFolder(withData bool) {
	var original side
	if m.start(&original, "a1"); withData {
		m.store(&original)
		m.ban(&original)
	}
	m.Stop(original.nodes[0])
	m.Must(os.CopyFS(m.Dir("b1"), os.DirFS(m.Dir("a1"))))
}

// secondClusters are the ways in which a second cluster arises.
var secondClusters = map[string]func(m *meeting){
	"split DNS": func(m *meeting) {
		m.start(&m.a, "a1")
		m.start(&m.b, "b1")
		m.start(&m.b, "b2")
	},
	"an image": func(m *meeting) {
		m.copyFolder(false)
		m.start(&m.a, "a1")
		m.start(&m.b, "b1")
	},
	"a moved node": func(m *meeting) {
		m.copyFolder(true)
		m.start(&m.b, "b1")
		m.start(&m.a, "a1")
	},
	"a rehearsal that has grown": func(m *meeting) {
		m.copyFolder(true)
		m.start(&m.a, "a1")
		m.start(&m.b, "b1")
		m.start(&m.b, "b2")
	},
	"a restore": func(m *meeting) {
		m.start(&m.a, "a1")
		m.store(&m.a) // clusters with different ids have no changes in common
		m.start(&m.b, "b1")
		m.Must(m.b.nodes[0].Parts().Restore(m.Ctx, bytes.NewReader(m.Backup(m.a.nodes[0])), false))
		m.b.own = true
	},
	"a recovery": func(m *meeting) {
		m.start(&m.a, "a1")
		m.start(&m.a, "a2")
		m.ban(&m.a)
		survivor := m.a.nodes[0].Name()
		m.StopAll()
		m.Must(os.CopyFS(m.Dir("b1"), os.DirFS(m.Dir("a1"))))
		_, err := cluster.Recover(cluster.RecoverConfig{Data: m.Dir("b1"), Peers: testcluster.OnlyVoter(survivor)})
		m.Must(err)
		m.a = side{}
		m.start(&m.a, "a1", "a2")
		m.start(&m.b, "b1")
		m.b.own = true // the recovery itself
	},
	"an old trial": func(m *meeting) {
		m.start(&m.b, "b1")
		_, err := m.API(m.b.nodes[0]).CreateAPIKey(m.Ctx, admin.APIKeyRequest{Name: "trial", Scopes: []string{"read"}})
		m.Must(err)
		m.b.own = true
		time.Sleep(30 * time.Second)
		m.start(&m.a, "a1")
		m.start(&m.a, "a2")
	},
}

// A cluster gives way exactly if it has nothing to lose, whatever its age, size and clocks.
func TestTwoClustersMeet(t *testing.T) {
	tier.CI(t, "many stories in virtual time")
	testcluster.NeedsVirtualTime(t)
	newData := map[string]func(m *meeting){
		"no new data":      func(*meeting) {},
		"new data in a":    func(m *meeting) { m.store(&m.a) },
		"new data in b":    func(m *meeting) { m.ban(&m.b) },
		"new data in both": func(m *meeting) { m.store(&m.a); m.store(&m.b) },
	}
	for kind, arise := range secondClusters {
		for data, change := range newData {
			for _, clockB := range []time.Duration{0, -time.Hour, time.Hour} {
				t.Run(fmt.Sprintf("%s/%s/clock %v", kind, data, clockB), func(t *testing.T) {
					if clockB >= 0 {
						tier.Long(t, "the same story with another clock")
					}
					testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
						m := newMeeting(c, clockB)
						arise(m)
						change(m)
						m.meet()
					})
				})
			}
		}
	}
}

// meet lets the clusters see each other, and checks the outcome. Only a has a client, which decides a tie.
func (m *meeting) meet() {
	m.Dial("ann", m.a.nodes[0])
	m.Net.Paths.Heal()
	switch {
	case m.a.own && m.b.own:
		m.expectBothServe()
		m.restart(&m.a)
		m.expectBothServe()
	case m.b.own:
		m.expectOne(&m.b, &m.a)
	default:
		m.expectOne(&m.a, &m.b)
	}
}

// restart starts the first node, which votes, last. So the others meet the other cluster without a lease.
func (m *meeting) restart(s *side) {
	for _, n := range s.nodes {
		m.Stop(n)
	}
	for i, cfg := range slices.Backward(s.cfgs) {
		n, err := m.Open(cfg)
		m.Must(err)
		s.nodes[i] = n
		time.Sleep(10 * time.Second)
	}
}

func (m *meeting) expectBothServe() {
	m.T.Helper()
	for _, s := range []side{m.a, m.b} {
		m.AwaitProblem(s.nodes[0], "Both keep serving")
		m.Until("the rollout to be held up", func() error {
			// Health may have the report from another node, and a node that has once passed the check always does.
			if err := testcluster.IsError(errors.New(strings.Join(s.nodes[0].Parts().Secrets.OtherClusters(), "")), "Both keep serving"); err != nil {
				return err
			}
			return testcluster.IsError(errors.New(s.nodes[0].Parts().Member.RolloutObstacle()), "another cluster")
		})
	}
	expectServing(m.Cluster, slices.Concat(m.a.nodes, m.b.nodes)...)
}

// expectOne checks that the nodes of one side end, and then become members of the other, which serves throughout.
func (m *meeting) expectOne(stays, leaves *side) {
	m.T.Helper()
	first := stays.nodes[0]
	for _, n := range rejoin(m.Cluster, leaves.nodes, leaves.cfgs...) {
		m.Until(n.Name()+" to be a member", func() error {
			_, err := first.Parts().Node(m.Ctx, n.ID().String())
			return err
		})
	}
	for _, n := range stays.nodes {
		if ready := n.Parts().Ready(); !ready.Ready {
			m.T.Fatalf("%s does not serve: %v", n.Name(), ready.Reasons)
		}
	}
	m.Until("the report to end", func() error {
		st, err := first.Parts().ClusterStatus(m.Ctx)
		if all := strings.Join(st.Problems, "; "); err == nil && strings.Contains(all, "another cluster") {
			err = errors.New(all)
		}
		return err
	})
}
