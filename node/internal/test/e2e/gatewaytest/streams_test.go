package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// route is one way from a caller to a holder.
type route struct {
	name           string
	caller, holder hold.Instance
}

// routes has a holder in the second node and one in a guest of it, with callers in the same and in other processes.
func (s *site) routes() []route {
	near, far := s.guestAt(s.nodes[1]), s.guestAt(s.nodes[0])
	return []route{
		{"same-node", s.nodes[1], s.nodes[1]},
		{"other-node", s.nodes[0], s.nodes[1]},
		{"to-guest", s.nodes[1], near},
		{"between-guests", far, near},
	}
}

func (s *site) dial(from hold.IDs, id string) net.Conn {
	s.T.Helper()
	c, err := from.Dial(s.Ctx, id)
	s.Must(err)
	s.T.Cleanup(func() { _ = c.Close() })
	return c
}

// writeForever returns when the stream has ended.
func writeForever(c net.Conn, written *atomic.Int64) {
	for piece := make([]byte, 4<<10); ; written.Add(int64(len(piece))) {
		if _, err := c.Write(piece); err != nil {
			return
		}
	}
}

func TestCutStreamIsNoEOF(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			for _, cut := range []string{"release", "takeover", "panic", "abort"} {
				id := r.name + "-" + cut
				held := s.hold(r.holder, id, node.Handler{Stream: func(ctx context.Context, c net.Conn) {
					defer func() { _ = c.Close() }() // handlers do that whatever has ended them
					switch _, _ = io.WriteString(c, "the first half"); cut {
					case "panic":
						panic("a bug")
					case "abort":
						c.(interface{ Abort() }).Abort()
					default:
						<-ctx.Done()
					}
				}})
				c := s.dial(r.caller, id)
				switch cut {
				case "release":
					s.Must(held.Release())
				case "takeover":
					s.hold(s.nodes[2], id, node.Handler{})
				}
				if _, err := io.ReadAll(c); !errors.Is(err, node.ErrCut) {
					t.Errorf("%s: the stream ends with %v", id, err)
				}
			}
		}
	})
}

func TestHandlerSeesCutUpload(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			ends := make(chan error)
			s.hold(r.holder, r.name, node.Handler{Stream: func(_ context.Context, c net.Conn) {
				_, err := io.ReadAll(c)
				ends <- err
			}})
			for _, want := range []error{nil, node.ErrCut} {
				c := s.dial(r.caller, r.name)
				_, err := c.Write(make([]byte, 100<<10))
				if s.Must(err); want != nil {
					c.(interface{ Abort() }).Abort()
				}
				if s.Must(c.Close()); !errors.Is(<-ends, want) {
					t.Errorf("%s: the upload does not end with %v", r.name, want)
				}
			}
		}
	})
}

func echoStream(_ context.Context, c net.Conn) { _, _ = io.Copy(c, c) }

func (s *site) expectEcho(from hold.IDs, id string) {
	s.T.Helper()
	c := s.dial(from, id)
	defer c.Close()
	s.Must(c.SetDeadline(time.Now().Add(5 * time.Second)))
	go func() { _, _ = c.Write(make([]byte, 200<<10)) }() // the reader notices a failure
	_, err := io.ReadFull(c, make([]byte, 200<<10))
	s.Must(err)
}

// awaitStill returns a counter's value once it has stopped rising.
func awaitStill(counter *atomic.Int64) int64 {
	for last := int64(-1); last != counter.Load(); time.Sleep(time.Second) {
		last = counter.Load()
	}
	return counter.Load()
}

func TestUnreadStreamsBufferLittle(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) { s.expectIndependent(s.routes()[1:], 20) })
}

func TestPairCarriesAllItsStreams(t *testing.T) {
	tier.Long(t, "moves 300 MB")
	withSite(t, func(t *testing.T, s *site) { s.expectIndependent(s.routes()[1:2], mesh.DefaultStreams-1) })
}

// expectIndependent leaves so many downloads unread on each route.
func (s *site) expectIndependent(routes []route, unread int) {
	const mostPerStream = 256 << 10 // up to three connections are on the way, and relays read quickly at first
	for _, r := range routes {
		var written atomic.Int64
		s.hold(r.holder, "files-"+r.name, node.Handler{Stream: func(_ context.Context, c net.Conn) { writeForever(c, &written) }})
		s.hold(r.holder, "echo-"+r.name, node.Handler{Stream: echoStream})
		for range unread {
			s.dial(r.caller, "files-"+r.name)
		}
		if each := awaitStill(&written) / int64(unread); each == 0 || each > mostPerStream {
			s.T.Errorf("%s: each unread stream has taken %d bytes", r.name, each)
		}
		s.expectEcho(r.caller, "echo-"+r.name)
	}
}

