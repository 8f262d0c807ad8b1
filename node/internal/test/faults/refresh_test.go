package faults

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/testdata/kit/tier"
)

// TestRefreshOfProcesses replaces all three processes of a cluster under load, one by one, as an autoscaling group does.
// Each is killed 45 s after its SIGTERM, and its folder is deleted. The log has what a spare copy costs.
//
// The flag -size counts the megabytes of the store. The disk needs about six times as many.
func TestRefreshOfProcesses(t *testing.T) {
	tier.Long(t, "six processes, and three copies of the store")
	megabytes := float64(sizeOr(20))
	copyWait := startWait + time.Duration(megabytes)*time.Second
	c := Start(t, Options{
		Spare: 3, BySecret: true, Zones: true, Timings: DefaultTimings(),
		Args: []string{"--bootstrap-expect", "3", "--leave-on-stop", "--auto-rebalance", "--remove-after", "15m"},
	})
	old, fresh := c.Nodes[:3], c.Nodes[3:]
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.AdminAddr)
	}
	api, err := admin.NewClient(admin.ClientConfig{Addrs: addrs, DialTimeout: time.Second, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	b := &ballast{c: c}
	for range int(megabytes * 1e6 / ballastSize) {
		b.store(t, api, ballastSize)
	}

	add := func(n *Node) {
		began := time.Now()
		n.begin(t, c.bySecret(t)...)
		n.awaitRollout(t, copyWait)
		t.Logf("%s has passed the check for rollouts after %v; it has received %.1f MB, and its copy takes %.1f MB on the disk, log included",
			n.Name, time.Since(began).Round(100*time.Millisecond), n.metric(t, "imroute_mesh_received_bytes_total")/1e6, n.copyBytes()/1e6)
	}
	t.Logf("the copy of the voter %s takes %.1f MB on the disk, log included", old[0].Name, old[0].copyBytes()/1e6)
	c.measureStoring(t, "without a spare")
	add(fresh[0])
	c.measureStoring(t, "with a spare")

	w := c.Load(t, LoadOptions{Pause: 100 * time.Millisecond, Clients: 6, Lookers: -1, Couriers: 1, Writers: 2, sparse: true})
	ctx, stop := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	defer sending.Wait()
	defer stop()
	sending.Go(func() {
		for ; ctx.Err() == nil && !t.Failed(); c.Wait(5 * time.Millisecond) {
			b.store(t, api, 1000)
		}
	})
	for i, n := range old {
		if i > 0 {
			add(fresh[i])
		}
		n.stopWithin(t, 45*time.Second)
		n.empty(t)
	}
	stop()
	sending.Wait()
	b.verify(t, api)
	w.Finish(t)
}

// stopWithin does what a supervisor does. The node must have left by then.
func (n *Node) stopWithin(t *testing.T, grace time.Duration) {
	t.Helper()
	began := time.Now()
	n.wanted = true
	n.c.history.process(n.identity(), ProcessStop)
	if err := n.run.Terminate(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-n.run.Exited:
	case <-time.After(grace):
		n.Kill(t)
	}
	if n.run.Err != nil {
		t.Errorf("%s has not left: %v", n.Name, n.run.Err)
	}
	t.Logf("%s has ended %v after its SIGTERM", n.Name, time.Since(began).Round(100*time.Millisecond))
}

// measureStoring logs the latency of stored messages from one client at the writer, and the traffic of all nodes for each.
func (c *Cluster) measureStoring(t *testing.T, when string) {
	t.Helper()
	const messages, size = 2000, 200
	sender, err := c.TryDial("measurer", dialWait, c.Writer(t))
	if err != nil {
		t.Fatal(err)
	}
	defer closeNow(sender)
	traffic := func() (sum float64) {
		for _, n := range c.Nodes {
			if n.Running() {
				sum += n.metric(t, "imroute_mesh_sent_bytes_total")
			}
		}
		return sum
	}
	before, took := traffic(), make([]time.Duration, messages)
	for i := range took {
		c.changes.Add(1)
		began := time.Now()
		if r, err := sender.Send(t.Context(), "nobody", ballastPayload(i, size), client.Keep()); err != nil || r.Code != wire.Stored {
			t.Fatalf("storing a message: %v, %v", r.Code, err)
		}
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	t.Logf("%s, a stored message of %d bytes takes %v (median) and %v (99th percentile), and the nodes send each other %.0f bytes for it",
		when, size, took[messages/2].Round(time.Microsecond), took[messages*99/100].Round(time.Microsecond), (traffic()-before)/messages)
}

// get returns the body of a successful answer of the admin port.
func (n *Node) get(ctx context.Context, path string) (string, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.AdminAddr+path, nil)
	if err != nil {
		return "", err
	}
	r, err := (&http.Transport{DialContext: n.c.dial, DisableKeepAlives: true}).RoundTrip(q)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = errors.New(string(body))
	}
	return string(body), err
}

