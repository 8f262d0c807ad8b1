package gatewaytest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/http/httputil"
	"net/netip"
	"net/textproto"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/testdata/kit/tier"
)

// webCall is one case's use of a server, which is that of net/http or an id.
type webCall struct {
	transport http.RoundTripper
	url       string
	handled   atomic.Int32
	hinted    chan bool // tells the handler that its informational response has arrived, so that a cut cannot overtake that
}

func (c *webCall) request(method string, body io.Reader, header ...string) *http.Request {
	req, _ := http.NewRequest(method, c.url, body) // both are valid
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	return req
}

// do describes the response.
func (c *webCall) do(req *http.Request) string {
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return "error"
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Sprint(resp.StatusCode, " incomplete")
	}
	return strings.TrimSpace(fmt.Sprintf("%d %.60s %s", resp.StatusCode, body, resp.Trailer.Get("Sum")))
}

// countedBody notes what a transport does with a request's body.
type countedBody struct {
	io.Reader
	read   atomic.Int64
	closed chan struct{} // a second Close panics
}

func countBody(size int) *countedBody {
	return &countedBody{Reader: strings.NewReader(strings.Repeat("x", size)), closed: make(chan struct{})}
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.read.Add(int64(n))
	return n, err
}

func (b *countedBody) Close() error {
	close(b.closed)
	return nil
}

func expecting(size int) func(*webCall) string {
	return func(c *webCall) string {
		body, continued := countBody(size), false
		req := c.request("PUT", body, "Expect", "100-continue")
		req.ContentLength = int64(size)
		got := c.do(req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{Got100Continue: func() { continued = true }})))
		<-body.closed
		return fmt.Sprint(got, ", continued ", continued, ", sent ", body.read.Load())
	}
}

// afterReuse sends a request on a connection that has been used, and adds the number of the handler's calls.
func afterReuse(method string, body func() io.Reader, header ...string) func(*webCall) string {
	return func(c *webCall) string {
		c.do(c.request("GET", nil, "Skip", "1"))
		got := c.do(c.request(method, body(), header...))
		return fmt.Sprint(got, " after ", c.handled.Load())
	}
}

func noBody() io.Reader     { return nil }
func rewindable() io.Reader { return strings.NewReader("5") }

func get(c *webCall) string { return c.do(c.request("GET", nil)) }

func withHeaderOf(size int) func(*webCall) string {
	return func(c *webCall) string { return c.do(c.request("GET", nil, "Large", strings.Repeat("x", size))) }
}

func answerHeaderOf(size int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Large", strings.Repeat("x", size)) }
}

func countUpload(w http.ResponseWriter, r *http.Request) {
	n, err := io.Copy(io.Discard, r.Body)
	fmt.Fprint(w, n, " ", err, r.Trailer.Get("Sum"))
}

func refuseUpload(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }
func abort(http.ResponseWriter, *http.Request)            { panic(http.ErrAbortHandler) }

