package disktest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/cluster"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	stateFiles = "history/state/0*"
	logFiles   = "history/raft/log/*.wal"
	copiesFile = "identity/copies.key"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func long(t *testing.T) {
	tier.Long(t, "restarts nodes several times")
	t.Parallel()
}

// machine is a node that can be started again.
type machine struct {
	t    *testing.T
	cfg  node.Config
	node *node.Node
	api  *admin.Client
	kit  *testcluster.Cluster
}

func newMachine(t *testing.T) *machine {
	kit := testcluster.New(t)
	kit.OnLog = func(line string) {
		if strings.Contains(line, "level=ERROR") {
			t.Log(line)
		}
	}
	return &machine{t: t, cfg: testcluster.Config(t), kit: kit}
}

// found starts a cluster whose first node is the only founder of the store. It has one message.
func found(t *testing.T, size int) []*machine {
	first := newMachine(t)
	first.start()
	first.store("precious")
	all := []*machine{first}
	for i := 2; i <= size; i++ {
		all = append(all, first.add(fmt.Sprint("n", i)))
	}
	for _, m := range all {
		m.awaitVote()
	}
	if size == 3 { // a node gets its vote in the routing log separately
		first.awaitHealth("MayFail:1")
	}
	first.awaitSound()
	return all
}

func (m *machine) add(name string) *machine {
	added := newMachine(m.t)
	added.cfg.Name, added.cfg.Bootstrap = name, false
	added.cfg.Join, added.cfg.Token = []string{m.node.Addrs().Mesh}, added.kit.Token(m.node)
	added.start()
	return added
}

func (m *machine) open() error {
	m.cfg.StoreLog = 1 << 20
	if strings.HasSuffix(m.cfg.Mesh.Bind, ":0") { // another test could get such a port while the node is stopped
		m.cfg.Mesh.Bind = ports.Free(m.t)
	}
	n, err := m.kit.Open(m.cfg)
	if err != nil {
		return err
	}
	m.t.Cleanup(func() { _ = m.kit.Close(n) }) // its disk may be damaged
	m.node, m.api = n, m.kit.API(n)
	return nil
}

func (m *machine) start() {
	m.t.Helper()
	must(m.t, m.open())
	wait.Until(m.t, m.cfg.Name+" reports that it is ready", func() bool { return m.node.Parts().Ready().Ready })
}

func (m *machine) stop() { m.kit.Stop(m.node) }

// ends returns why the node stops by itself.
func (m *machine) ends() error { return m.kit.AwaitEnd(m.node) }

// fails returns why the node does not start, or stops right after.
func (m *machine) fails() error {
	if err := m.open(); err != nil {
		return err
	}
	return m.ends()
}

func (m *machine) recoverAlone() {
	m.t.Helper()
	_, err := cluster.Recover(cluster.RecoverConfig{Data: m.cfg.Data, Peers: testcluster.OnlyVoter(m.cfg.Name)})
	must(m.t, err)
	m.start()
}

func (m *machine) store(text string) {
	m.t.Helper()
	wait.For(m.t, "a stored message", func() error {
		r, err := m.api.Send(m.t.Context(), admin.SendRequest{From: "shop", To: "bob", Payload: &text, Key: text, Keep: true})
		return errors.Join(err, mentions(r, "stored"))
	})
}

// has checks the texts of all messages.
func (m *machine) has(want string) {
	m.t.Helper()
	var page admin.ChangePage
	wait.For(m.t, "the messages", func() (err error) {
		page, err = m.api.Changes(m.t.Context(), admin.ChangeQuery{})
		return err
	})
	var texts []string
	for _, c := range page.Changes {
		if c.Payload != nil {
			texts = append(texts, *c.Payload)
		}
	}
	if got := strings.Join(texts, " "); got != want {
		m.t.Errorf("%s has %q, want %q", m.cfg.Name, got, want)
	}
}

func (m *machine) backup() ([]byte, error) {
	r, _, err := m.api.Backup(m.t.Context())
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func mentions(v any, words ...string) error {
	text := fmt.Sprintf("%+v", v)
	for _, word := range words {
		if !strings.Contains(text, word) {
			return fmt.Errorf("no %q in %s", word, text)
		}
	}
	return nil
}

func (m *machine) awaitHealth(words ...string) {
	m.t.Helper()
	wait.For(m.t, "the health", func() error {
		st, err := m.api.ClusterStatus(m.t.Context())
		return errors.Join(err, mentions(st, words...))
	})
}

// awaitSound waits until the copies of all nodes agree.
func (m *machine) awaitSound() {
	m.t.Helper()
	m.awaitHealth("Health:ok")
	wait.For(m.t, "equal copies", func() error {
		check, err := m.api.VerifyStore(m.t.Context())
		return errors.Join(err, mentions(check, "Agree:true"))
	})
}

func (m *machine) awaitVote() {
	wait.For(m.t, "a vote in the store", func() error {
		r, err := http.Get("http://" + m.node.Addrs().Admin + "/metrics")
		if err != nil {
			return err
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		return errors.Join(err, mentions(string(b), "\nimroute_history_votes 1\n"))
	})
}

func (m *machine) files(pattern string) []string {
	files, err := filepath.Glob(filepath.Join(m.cfg.Data, pattern))
	must(m.t, err)
	return files
}

// flip changes a bit of a text in each file that has it.
func (m *machine) flip(pattern, text string) {
	m.t.Helper()
	flipped := false
	for _, file := range m.files(pattern) {
		b, err := os.ReadFile(file)
		must(m.t, err)
		if at := bytes.Index(b, []byte(text)); at >= 0 {
			f, err := os.OpenFile(file, os.O_WRONLY, 0)
			must(m.t, err)
			_, err = f.WriteAt([]byte{b[at] ^ 1}, int64(at))
			must(m.t, errors.Join(err, f.Close()))
			flipped = true
		}
	}
	if !flipped {
		m.t.Fatalf("%q is not in %s", text, pattern)
	}
}

func (m *machine) remove(pattern string) {
	for _, file := range m.files(pattern) {
		wait.For(m.t, "a deleted file", func() error { return os.RemoveAll(file) })
	}
}

func (m *machine) write(file, text string) {
	must(m.t, os.WriteFile(filepath.Join(m.cfg.Data, file), []byte(text), 0o600))
}
