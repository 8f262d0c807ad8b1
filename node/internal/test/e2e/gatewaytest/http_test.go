package gatewaytest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/coder/websocket"

	"imroute/node"
	"imroute/node/hold"
)

func serving(f http.HandlerFunc) node.Handler { return node.Handler{HTTP: f} }

// callHTTP posts a body to an id, or gets the path if body is nil.
func (s *site) callHTTP(from hold.Instance, id, path string, body io.Reader) (*http.Response, error) {
	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	req, err := http.NewRequestWithContext(s.Ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	req.URL.Host = id
	return (&http.Client{Transport: from.Transport()}).Do(req)
}

func (s *site) fetch(from hold.Instance, id, path string, body io.Reader) (string, error) {
	resp, err := s.callHTTP(from, id, path, body)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	return string(got), err
}

func (s *site) expectHTTP(from hold.Instance, id, path string, body io.Reader, want string) {
	s.T.Helper()
	if got, err := s.fetch(from, id, path, body); got != want || err != nil {
		s.T.Errorf("%s of %s: %.100q, %v; want %.100q", path, id, got, err, want)
	}
}

func TestHTTPReachesIDs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			id := "Zoë_1%41:80@" + r.name + "/Phone?#"
			var conns sync.Map
			s.hold(r.holder, id, serving(func(w http.ResponseWriter, r *http.Request) {
				conns.Store(r.Context().Value(http.ServerContextKey), true) // each connection has its own server
				body, _ := io.ReadAll(r.Body)
				fmt.Fprintf(w, "%s %s %s", r.Host, r.URL, body)
			}))
			s.expectHTTP(r.caller, id, "/a?b=c", nil, id+" /a?b=c ")
			s.expectHTTP(r.caller, id, "/", strings.NewReader("small"), id+" / small")
			large := strings.Repeat("large", 30_000)
			s.expectHTTP(r.caller, id, "/", strings.NewReader(large), id+" / "+large)
			count := 0
			for range conns.Range {
				count++
			}
			if count != 1 {
				t.Errorf("%s: three requests in a row have used %d connections", r.name, count)
			}
		}
		s.hold(s.nodes[1], "raw", node.Handler{Stream: echoStream})
		for id, want := range map[string]error{"nobody": node.ErrOffline, "raw": node.ErrForbidden, "": node.ErrBadRequest} {
			if _, err := s.fetch(s.nodes[0], id, "/", nil); !errors.Is(err, want) {
				t.Errorf("%q: %v, want %v", id, err, want)
			}
		}
	})
}

func TestHTTPStreamsBothWays(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			gone := make(chan struct{})
			mux := http.NewServeMux()
			mux.HandleFunc("/duplex", func(w http.ResponseWriter, r *http.Request) {
				defer close(gone)
				control := http.NewResponseController(w)
				_, _ = control.EnableFullDuplex(), control.Flush()
				for lines := bufio.NewScanner(r.Body); lines.Scan(); _ = control.Flush() {
					fmt.Fprintln(w, "data:", lines.Text())
				}
				<-r.Context().Done()
			})
			mux.HandleFunc("/socket", func(w http.ResponseWriter, r *http.Request) {
				if c, err := websocket.Accept(w, r, nil); err == nil {
					go func() { // it outlasts the handler
						defer c.CloseNow()
						echoStream(s.Ctx, websocket.NetConn(s.Ctx, c, websocket.MessageText))
					}()
				}
			})
			s.hold(r.holder, r.name, node.Handler{HTTP: mux})

			body, upload := io.Pipe()
			resp, err := s.callHTTP(r.caller, r.name, "/duplex", body)
			s.Must(err)
			fmt.Fprintln(upload, "one")
			if line, err := bufio.NewReader(resp.Body).ReadString('\n'); line != "data: one\n" {
				t.Errorf("%s: %q, %v", r.name, line, err)
			}
			s.Must(errors.Join(upload.Close(), resp.Body.Close()))
			<-gone

			c, _, err := websocket.Dial(s.Ctx, "ws://"+r.name+"/socket", &websocket.DialOptions{HTTPClient: &http.Client{Transport: r.caller.Transport()}})
			s.Must(err)
			s.Must(c.Write(s.Ctx, websocket.MessageText, []byte("two")))
			if _, got, err := c.Read(s.Ctx); string(got) != "two" {
				t.Errorf("%s: %q, %v", r.name, got, err)
			}
			s.Must(c.CloseNow())
		}
	})
}

