package ops

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

// busyCluster answers with another second of work each time. n2 does not answer the others.
func busyCluster(t *testing.T) *httptest.Server {
	var asked atomic.Int64
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := uint64(asked.Add(1))
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(admin.Overview{
			At:      time.Unix(int64(n), 0),
			Cluster: admin.ClusterStatus{Health: admin.HealthDegraded, Leader: "n1", NodesUp: 2, Problems: []string{"node n\x1b2 does not answer: start it again"}},
			Nodes: []admin.NodeDetail{
				{Name: "n1", ID: 1, State: admin.StateUp, Role: admin.RoleLeader, Clients: 7, Reachable: true, Detail: &admin.Detail{
					Sends: 1000 + 512*n, LeaseLeftMS: 3400, Links: []admin.Link{{To: "n2", RTTUS: 1500, Sent: 100 * n, Lost: 10 + 5*n}},
					Slots: 6, Holders: []admin.HolderSlots{{Holder: admin.Holder{Client: "server/1", Tenant: "acme"}, Addr: "10.0.0.7:51200", Slots: 6}},
				}},
				{Name: "n2", ID: 2, State: admin.StateUp, Role: admin.RoleVoter},
			},
		})
	}))
	t.Cleanup(srv.Close)
	return srv
}

// TestTopOnce: without a terminal, top prints one table with the rates of one second.
func TestTopOnce(t *testing.T) {
	srv, w := busyCluster(t), newWorld(t)
	code, out, errs := w.Run("top", "--addr", srv.URL)
	if code != 0 || errs != "" {
		t.Fatalf("exit %d: %s", code, errs)
	}
	for _, want := range []string{"512 messages/s", "7 clients", `problem: node n\u001b2 does not answer`, "3.4s", "no answer", "1.5ms 5.0% lost"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in:\n%s", want, out)
		}
	}
	if words := strings.Join(strings.Fields(out), " "); !strings.Contains(words, "7 clients 6 slots") ||
		!strings.HasSuffix(words, "HOLDER NODE SLOTS ADDRESS acme:server/1 n1 6 10.0.0.7:51200") {
		t.Errorf("no slots or no holder in:\n%s", out)
	}
	if strings.Contains(out, "\x1b") {
		t.Errorf("the output steers a terminal: %q", out)
	}
}

// TestTopLeavesTheTerminalClean: top outlives its cluster, and undoes its changes to the terminal.
func TestTopLeavesTheTerminalClean(t *testing.T) {
	srv, w := busyCluster(t), newWorld(t)
	var out, errs clitest.Buffer
	a := w.App(&out, &errs)
	a.IO.OutTTY = true
	code := make(chan int, 1)
	go func() { code <- w.Execute(a, "top", "--addr", srv.URL) }()
	wait.Until(t, "a rate", func() bool { return strings.Contains(out.String(), "512 messages/s") })
	srv.Close()
	wait.Until(t, "the loss of the cluster", func() bool { return strings.Contains(out.String(), "no answer since ") })
	w.Signals <- os.Interrupt
	if got := <-code; got != 0 || errs.String() != "" {
		t.Errorf("exit %d: %s", got, errs.String())
	}
	const begin, end = "\x1b[?1049h\x1b[?25l\x1b[?7l", "\x1b[?7h\x1b[?25h\x1b[?1049l"
	if s := out.String(); !strings.HasPrefix(s, begin) || !strings.HasSuffix(s, end) {
		t.Errorf("the terminal is left as %q", s)
	}
}
