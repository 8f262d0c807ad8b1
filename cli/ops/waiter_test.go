package ops

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/testdata/kit/tier"
)

func TestWaiterEndsOnlyWithoutProgress(t *testing.T) {
	for name, c := range map[string]struct {
		look func(w *waiter, second uint32)
		ends time.Duration
	}{
		"nobody moves":           {func(w *waiter, _ uint32) { w.sawClients("n1", 300) }, time.Minute},
		"all but one move":       {func(w *waiter, s uint32) { w.sawClients("n1", 300-min(s, 299)) }, 299*time.Second + time.Minute},
		"the number only varies": {func(w *waiter, s uint32) { w.sawClients("n1", 300+s%2) }, time.Minute},
		"a copy keeps failing":   {func(w *waiter, s uint32) { w.sawCopy("n2", uint64(s%50)) }, 49*time.Second + time.Minute},
	} {
		a := newWorld(t).App(&clitest.Buffer{}, &clitest.Buffer{})
		a.Timeout = time.Minute
		synctest.Test(t, func(t *testing.T) {
			w := newWaiter(a, 0)
			var err error
			for ; err == nil; err = w.pause(t.Context()) {
				c.look(w, uint32(time.Since(w.began).Seconds()))
			}
			if !errors.Is(err, context.DeadlineExceeded) || w.waited() != c.ends {
				t.Errorf("%s: %v after %v, want %v", name, err, w.waited(), c.ends)
			}
		})
	}
}

// slowCluster answers as a cluster whose node n1 needs a given time to move its clients, or to have its store copied.
func slowCluster(t *testing.T, takes time.Duration, copies bool) (addr string) {
	began := sync.OnceValue(time.Now)
	left := func() uint32 { return uint32(max(0, takes-time.Since(began())) / time.Second) }
	n1 := func() admin.NodeDetail {
		n := admin.NodeDetail{Name: "n1", ID: 0xa1, State: admin.StateDraining, Incarnation: 1, Reachable: true, Spare: true}
		if !copies {
			n.Clients = left()
		}
		if left() == 0 {
			n.Incarnation++
		}
		n.Detail = &admin.Detail{LeaseLeftMS: 1000}
		return n
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = n1()
		switch r.URL.Path {
		case "/v1/nodes":
			answer = []admin.Node{n1().Node}[:min(left(), 1)]
		case "/v1/overview":
			answer = admin.Overview{Nodes: []admin.NodeDetail{n1()}}
		case "/v1/store":
			received := &admin.StoreTransfer{ReceivedBytes: uint64(1000-left()) << 20}
			answer = admin.StoreStatus{Nodes: []admin.StoreNode{{Name: "n2", Transfer: received}}[:map[bool]int{true: 1}[copies]]}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestCommandsWaitWhileTheirWorkAdvances(t *testing.T) {
	tier.Long(t, "waits for over two minutes")
	const more = 10 * time.Second
	var running sync.WaitGroup // they only wait, so more run at once than t.Parallel allows
	for _, c := range []struct {
		command string
		takes   time.Duration
		copies  bool
		code    int
		prints  string
	}{
		{"node drain n1 --wait", emptyTimeout + more, false, kit.ExitOK, "n1: 0 clients left"},
		{"node leave n1 --yes", emptyTimeout + more, false, kit.ExitOK, "clients left"},
		{"node leave n1 --yes", emptyTimeout + more, true, kit.ExitOK, "of a replica of the store"},
		{"cluster restart", backTimeout + more, false, kit.ExitOK, "clients left"},
		{"cluster restart", backTimeout + more, true, kit.ExitOK, "of a replica of the store"},
		{"node leave n1 --yes --timeout 20s", time.Hour, false, kit.ExitError, "n1 has not left within 2"},
		{"cluster restart --timeout 20s", time.Hour, false, kit.ExitError, "n1 has not come back within 2"},
	} {
		w, addr := newWorld(t), slowCluster(t, c.takes, c.copies)
		running.Go(func() {
			code, _, errs := w.Run(append(strings.Fields(c.command), "--addr", addr)...)
			if code != c.code || !strings.Contains(errs, c.prints) {
				t.Errorf("%s: exit code %d, want %d and %q:\n%s", c.command, code, c.code, c.prints, errs)
			}
		})
	}
	running.Wait()
}
