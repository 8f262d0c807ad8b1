package pythontest

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/release"
	"imroute/testdata/kit/testpython"
	"imroute/testdata/kit/wait"
)

// BenchmarkAnswers has one worker of the guide stream 100 answers of b.N tokens, which a model sends
// at 50 per second. A token is the time at which it was due, so the reader can measure its delay.
func BenchmarkAnswers(b *testing.B) {
	const answers, interval = 100, time.Second / 50
	c := faults.Start(b, faults.Options{Timings: faults.DefaultTimings()})
	var asked atomic.Int64
	var began time.Time
	allAsked := make(chan struct{})
	model := testpython.StartModel(b, func(call *testpython.Completion) {
		if asked.Add(1) == answers {
			began = time.Now()
			close(allAsked)
		}
		select {
		case <-allAsked:
		case <-call.HungUp:
			return
		}
		for i := range b.N {
			due := began.Add(time.Duration(i+1) * interval)
			time.Sleep(time.Until(due))
			call.Send(testpython.Token(fmt.Sprintf("%d ", due.UnixMilli())))
		}
		call.Send(testpython.Finished)
	})
	reader := startReader(b, c)
	askInRooms(b, c, answers, func(int) string { return "ann" })
	testpython.StartWorker(b, root, "worker", model, adminAddrs(c)...)
	awaitAnswers(b, c, answers)
	wait.Until(b, "all tokens at the reader", func() bool { return len(reader.sorted()) == answers*b.N })

	<-allAsked
	took, delays := reader.last.Sub(began), reader.sorted()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(len(delays))/took.Seconds(), "tokens/s")
	b.ReportMetric(took.Seconds()/(interval.Seconds()*float64(b.N)), "x-model's-time")
	b.ReportMetric(float64(delays[len(delays)/2]), "p50-ms")
	b.ReportMetric(float64(delays[len(delays)*99/100]), "p99-ms")
}

// BenchmarkRooms starts three workers of the guide after a question was asked in each of b.N rooms.
// The package and the guide are those of release 0.5.0, or today's. The nodes are always today's.
func BenchmarkRooms(b *testing.B) {
	b.Run("0.5.0", func(b *testing.B) { clearBacklog(b, release.Source(b, release.Format5), 3) })
	b.Run("today", func(b *testing.B) { clearBacklog(b, root, 3) })
	b.Run("today-alone", func(b *testing.B) { clearBacklog(b, root, 1) })
}

// countingWorker runs the guide's worker until SIGTERM, and prints the number of its requests to nodes.
const countingWorker = `
import itertools
from imroute._nodes import Nodes
requests, send = itertools.count(), Nodes._send
def counted(*args):
    next(requests)
    return send(*args)
Nodes._send = counted
import worker
print(next(requests))`

func clearBacklog(b *testing.B, source string, workers int) {
	c := faults.Start(b, faults.Options{Timings: faults.DefaultTimings()})
	var calls atomic.Int64
	model := testpython.StartModel(b, func(call *testpython.Completion) {
		calls.Add(1)
		call.Send(testpython.Token("Yes."))
		call.Send(testpython.Finished)
	})
	askInRooms(b, c, b.N, func(room int) string { return fmt.Sprint("user-", room) })
	b.ResetTimer()
	var stops []func() int
	for range workers {
		stops = append(stops, startCountingWorker(b, source, testpython.WorkerEnv("worker", model, adminAddrs(c))))
	}
	awaitAnswers(b, c, b.N)
	b.StopTimer()
	requests := 0
	for _, stop := range stops {
		requests += stop()
	}
	b.ReportMetric(float64(requests)/float64(b.N), "requests/answer")
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "answers/s")
	b.ReportMetric(float64(calls.Load()), "model-calls")
}

// startCountingWorker returns a function that stops the worker, and returns the number of its requests.
func startCountingWorker(b *testing.B, source string, env []string) (stop func() int) {
	var printed strings.Builder
	cmd := testpython.Example(b, source, env, "-c", countingWorker)
	cmd.Stdout = &printed
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	return func() int {
		// A worker that is still starting dies of the signal. It has made no request, and prints nothing.
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		requests, _ := strconv.Atoi(strings.TrimSpace(printed.String()))
		return requests
	}
}

func askInRooms(b *testing.B, c *faults.Cluster, rooms int, userOf func(room int) string) {
	api := c.Nodes[0].Admin()
	settings := admin.GroupChange{Access: admin.AccessMembers, Data: admin.JSON(`{"assistant":"assistant"}`)}
	group, ctx := errgroup.WithContext(b.Context())
	group.SetLimit(32)
	for i := range rooms {
		group.Go(func() error {
			room, user := fmt.Sprint("chat-", i), userOf(i)
			if _, err := api.SetGroup(ctx, room, settings); err != nil {
				return err
			}
			if err := api.AddMember(ctx, room, wire.ClientID{ID: user}); err != nil {
				return err
			}
			_, err := api.Send(ctx, admin.SendRequest{From: user, Kind: "group", To: room, Payload: new("Well?"), Keep: true})
			return err
		})
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
}

// awaitAnswers waits for one whole answer in each room.
func awaitAnswers(b *testing.B, c *faults.Cluster, rooms int) {
	answered, progressed := map[string]bool{}, time.Now()
	for since := uint64(0); len(answered) < rooms; {
		page, err := c.Nodes[0].Admin().Changes(b.Context(), admin.ChangeQuery{Since: since, Wait: time.Second})
		if err != nil || time.Since(progressed) > 2*time.Minute {
			b.Fatalf("stuck after %d answers: %v", len(answered), err)
		}
		for _, change := range page.Changes {
			if change.Type != admin.ChangeEnd {
				continue
			}
			if change.Incomplete || answered[change.To] {
				b.Fatalf("an incomplete or second answer: %+v", change)
			}
			answered[change.To] = true
		}
		if page.Next != since {
			since, progressed = page.Next, time.Now()
		}
	}
}

// tokenReader is a device of ann that notes the delay of each token.
type tokenReader struct {
	mu     sync.Mutex
	length map[string]int // of the text that each room has shown
	delays []int64        // in milliseconds
	last   time.Time
}

func startReader(b *testing.B, c *faults.Cluster) *tokenReader {
	r := &tokenReader{length: map[string]int{}}
	device, err := client.Dial(b.Context(), client.Config{
		Addrs: []string{c.Nodes[1].ClientTCP}, Client: "ann",
		Sync: &client.Sync{OnRevision: r.note},
	})
	if err != nil {
		b.Fatal(err)
	}
	var receiving sync.WaitGroup
	receiving.Go(func() { // revisions wait for the messages before them
		for err := error(nil); err == nil; {
			_, err = device.Receive(b.Context())
		}
	})
	b.Cleanup(func() {
		receiving.Wait()
		_ = device.Close(context.Background())
	})
	return r
}

func (r *tokenReader) note(revision client.Revision) {
	r.mu.Lock()
	defer r.mu.Unlock()
	room := fmt.Sprint(revision.With)
	known := r.length[room] - int(revision.Offset) // an end has the whole text
	if known < 0 || known >= len(revision.Payload) {
		return
	}
	r.length[room] += len(revision.Payload) - known
	r.last = time.Now()
	for token := range strings.FieldsSeq(string(revision.Payload[known:])) {
		due, _ := strconv.ParseInt(token, 10, 64) // anything else shows as a huge delay
		r.delays = append(r.delays, r.last.UnixMilli()-due)
	}
}

func (r *tokenReader) sorted() []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(slices.Values(r.delays))
}