var webCases = []struct {
	name    string
	handler http.HandlerFunc
	call    func(*webCall) string
	want    string
}{
	{"a large request header", countUpload, withHeaderOf(900 << 10), "200 0 <nil>"},
	{"too large a request header", countUpload, withHeaderOf(1<<20 + 8<<10), "431 431 Request Header Fields Too Large"},
	{"a large response header", answerHeaderOf(2 << 20), get, "200"},
	{"too large a response header", answerHeaderOf(11 << 20), get, "error"},
	{"too many informational responses", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Link", strings.Repeat("x", 1<<20))
		for range 11 {
			w.WriteHeader(http.StatusEarlyHints)
		}
	}, get, "error"},
	{"an invalid header", countUpload, func(c *webCall) string { return c.do(c.request("GET", nil, "A", "b\r\nC: d")) }, "error"},
	{"an invalid trailer", countUpload, func(c *webCall) string {
		req := c.request("POST", countBody(1))
		req.Trailer = http.Header{"A b": {"c"}}
		return c.do(req)
	}, "error"},

	{"an expected upload", countUpload, expecting(1000), "200 1000 <nil>, continued true, sent 1000"},
	{"a refused small upload", refuseUpload, expecting(1000), "403, continued false, sent 0"},
	{"a refused large upload", refuseUpload, expecting(1 << 20), "403, continued false, sent 0"},
	{"an unknown expectation", countUpload, func(c *webCall) string { return c.do(c.request("PUT", rewindable(), "Expect", "more")) }, "417"},

	{"a GET is retried", abort, afterReuse("GET", noBody), "error after 2"},
	{"a POST is not retried", abort, afterReuse("POST", rewindable), "error after 1"},
	{"a POST with a key is retried", abort, afterReuse("POST", rewindable, "Idempotency-Key", "1"), "error after 2"},
	{"a POST with the older key is retried", abort, afterReuse("POST", rewindable, "X-Idempotency-Key", "1"), "error after 2"},
	{"no retry after an informational response", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		<-r.Context().Value(hintedKey{}).(chan bool)
		abort(w, r)
	}, func(c *webCall) string {
		c.do(c.request("GET", nil, "Skip", "1"))
		trace := &httptrace.ClientTrace{Got1xxResponse: func(int, textproto.MIMEHeader) error { c.hinted <- true; return nil }}
		got := c.do(c.request("GET", nil).WithContext(httptrace.WithClientTrace(context.Background(), trace)))
		return fmt.Sprint(got, " after ", c.handled.Load())
	}, "error after 1"},

	{"the addresses", func(w http.ResponseWriter, r *http.Request) {
		_, _, unsplit := net.SplitHostPort(r.RemoteAddr)
		_, unparsed := netip.ParseAddrPort(r.RemoteAddr)
		fmt.Fprintf(w, "%v %v %T", unsplit, unparsed, r.Context().Value(http.LocalAddrContextKey))
	}, get, "200 <nil> <nil> *net.TCPAddr"},
	{"a proxy in the handler", func(w http.ResponseWriter, r *http.Request) {
		proxied := httputil.ProxyRequest{In: r, Out: r.Clone(r.Context())}
		proxied.SetXForwarded()
		fmt.Fprint(w, net.ParseIP(proxied.Out.Header.Get("X-Forwarded-For")) != nil)
	}, get, "200 true"},

	{"trailers", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Trailer", "Sum")
		countUpload(w, r)
		w.Header().Set("Sum", "down")
	}, func(c *webCall) string {
		req := c.request("POST", countBody(3))
		req.Trailer = http.Header{"Sum": {" up"}}
		return c.do(req)
	}, "200 3 <nil>up down"},
	{"a body that is shorter than its length", countUpload, func(c *webCall) string {
		req := c.request("POST", countBody(3))
		req.ContentLength = 4
		return c.do(req)
	}, "error"},
	{"a response that is shorter than its length", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "9")
		fmt.Fprint(w, "half")
	}, get, "200 incomplete"},
	{"a small body that follows the response's head", func(w http.ResponseWriter, r *http.Request) {
		control := http.NewResponseController(w)
		_, _ = control.EnableFullDuplex(), control.Flush()
		countUpload(w, r)
	}, func(c *webCall) string {
		body, upload := io.Pipe()
		req := c.request("POST", body)
		req.ContentLength = 4
		trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { _, _ = fmt.Fprint(upload, "late"); _ = upload.Close() }}
		return c.do(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	}, "200 4 <nil>"},
	{"a switch of protocols", func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\nwelcome ")
		_, _ = io.Copy(conn, bufio.NewReader(conn))
	}, func(c *webCall) string {
		resp, err := c.transport.RoundTrip(c.request("GET", nil, "Connection", "Upgrade", "Upgrade", "echo"))
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		fmt.Fprint(resp.Body.(io.Writer), "back")
		err = resp.Body.(interface{ CloseWrite() error }).CloseWrite()
		got, _ := io.ReadAll(resp.Body)
		return fmt.Sprint(string(got), " ", err)
	}, "welcome back <nil>"},
}

