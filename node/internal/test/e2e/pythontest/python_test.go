package pythontest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/testpython"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	root          = "../../../../.."
	webhookSecret = "the secret of this test"
)

func TestMain(m *testing.M) {
	tier.PackageLong()
	os.Exit(child.Main(m))
}

func TestPytest(t *testing.T) {
	testpython.Interpreter(t)
	t.Run("embedded", func(t *testing.T) {
		t.Parallel()
		runPytest(t, 3, "")
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		db := pgrig.Start(t)
		db.AddPoorUser()
		runPytest(t, 1, "not test_servers.py and not test_queue.py", "--store", db.URL("poor"))
	})
}

// runPytest runs the tests that match selection, an expression for pytest's -k.
func runPytest(t *testing.T, nodes int, selection string, args ...string) {
	var sample atomic.Pointer[[]byte]
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			encoded, _ := json.Marshal([]string{webhookSecret, r.Header.Get("Imroute-Signature"), string(body)})
			sample.CompareAndSwap(nil, &encoded)
		}
	}))
	t.Cleanup(receiver.Close)
	args = append(args, "--dev=false", "--webhook", receiver.URL, "--webhook-secret", webhookSecret)
	c := faults.Start(t, faults.Options{Nodes: nodes, Timings: faults.PatientTimings(), Args: args})
	first := admin.SendRequest{From: "cat", To: "dan", Payload: new("Grüße"), Key: "first"}
	wait.For(t, "a stored message", func() error { return store(t, c.Nodes[0].Admin(), first) })
	wait.Until(t, "a request to the webhook", func() bool { return sample.Load() != nil })

	key, err := c.Nodes[0].Admin().CreateAPIKey(t.Context(), admin.APIKeyRequest{Name: "pytest", Scopes: []string{"admin"}})
	if err != nil {
		t.Fatal(err)
	}
	env := []string{
		"IMROUTE_NODES=" + strings.Join(adminAddrs(c), ","),
		"IMROUTE_KEY=" + key.Key,
		"IMROUTE_WEBHOOK_SAMPLE=" + string(*sample.Load()),
		"PYTEST_ADDOPTS=" + os.Getenv("PYTEST_ADDOPTS"),
	}
	pytest := testpython.Example(t, root, env, "-m", "pytest", "-q", "--tb=short", "--maxfail=3", "-k", selection, root+"/node/admin/python")
	if err := pytest.Run(); err != nil {
		t.Fatal(err)
	}
}

func store(t *testing.T, api *admin.Client, message admin.SendRequest) error {
	result, err := api.Send(t.Context(), message)
	if err == nil && result.Code != wire.Stored {
		return &wire.Error{Code: result.Code, Text: result.Text}
	}
	return err
}

func adminAddrs(c *faults.Cluster) (addrs []string) {
	for _, n := range c.Nodes {
		addrs = append(addrs, n.AdminAddr)
	}
	return addrs
}
