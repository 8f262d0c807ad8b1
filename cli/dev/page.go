package dev

import (
	"context"
	"crypto/rand"
	"embed"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"imroute/cli/kit"
	"imroute/node/auth"
	"imroute/node/web"
)

//go:embed page
var pageFiles embed.FS

// pagePort is the page's distance from --port-base. No node uses this last digit.
const pagePort = 9

// pagePolicy is that of the console, with frames for the two chats. No other page may frame this one, and so lead a
// click to its buttons.
const pagePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; frame-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// page serves the address that outlives any node: the drawing of the console, two chats, and buttons for the nodes.
type page struct {
	url      string
	run      string       // random; by it, an open page notices a restart of "imctl dev"
	requests chan request // to the goroutine of run, which owns the nodes
	server   *http.Server
	serving  sync.WaitGroup

	nodes atomic.Pointer[[]Node] // copies; see publish
	asked atomic.Int64           // index of the node that got the last request
}

// openPage listens on loopback, at a free port if the usual one is taken.
func (d *dev) openPage() error {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(d.portBase+pagePort)))
	if err != nil {
		l, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return kit.Fail("ports", "", "cannot listen for the page: %w", err)
	}
	p := &page{url: "http://" + l.Addr().String() + "/", run: rand.Text(), requests: make(chan request)}
	p.publish(d.cluster.Nodes)
	p.server = &http.Server{Handler: p.handler(), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute}
	p.serving.Go(func() {
		if err := p.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			d.logs.say("the page has ended: %v", err)
		}
	})
	d.page = p
	return nil
}

func (p *page) close() {
	_ = p.server.Close() // it reports only the listener's error
	p.serving.Wait()
}

// publish shows the page the nodes as they are now. The goroutine of run calls it after each change.
func (p *page) publish(nodes []*Node) {
	copies := make([]Node, len(nodes))
	for i, n := range nodes {
		copies[i] = *n
	}
	p.nodes.Store(&copies)
}

func (p *page) handler() http.Handler {
	chat, api := web.Handler(web.Config{Demo: true, Nodes: p.chatNodes}), p.forwarder()
	mux := http.NewServeMux()
	for pattern, file := range map[string]string{"/{$}": "dev.html", "/dev.js": "dev.js", "/dev.css": "dev.css"} {
		mux.HandleFunc("GET "+pattern, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Security-Policy", pagePolicy)
			w.Header().Set("Cache-Control", "no-cache")
			http.ServeFileFS(w, r, pageFiles, "page/"+file)
		})
	}
	mux.Handle("GET /console/", web.Console())
	mux.Handle("GET /chat/{$}", http.StripPrefix("/chat", chat))
	mux.Handle("GET /demo/", chat)
	mux.Handle("GET "+web.PathModule, chat)
	mux.Handle("/v1/", api)
	mux.Handle("/admin/", http.StripPrefix("/admin", api)) // the whole console
	mux.HandleFunc("GET /dev/nodes", p.listNodes)
	mux.HandleFunc("POST /dev/nodes", p.press)
	mux.HandleFunc("POST /dev/nodes/{name}/{button}", p.press)
	return onlyOwnPage(mux)
}

// onlyOwnPage refuses changes that a page of another origin asks for, and all requests under a foreign host name, which
// may have been pointed at this machine.
func onlyOwnPage(next http.Handler) http.Handler {
	next = http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !auth.Loopback(r.Host) {
			refuse(w, http.StatusForbidden, "development mode answers on this machine only: use 127.0.0.1 or localhost")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// forwarder hands requests to the admin API of a node that works. That node sees their Host and Origin, and checks them
// as it checks its own. A request ends when its node is paused, so that the browser asks another one.
func (p *page) forwarder() http.Handler {
	transport := &http.Transport{DisableKeepAlives: true}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := p.nodeToAsk()
		if n == nil {
			refuse(w, http.StatusServiceUnavailable, "no node is running")
			return
		}
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer n.child.onPause(cancel)()
		proxy := httputil.ReverseProxy{
			Transport: transport, ErrorLog: log.New(io.Discard, "", 0), // a stream breaks whenever its node is killed
			Rewrite: func(pr *httputil.ProxyRequest) {
				pr.SetURL(&url.URL{Scheme: "http", Host: n.Admin})
				pr.Out.Host = pr.In.Host
			},
			ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
				refuse(w, http.StatusServiceUnavailable, n.Name+" does not answer")
			},
		}
		proxy.ServeHTTP(w, r.WithContext(ctx))
	})
}

// nodeToAsk prefers a node that has been ready. Without a majority, there may be none. It stays with a node while that
// runs, because one that has just returned answers from its outdated table, and the page would report events twice.
func (p *page) nodeToAsk() *Node {
	nodes, last := *p.nodes.Load(), int(p.asked.Load())
	for _, state := range []string{stateRunning, stateStarting} {
		for step := range nodes {
			if i := (last + step) % len(nodes); nodes[i].child.state() == state {
				p.asked.Store(int64(i))
				return &nodes[i]
			}
		}
	}
	return nil
}

func (p *page) chatNodes() (nodes []web.Node) {
	for _, n := range *p.nodes.Load() {
		nodes = append(nodes, web.Node{Name: n.Name, Addr: n.ClientWS, Up: n.child.state() == stateRunning})
	}
	return nodes
}

func (p *page) listNodes(w http.ResponseWriter, _ *http.Request) {
	type process struct {
		Name    string   `json:"name"`
		State   string   `json:"state"`
		Buttons []string `json:"buttons"`
	}
	var all []process
	for _, n := range *p.nodes.Load() {
		state := n.child.state()
		if state == stateStopped && listens(n.Admin) { // it was started by hand
			all = append(all, process{n.Name, stateRunning, []string{}})
			continue
		}
		all = append(all, process{n.Name, state, buttonsOf(state)})
	}
	answer(w, http.StatusOK, map[string]any{"run": p.run, "nodes": all})
}

func listens(addr string) bool {
	c, err := net.DialTimeout("tcp", addr, time.Second)
	return err == nil && c.Close() == nil
}

// press waits until the goroutine of run has done what a button asks for.
func (p *page) press(w http.ResponseWriter, r *http.Request) {
	q := request{node: r.PathValue("name"), button: r.PathValue("button"), done: make(chan error, 1)}
	select {
	case p.requests <- q:
	case <-r.Context().Done():
		return
	}
	if err := <-q.done; err != nil {
		refuse(w, http.StatusConflict, err.Error())
		return
	}
	p.listNodes(w, r)
}

// refuse answers in the form of the admin API.
func refuse(w http.ResponseWriter, status int, message string) {
	answer(w, status, map[string]map[string]string{"error": {"message": message}})
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the browser has gone
}
