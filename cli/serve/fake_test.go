package serve

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"
	"go.uber.org/goleak"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/testdata/kit/ports"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newWorld returns a World with the command "node start", whose server comes from start. It replaces the default
// addresses.
func newWorld(t *testing.T, start serverStarter) *clitest.World {
	reserveDefaultBinds(t)
	return clitest.NewWorld(t, func(a *kit.App) []*cobra.Command {
		return []*cobra.Command{kit.Group("node", "Nodes", startCmd(a, start))}
	})
}

// reserveDefaultBinds replaces the default addresses, which another process may take at any time.
func reserveDefaultBinds(t *testing.T) {
	defaults := defaultBinds
	t.Cleanup(func() { defaultBinds = defaults })
	for _, addr := range kit.Listeners(&defaultBinds) {
		*addr = ports.Free(t)
	}
}

// fakeServer is a node with only an admin API.
type fakeServer struct {
	stepDownErr error
	unprotected atomic.Bool

	set   settings
	log   *slog.Logger
	open  error
	ready chan struct{}
	ended chan struct{}
	once  sync.Once
	err   error // result of Wait
	http  *http.Server

	listener string // address of the admin API; valid after Open
	wg       sync.WaitGroup
}

func newFakeServer(s settings, log *slog.Logger) *fakeServer {
	return &fakeServer{set: s, log: log, ready: make(chan struct{}), ended: make(chan struct{})}
}

func (f *fakeServer) Open(context.Context) error {
	if f.open != nil {
		return f.open
	}
	if f.set.Admin.Bind == "" {
		return nil
	}
	l, err := net.Listen("tcp", f.set.Admin.Bind)
	if err != nil {
		return err
	}
	f.listener = l.Addr().String()
	if err := os.MkdirAll(filepath.Join(f.set.Data, "identity"), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(f.set.Data, string(datadir.NodeCert)), []byte("me"), 0o600); err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(admin.Readiness{Ready: true})
	})
	mux.HandleFunc("POST /v1/tokens", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(admin.JoinToken{ID: "t", Token: "secret-token"})
	})
	mux.HandleFunc("GET /v1/cluster", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(admin.ClusterStatus{ClusterID: filepath.Base(filepath.Dir(f.set.Data)), Voters: 3, NodesUp: 3, Settings: admin.Settings{TargetVoters: 3}})
	})
	mux.HandleFunc("POST /crash", func(http.ResponseWriter, *http.Request) { os.Exit(7) })
	f.http = &http.Server{Handler: mux}
	f.wg.Go(func() { _ = f.http.Serve(l) })
	f.log.Info("up", "join", f.set.Join, "token", f.set.Token, "bootstrap", f.set.Bootstrap, "dev", f.set.Dev)
	close(f.ready)
	return nil
}

func (f *fakeServer) Wait() error { <-f.ended; return f.err }

func (f *fakeServer) Reload() { f.end(errReloaded) }

var errReloaded = errors.New("asked to read its files anew")

func (f *fakeServer) Ready() <-chan struct{} { return f.ready }

func (f *fakeServer) BindProblems() map[int]string { return f.set.bindProblems() }

func (f *fakeServer) WhyNotReady() string {
	if f.unprotected.Load() {
		return "it lacks --login-webhook"
	}
	return ""
}

func (f *fakeServer) ClusterID() string { return "c1" }

func (f *fakeServer) Name() string { return f.set.Name }

func (f *fakeServer) Dev() bool { return f.set.Dev }

func (f *fakeServer) Addrs() wire.Addrs {
	return wire.Addrs{Mesh: f.set.Mesh.Bind, ClientTCP: f.set.ClientTCP.Bind, ClientWS: f.set.ClientWS.Bind, Admin: f.set.Admin.Bind}
}

// Bound returns the default ports in place of port 0.
func (f *fakeServer) Bound() wire.Addrs {
	a := f.Addrs()
	for i, addr := range []*string{&a.Mesh, &a.ClientTCP, &a.ClientWS} {
		*addr = boundPort(*addr, *kit.Listeners(&defaultBinds)[i])
	}
	a.Admin = f.listener
	return a
}

func (f *fakeServer) end(err error) {
	f.once.Do(func() { f.err = err; close(f.ended) })
}

func (f *fakeServer) StepDown(context.Context) error { return f.stepDownErr }

func (f *fakeServer) Close(context.Context) error {
	f.end(nil)
	if f.http != nil {
		_ = f.http.Close()
	}
	f.wg.Wait()
	return nil
}