// One side ends each stream, and the other neither reads nor closes it.
func TestEndedStreamsCountForNoLimit(t *testing.T) {
	tier.CI(t, "opens thousands of streams")
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, c.Start(2, func(cfg *node.Config) {
			cfg.MaxProgramStreams = mesh.MinStreams
			cfg.Discover = node.Discover{Mode: node.DiscoverOff, Cluster: siteCluster, Secret: siteSecret, Wait: time.Second}
		})}
		holder := s.guestAt(s.nodes[1])
		s.hold(holder, "returns", node.Handler{Stream: func(_ context.Context, c net.Conn) { _, _ = io.WriteString(c, "bye") }})
		s.hold(s.nodes[1], "waits", node.Handler{Stream: func(ctx context.Context, _ net.Conn) { <-ctx.Done() }})
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() {
				for range 22 {
					_, err := s.nodes[0].Dial(s.Ctx, "returns")
					c, err2 := s.nodes[0].Dial(s.Ctx, "waits")
					if err = errors.Join(err, err2); err != nil {
						t.Error(err)
						return
					}
					_ = c.Close()
				}
			})
		}
		callers.Wait()
	})
}

// serveSlowly is a download that takes a second for each byte.
func serveSlowly(w io.Writer, flush func(), bytes int) {
	for range bytes {
		time.Sleep(time.Second)
		_, _ = w.Write([]byte{0})
		flush()
	}
}

func TestDrainLetsStreamsFinish(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		download := node.Handler{
			Stream: func(_ context.Context, c net.Conn) { serveSlowly(c, func() {}, 40) },
			Finish: func(context.Context) {},
		}
		s.Must(n.Declare(s.Ctx, node.Kind{Pattern: "file-*", Open: func(context.Context, *node.Held) (node.Handler, error) { return download, nil }}))
		var saved atomic.Bool
		endless := s.hold(n, "endless", node.Handler{Stream: echoStream, Finish: func(context.Context) {
			time.Sleep(3 * time.Second)
			saved.Store(true)
		}})
		quiet, downloading := s.hold(n, "quiet", node.Handler{}), s.hold(n, "download", download)
		s.dial(s.nodes[0], "endless")
		var downloads sync.WaitGroup
		for _, id := range []string{"download", "file-1"} {
			c := s.dial(s.nodes[0], id)
			downloads.Go(func() {
				if got, err := io.ReadAll(c); len(got) != 40 || err != nil {
					t.Errorf("%s: %d bytes, %v", id, len(got), err)
				}
			})
		}
		_, err := s.Admin.DrainWithin(s.Ctx, "n2", time.Minute)
		s.Must(err)
		lost := timesOfLoss([]*node.Held{quiet, downloading, endless})
		for i, want := range []time.Duration{0, 40 * time.Second, 57 * time.Second} {
			if (lost[i] - want).Abs() > time.Second {
				t.Errorf("the ids are lost after %v", lost)
			}
		}
		if downloads.Wait(); !saved.Load() {
			t.Error("the endless stream has left no time for Finish")
		}
	})
}

func TestAStreamWaitsForTheProgramOfItsKind(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		kind := node.Kind{Pattern: "echo-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Stream: echoStream}, nil
		}}
		former := s.guestAt(s.nodes[0])
		s.Must(former.Declare(s.Ctx, kind), former.Stop(s.Ctx))
		callers := []hold.Instance{s.nodes[0], s.guestAt(s.nodes[0])}
		for _, caller := range callers {
			ctx, cancel := context.WithTimeout(s.Ctx, 2*time.Second)
			_, err := caller.Dial(ctx, "echo-1")
			if cancel(); !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("a %T with little time gets %v", caller, err)
			}
		}

		var dials sync.WaitGroup
		for _, caller := range callers {
			dials.Go(func() {
				c, err := caller.Dial(s.Ctx, "echo-1")
				if err != nil {
					t.Errorf("a %T gets %v", caller, err)
					return
				}
				_ = c.Close()
			})
		}
		time.Sleep(15 * time.Second)
		s.Must(s.nodes[1].Declare(s.Ctx, kind))
		dials.Wait()
	})
}