func TestHTTPFailures(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			var calls atomic.Int32
			uploads := make(chan error, 1)
			held := s.hold(r.holder, r.name, serving(func(w http.ResponseWriter, r *http.Request) {
				switch calls.Add(1); r.URL.Path {
				case "/upload":
					_, err := io.ReadAll(r.Body)
					uploads <- err
				case "/refuse":
					http.Error(w, "too large", http.StatusRequestEntityTooLarge)
				case "/hang":
					<-r.Context().Done()
				case "/late": // its response cannot be written
					_ = http.NewResponseController(w).SetWriteDeadline(time.Now())
					time.Sleep(time.Second)
				case "/abort":
					panic(http.ErrAbortHandler)
				case "/panic":
					panic("a bug")
				}
			}))
			s.expectHTTP(r.caller, r.name, "/refuse", strings.NewReader(strings.Repeat("x", 1<<20)), "too large\n")

			_, err := s.fetch(r.caller, r.name, "/upload", io.MultiReader(strings.NewReader("half"), slowFailure{}))
			if err == nil || !strings.Contains(err.Error(), iotest.ErrTimeout.Error()) || <-uploads == nil {
				t.Errorf("%s: a failed body gives %v, or looks complete", r.name, err)
			}

			hasty := http.Client{Transport: r.caller.Transport(), Timeout: time.Second}
			if _, err := hasty.Get("http://" + r.name + "/hang"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: a time-out gives %v", r.name, err)
			}

			for _, path := range []string{"/late", "/abort", "/panic"} {
				s.expectHTTP(r.caller, r.name, "/", nil, "") // the next request reuses this connection
				calls.Store(0)
				if _, err := s.fetch(r.caller, r.name, path, strings.NewReader("once")); !errors.Is(err, node.ErrCut) || calls.Load() != 1 {
					t.Errorf("%s: %s gives %v after %d calls", r.name, path, err, calls.Load())
				}
			}
			<-held.Lost()
		}
	})
}

// The handler returns when the id is lost, and the server would then end the response regularly.
func TestCutResponseNeverLooksComplete(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			for i := range 10 { // the handler and the cut race
				id := fmt.Sprint(r.name, i)
				held := s.hold(r.holder, id, serving(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.WriteString(w, "half")
					_ = http.NewResponseController(w).Flush()
					<-r.Context().Done()
				}))
				resp, err := s.callHTTP(r.caller, id, "/", nil)
				s.Must(err, held.Release())
				if got, err := io.ReadAll(resp.Body); err == nil {
					t.Errorf("%s: %q looks like the whole response", id, got)
				}
				_ = resp.Body.Close()
			}
		}
	})
}

// slowFailure is a body that fails after its request has begun.
type slowFailure struct{}

func (slowFailure) Read([]byte) (int, error) {
	time.Sleep(time.Second)
	return 0, iotest.ErrTimeout
}

func TestPooledConnectionsHoldNothing(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			opened := make(chan *node.Held, 1)
			s.Must(r.holder.Declare(s.Ctx, node.Kind{Pattern: r.name + "-*", Idle: 3 * time.Second, Open: func(_ context.Context, h *node.Held) (node.Handler, error) {
				opened <- h
				return serving(func(_ http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/slow" {
						time.Sleep(5 * time.Second)
					} else if r.URL.Path == "/release" {
						_ = h.Release() // it returns at once, and reports nothing
					}
				}), nil
			}}))
			for path, want := range map[string]time.Duration{"/slow": 3 * time.Second, "/release": 0} {
				s.expectHTTP(r.caller, r.name+"-1", path, nil, "")
				if lost := timesOfLoss([]*node.Held{<-opened})[0]; (lost - want).Abs() > time.Second/2 {
					t.Errorf("%s: the id closes %v after %s, want %v", r.name, lost, path, want)
				}
			}
		}
	})
}