// awaitRollout polls as slowly as a health check.
func (n *Node) awaitRollout(t testing.TB, timeout time.Duration) {
	t.Helper()
	n.c.Await(t, n.Name+" to pass the check for rollouts", timeout, func(ctx context.Context) error {
		_, err := n.get(ctx, "/readyz?rollout")
		if err != nil {
			n.c.Wait(time.Second / 2)
		}
		return err
	})
}

// metric sums a metric over its labels.
func (n *Node) metric(t testing.TB, name string) (sum float64) {
	t.Helper()
	text, err := n.get(t.Context(), "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); strings.HasPrefix(line, name+"{") || strings.HasPrefix(line, name+" ") {
			value, _ := strconv.ParseFloat(fields[len(fields)-1], 64)
			sum += value
		}
	}
	return sum
}

// copyBytes returns the size of the files of the node's copy of the store.
func (n *Node) copyBytes() (size float64) {
	_ = filepath.Walk(filepath.Join(n.data, "history"), func(_ string, info fs.FileInfo, err error) error {
		if err == nil { // files come and go
			size += float64(info.Size())
		}
		return nil
	})
	return size
}

// ballast are stored messages that do not compress, and that only the test reads. One goroutine at a time may use it.
type ballast struct {
	c     *Cluster
	sizes []int // of the acknowledged messages
}

const (
	ballastSender = "ballast"
	ballastSize   = 128 << 10
)

func ballastPayload(number, size int) []byte {
	var seed [32]byte
	copy(seed[:], strconv.Itoa(number))
	payload := make([]byte, size)
	_, _ = rand.NewChaCha8(seed).Read(payload) // it never fails
	return payload
}

// store repeats one more message until it is acknowledged.
func (b *ballast) store(t testing.TB, at *admin.Client, size int) {
	t.Helper()
	payload := base64.StdEncoding.EncodeToString(ballastPayload(len(b.sizes), size))
	m := admin.SendRequest{From: ballastSender, Kind: "user", To: "nobody", Key: strconv.Itoa(len(b.sizes)), PayloadB64: &payload}
	b.c.changes.Add(1)
	if err := awaitErr(recoverWait, func(ctx context.Context) error {
		r, err := at.Send(ctx, m)
		if err == nil && r.Code != wire.Stored {
			err = errors.New(r.Result)
		}
		return err
	}); err != nil {
		t.Errorf("storing message %s: %v", m.Key, err)
		return
	}
	b.sizes = append(b.sizes, size)
}

// verify wants each acknowledged message in the feed, once, whole and in order.
func (b *ballast) verify(t testing.TB, at *admin.Client) {
	t.Helper()
	found := 0
	for page := (admin.ChangePage{More: true}); page.More; {
		var err error
		if page, err = at.Changes(t.Context(), admin.ChangeQuery{Since: page.Next}); err != nil {
			t.Fatal(err)
		}
		for _, change := range page.Changes {
			if change.From != ballastSender {
				continue
			}
			if err := b.check(found, change); err != nil {
				t.Fatal(err)
			}
			found++
		}
	}
	if found != len(b.sizes) {
		t.Errorf("the store has %d of %d acknowledged messages", found, len(b.sizes))
	}
	t.Logf("%d acknowledged messages were read back", found)
}

func (b *ballast) check(number int, change admin.Change) error {
	if number >= len(b.sizes) || change.PayloadB64 == nil {
		return fmt.Errorf("change %d was never sent", change.At)
	}
	got, err := base64.StdEncoding.DecodeString(*change.PayloadB64)
	if err == nil && !bytes.Equal(got, ballastPayload(number, b.sizes[number])) {
		err = fmt.Errorf("change %d is not message %d", change.At, number)
	}
	return err
}