// A guest learns of a drain only with the answer to its next sign of life.
func TestStopWaitsForAGuestsLateStream(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[0], "download", node.Handler{Stream: func(_ context.Context, c net.Conn) { serveSlowly(c, func() {}, 8) }})
		caller, host := s.guestAt(s.nodes[1]), s.nodes[1]
		var downloads sync.WaitGroup
		download := func() {
			c := s.dial(caller, "download")
			downloads.Go(func() {
				defer c.Close()
				if got, err := io.ReadAll(c); len(got) != 8 || err != nil {
					t.Errorf("%d bytes, %v", len(got), err)
				}
			})
		}
		download()
		time.Sleep(5 * time.Second) // the drain waits for this one, which ends long before the others
		downloads.Go(func() { _ = host.Stop(s.Ctx) })
		for range 20 {
			time.Sleep(50 * time.Millisecond)
			download()
		}
		downloads.Wait()
	})
}

// Callers download again and again, so the ids are never without a response. One id also has a stream that never ends.
func TestDrainCutsNoDownloadOfABusyID(t *testing.T) {
	for _, holder := range []string{"node", "guest"} {
		t.Run(holder, func(t *testing.T) {
			withSite(t, func(t *testing.T, s *site) {
				var leaving hold.Instance = s.nodes[1]
				if holder == "guest" {
					leaving = s.guestAt(s.nodes[1])
				}
				s.drainBusyIDs(leaving)
			})
		})
	}
}

func (s *site) drainBusyIDs(leaving hold.Instance) {
	handler := serving(func(w http.ResponseWriter, _ *http.Request) { serveSlowly(w, w.(http.Flusher).Flush, 3) })
	handler.Stream = echoStream
	var held []*node.Held
	var callers sync.WaitGroup
	for id, count := range []int{1, 3, 3} {
		h := s.hold(leaving, fmt.Sprint("files-", id), handler)
		held = append(held, h)
		for i := range count {
			callers.Go(func() {
				for time.Sleep(time.Duration(i) * time.Second); h.Context().Err() == nil; {
					resp, err := s.callHTTP(s.nodes[0], h.ID().ID, "/", nil)
					if err != nil { // the id has no next holder
						continue
					}
					if got, err := io.ReadAll(resp.Body); len(got) != 3 || err != nil {
						s.T.Errorf("%s: %d bytes, %v", h.ID(), len(got), err)
					}
				}
			})
		}
	}
	s.dial(s.nodes[0], "files-2")
	time.Sleep(4500 * time.Millisecond)
	if leaving == s.nodes[1] {
		s.Remove(s.nodes[1])
	}
	callers.Go(func() {
		if err := stopWithin(leaving, 30*time.Second); err != nil {
			s.T.Error(err)
		}
	})
	if lost := timesOfLoss(held); lost[0] > 3*time.Second || lost[1] > 6*time.Second || lost[2] < 17*time.Second {
		s.T.Errorf("the ids are lost after %v", lost)
	}
	callers.Wait()
}

// Sockets of different ages keep the id at its node. The end of an old one must not make new ones wait.
func TestDrainAdmitsStreamsBesideAnEndlessOne(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[1], "room", node.Handler{Stream: echoStream})
		old := s.dial(s.nodes[0], "room")
		time.Sleep(40 * time.Second)
		s.dial(s.nodes[0], "room")
		_, err := s.Admin.DrainWithin(s.Ctx, "n2", time.Minute)
		s.Must(err)
		time.Sleep(2 * time.Second)
		s.Must(old.Close())
		time.Sleep(2 * time.Second)

		began := time.Now()
		if s.dial(s.nodes[0], "room"); time.Since(began) > time.Second {
			t.Errorf("a new stream has waited for %v", time.Since(began))
		}
	})
}

// The handler has long returned, but the end of the holder's process would still cut the stream. So would the end of
// the process that has opened a stream.
func TestStopWaitsForSlowReaders(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		short := node.Handler{Stream: func(_ context.Context, c net.Conn) { _, _ = c.Write(make([]byte, 1000)) }}
		s.hold(n, "here", short)
		s.hold(s.nodes[0], "there", short)
		var readers sync.WaitGroup
		for i, c := range []net.Conn{s.dial(s.nodes[0], "here"), s.dial(n, "there")} {
			readers.Go(func() {
				time.Sleep(time.Duration(30-10*i) * time.Second)
				if got, err := io.ReadAll(c); len(got) != 1000 || err != nil {
					t.Errorf("stream %d: %d bytes, %v", i, len(got), err)
				}
			})
		}
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		began := time.Now()
		s.Must(n.StepDown(ctx))
		if took := time.Since(began); took > 32*time.Second {
			t.Errorf("StepDown took %v", took)
		}
		s.Stop(n)
		readers.Wait()
	})
}
