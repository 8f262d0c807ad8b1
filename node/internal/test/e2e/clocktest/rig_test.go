package clocktest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/identity"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/node/internal/base/system"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

const day = 24 * time.Hour

// machine is a node with a clock of its own.
type machine struct {
	t      *testing.T
	cfg    node.Config
	node   *node.Node
	api    *admin.Client
	offset atomic.Int64
}

func newMachine(t *testing.T, store string) *machine {
	m := &machine{t: t, cfg: testcluster.Config(t)}
	testcluster.WithMQTT(&m.cfg)
	m.cfg.Store = store
	m.cfg.Host = &system.Host{Now: func() time.Time { return time.Now().Add(time.Duration(m.offset.Load())) }}
	return m
}

func inBothStores(t *testing.T, test func(t *testing.T, store string)) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) { test(t, "") })
	t.Run("postgres", func(t *testing.T) { test(t, startDatabase(t).URL("poor")) })
}

func startDatabase(t *testing.T) *pgrig.Server {
	s := pgrig.Start(t)
	s.AddPoorUser()
	return s
}

func (m *machine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) shift(offset time.Duration) { m.offset.Store(int64(offset)) }

func to1970() time.Duration { return time.Until(time.Unix(60, 0)) }

func (m *machine) start() *machine {
	m.t.Helper()
	m.node = testcluster.StartNode(m.t, m.cfg)
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{m.node.Addrs().Admin}, Timeout: wait.Patience})
	m.check(err)
	m.t.Cleanup(api.Close)
	m.api = api
	return m
}

func (m *machine) stop() { testcluster.Stop(m.t, m.node) }

// invite returns a machine that joins at its start.
func (m *machine) invite(name string) *machine {
	token, err := m.api.CreateToken(m.t.Context(), admin.JoinTokenRequest{})
	m.check(err)
	joiner := newMachine(m.t, m.cfg.Store)
	joiner.cfg.Name, joiner.cfg.Bootstrap = name, false
	joiner.cfg.Join, joiner.cfg.Token = []string{m.node.Addrs().Mesh}, token.Token
	return joiner
}

// awaitHealth waits for a problem with this text, or for none if it is empty.
func (m *machine) awaitHealth(text string) {
	m.t.Helper()
	wait.For(m.t, "the health "+text, func() error {
		st, err := m.api.ClusterStatus(m.t.Context())
		if err == nil && ((text == "") != (st.Health == admin.HealthOK) || !strings.Contains(fmt.Sprint(st.Problems), text)) {
			err = fmt.Errorf("%s: %q", st.Health, st.Problems)
		}
		return err
	})
}

// awaitOwnTime waits until the node uses its machine's clock, and has a certificate for that time.
func (m *machine) awaitOwnTime() {
	m.t.Helper()
	m.awaitHealth("")
	read := func(file datadir.Secret) []byte {
		content, err := os.ReadFile(filepath.Join(m.cfg.Data, string(file)))
		m.check(err)
		return content
	}
	wait.Until(m.t, "a valid certificate", func() bool {
		id, err := identity.Load(read(datadir.NodeCert), read(datadir.NodeKey), read(datadir.CACert), identity.NoKeys)
		m.check(err)
		return m.cfg.Host.Now().After(id.Cert.Leaf.NotBefore) && !id.Expired(m.cfg.Host.Now())
	})
}

var keys atomic.Int64

func (m *machine) store(tenant string, count int) {
	m.t.Helper()
	for range count {
		q := admin.SendRequest{Tenant: tenant, From: "shop", To: "bob", Payload: new("hi"), Keep: true, Key: fmt.Sprint(keys.Add(1))}
		wait.For(m.t, "a stored message", func() error {
			r, err := m.api.Send(m.t.Context(), q)
			if err == nil && r.Result != "stored" {
				err = fmt.Errorf("%s: %s", r.Result, r.Text)
			}
			return err
		})
	}
}

// stamps returns the times of a tenant's messages.
func (m *machine) stamps(tenant string) (all []time.Time) {
	m.t.Helper()
	var page admin.ChangePage
	wait.For(m.t, "the feed", func() (err error) {
		page, err = m.api.Changes(m.t.Context(), admin.ChangeQuery{Tenant: &tenant, Limit: admin.MaxPage})
		return err
	})
	for _, c := range page.Changes {
		if c.Type == admin.ChangeMessage {
			all = append(all, c.Time)
		}
	}
	return all
}

// wantKept applies a rule of 30 days, and counts the messages that are left. A rule of another tenant shows
// when retention has run.
func (m *machine) wantKept(want int) {
	m.t.Helper()
	set := func(r admin.StoreRule) {
		wait.For(m.t, "a rule", func() error { return m.api.SetStoreRule(m.t.Context(), r) })
	}
	set(admin.StoreRule{AgeSeconds: uint32(30 * day / time.Second)})
	m.store("canary", 2)
	set(admin.StoreRule{Tenant: "canary", Count: 1})
	wait.Until(m.t, "retention", func() bool { return len(m.stamps("canary")) <= 1 })
	if got := len(m.stamps("")); got != want {
		m.t.Fatalf("%d messages are left, want %d", got, want)
	}
}

func (m *machine) wantPresent(what string, times ...time.Time) {
	m.t.Helper()
	for _, at := range times {
		if time.Since(at).Abs() > 2*time.Hour {
			m.t.Fatalf("%s has the time %v", what, at)
		}
	}
}