type hintedKey struct{}

// checkWebCases runs each case with a server of its own.
func checkWebCases(t *testing.T, path string, serve func(name string, h http.Handler) (http.RoundTripper, string)) {
	for i, c := range webCases {
		call := &webCall{hinted: make(chan bool, 2)}
		call.transport, call.url = serve(fmt.Sprint(path, "-", i), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Skip") == "" {
				call.handled.Add(1)
				c.handler(w, r.WithContext(context.WithValue(r.Context(), hintedKey{}, call.hinted)))
			}
		}))
		if got := c.call(call); got != c.want {
			t.Errorf("%s: %s: %q, want %q", path, c.name, got, c.want)
		}
	}
}

func TestHTTPBehavesAsNetHTTP(t *testing.T) {
	checkWebCases(t, "net/http", func(_ string, h http.Handler) (http.RoundTripper, string) {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return &http.Transport{ExpectContinueTimeout: patience}, server.URL
	})
	checkWebCasesOver(t, func(all []route) []route { return all[:1] })
}

func TestHTTPBehavesAsNetHTTPBetweenProcesses(t *testing.T) {
	tier.CI(t, "sends 75 MB of headers")
	checkWebCasesOver(t, func(all []route) []route { return all[1:] })
}

func checkWebCasesOver(t *testing.T, choose func([]route) []route) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range choose(s.routes()) {
			checkWebCases(t, r.name, func(id string, h http.Handler) (http.RoundTripper, string) {
				s.hold(r.holder, id, node.Handler{HTTP: h})
				return r.caller.Transport(), "http://" + id
			})
		}
	})
}

func TestHTTPThatMayHaveRunIsUnknown(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for _, r := range s.routes() {
			for name, fail := range map[string]func(cancel context.CancelCauseFunc, upload *io.PipeWriter){
				"retry":  func(context.CancelCauseFunc, *io.PipeWriter) { panic("the retry finds nobody") },
				"cut":    func(context.CancelCauseFunc, *io.PipeWriter) { panic(http.ErrAbortHandler) },
				"cause":  func(cancel context.CancelCauseFunc, _ *io.PipeWriter) { cancel(node.ErrUnavailable) },
				"upload": func(_ context.CancelCauseFunc, upload *io.PipeWriter) { upload.CloseWithError(node.ErrOffline) },
			} {
				id := r.name + "-" + name
				ctx, cancel := context.WithCancelCause(s.Ctx)
				pending, upload := io.Pipe() // nothing comes, so the transport must not wait for it
				s.hold(r.holder, id, serving(func(_ http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodPost {
						fail(cancel, upload)
						time.Sleep(time.Second)
					}
				}))
				s.expectHTTP(r.caller, id, "/", nil, "")
				c, body := &webCall{url: "http://" + id}, io.Reader(pending)
				if name == "retry" {
					body = rewindable()
				}
				_, err := r.caller.Transport().RoundTrip(c.request("POST", body, "Idempotency-Key", "1").WithContext(ctx))
				if node.HTTPStatus(err) != http.StatusBadGateway || !errors.Is(err, node.ErrUnknown) || name == "retry" && errors.Is(err, node.ErrOffline) {
					t.Errorf("%s: status %d: %v", id, node.HTTPStatus(err), err)
				}
			}
		}
	})
}

// 100 Continue is no response, after which a move would leave the request only a second.
func TestMoveWaitsForAnExpectedUpload(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		held := s.hold(s.nodes[1], "files", serving(countUpload))
		body, upload := io.Pipe()
		go func() {
			fmt.Fprint(upload, "x")
			time.AfterFunc(3*time.Second, func() { _ = upload.Close() })
			_ = held.Release() // the response shows whether it has waited
		}()
		c := &webCall{transport: s.nodes[0].Transport(), url: "http://files"}
		if got := c.do(c.request("PUT", body, "Expect", "100-continue")); got != "200 1 <nil>" {
			t.Errorf("the upload ends with %q", got)
		}
		<-held.Lost()
	})
}