// Overlapping requests that are not idempotent meet takeovers, and then a drain.
func TestMovesFailNoHTTPRequest(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var handled, answered atomic.Int32
		holdAt := func(at hold.Instance) *node.Held {
			lost := make(chan context.Context, 1)
			h := s.hold(at, "counter", serving(func(w http.ResponseWriter, r *http.Request) {
				ctx := <-lost
				lost <- ctx
				if time.Sleep(70 * time.Millisecond); ctx.Err() != nil {
					t.Error("a former holder serves a request")
				}
				handled.Add(1)
				_, _ = io.Copy(w, r.Body)
			}))
			lost <- h.Context()
			return h
		}
		holdAt(s.nodes[0])
		var done atomic.Bool
		var callers sync.WaitGroup
		for i, from := range []hold.Instance{s.nodes[0], s.nodes[0], s.nodes[2], s.guestAt(s.nodes[2])} {
			callers.Go(func() {
				for time.Sleep(time.Duration(i) * 17 * time.Millisecond); !done.Load(); answered.Add(1) {
					var body io.Reader = strings.NewReader("add")
					if answered.Load()%5 == 0 {
						body = iotest.HalfReader(body) // it cannot be sent twice
					}
					s.expectHTTP(from, "counter", "/", body, "add")
				}
			})
		}
		var held *node.Held
		for _, at := range []hold.Instance{s.guestAt(s.nodes[0]), s.nodes[2], s.nodes[1]} {
			time.Sleep(time.Second)
			held = holdAt(at)
		}
		time.Sleep(time.Second)
		_, err := s.Admin.DrainWithin(s.Ctx, "n2", time.Minute)
		s.Must(err)
		if lost := timesOfLoss([]*node.Held{held})[0]; lost > time.Second {
			t.Errorf("the busy id has held up the drain for %v", lost)
		}
		time.Sleep(500 * time.Millisecond) // requests wait for the successor
		holdAt(s.nodes[0])
		time.Sleep(time.Second)
		done.Store(true)
		if callers.Wait(); handled.Load() != answered.Load() {
			t.Errorf("%d requests were handled, and %d answered", handled.Load(), answered.Load())
		}
	})
}

func TestStopFinishesHTTPDownloads(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		files := serving(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/large" {
				serveSlowly(w, w.(http.Flusher).Flush, 30)
			}
		})
		s.hold(n, "here", files)
		s.hold(s.nodes[0], "there", files)
		var download sync.WaitGroup
		download.Go(func() { s.expectHTTP(s.nodes[0], "here", "/large", nil, string(make([]byte, 30))) })
		time.Sleep(time.Second / 2)
		s.expectHTTP(s.nodes[2], "here", "/", nil, "") // both leave an idle connection
		s.expectHTTP(n, "there", "/", nil, "")
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		began := time.Now()
		if s.Must(n.StepDown(ctx)); time.Since(began) > 31*time.Second {
			t.Errorf("StepDown took %v", time.Since(began))
		}
		s.Stop(n)
		download.Wait()
	})
}

// Both guests first lose their node, which relays the download, and then the holder stops.
func TestGuestsFinishHTTPDownloads(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		n := s.nodes[1]
		holder, caller := s.guestAt(n), s.guestAt(n)
		s.hold(holder, "files", serving(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/large" {
				serveSlowly(w, w.(http.Flusher).Flush, 20)
			}
		}))
		stopNode := func(ctx context.Context) error {
			defer s.Stop(n)
			return n.StepDown(ctx)
		}
		for _, stop := range []func(context.Context) error{stopNode, holder.Stop} {
			var download sync.WaitGroup
			download.Go(func() { s.expectHTTP(caller, "files", "/large", nil, string(make([]byte, 20))) })
			time.Sleep(time.Second / 2)
			s.expectHTTP(caller, "files", "/", nil, "") // both leave an idle connection
			s.expectHTTP(s.nodes[0], "files", "/", nil, "")
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
			began := time.Now()
			if s.Must(stop(ctx)); time.Since(began) > 23*time.Second {
				t.Errorf("a stop took %v", time.Since(began))
			}
			cancel()
			download.Wait()
		}
	})
}
