package talk

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/admin"
)

// TestUsage: missing or wrong arguments cause a clear error. A token is printed without other
// text.
func TestUsage(t *testing.T) {
	api := clitest.NewAPI(t, map[string]any{"POST /v1/client-tokens": admin.ClientToken{Client: "bob", Token: "ey.J.x"}})
	refuses := clitest.NewAPI(t, map[string]any{"GET /v1/nodes": []admin.Node{{ID: 1, State: admin.StateUp, ClientTCP: "127.0.0.1:1"}}})
	refuses.Refuse("POST /v1/client-tokens", http.StatusUnauthorized, admin.StatusUnauthorized, "the token is wrong", "")
	for _, c := range []struct {
		args     string
		code     int
		out, err string // expected parts of the output
	}{
		{"client token bob", kit.ExitOK, "ey.J.x\n", ""},
		{"client send hello", kit.ExitError, "", "no recipient: use one of --to"},
		{"client send --to bob --group tea hello", kit.ExitError, "", "use only one of --to and --group"},
		{"client send --all --others hello", kit.ExitError, "", "use only one of --all and --others"},
		{"client send --to bob --ack maybe hello", kit.ExitError, "", "want none, owner or client"},
		{"client connect --as bob --token eyJh", kit.ExitError, "", "a client's login token belongs to --client-token"},
		{"client connect --as a/b/c", kit.ExitError, "", "want USER or USER/DEVICE"},
	} {
		t.Run(c.args, func(t *testing.T) {
			w := newWorld(t)
			w.Env["IMCTL_ADDR"] = api.Addr()
			if strings.Contains(c.args, "eyJh") {
				w.Env["IMCTL_ADDR"] = refuses.Addr()
			}
			code, out, errs := w.Run(strings.Split(c.args, " ")...)
			if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.err) {
				t.Errorf("exit code %d, want %d\nstdout:\n%s\nstderr:\n%s\nwant %q and %q in them", code, c.code, out, errs, c.out, c.err)
			}
		})
	}
}

// TestAnotherClusterAnswers: a client does not log in to a cluster that took the remembered
// address.
func TestAnotherClusterAnswers(t *testing.T) {
	api := clitest.NewAPI(t, map[string]any{"GET /healthz": admin.Health{OK: true, Cluster: "bbbb"}})
	w := newWorld(t)
	w.SaveContext(t, kit.ClusterContext{Name: "dev", Cluster: "aaaa", Dev: true, Admin: []string{api.Addr()}, Client: []string{api.Addr()}})
	code, _, errs := w.Run("client", "send", "--as", "a", "--to", "b", "x")
	if code != kit.ExitError || !strings.Contains(errs, "belongs to another cluster, bbbb, not to the remembered dev") {
		t.Errorf("%d %s", code, errs)
	}
}

// TestStaleContext: if the stored cluster does not answer, the error of a login names the
// context file.
func TestStaleContext(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	if err := l.Close(); err != nil { // nothing listens at this address any more
		t.Fatal(err)
	}
	w := newWorld(t)
	w.SaveContext(t, kit.ClusterContext{Name: "dev", Admin: []string{addr}, Client: []string{addr}, Dev: true})
	code, _, errs := w.Run("client", "send", "--to", "bob", "--timeout", "300ms", "hello")
	if code != kit.ExitError || !strings.Contains(errs, "cannot log in as imctl-") || !strings.Contains(errs, w.ContextPath()) {
		t.Fatalf("%d %s", code, errs)
	}
}
