package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/net/http/httpguts"

	"imroute/testdata/kit/child"
)

const (
	subprotocol       = "imroute.v1.json"
	binarySubprotocol = "imroute.v1.binary"
	maxMessage        = 64 << 20
	writeTimeout      = time.Minute
)

// proxy stands between one client and the nodes, with a port for each node.
//
// A frame passes two sets of faults. Those of "at" stand for the network. Those of "without" stand
// between the network and the client, and make a correct client look like one that lacks a rule:
//
//	client — without — log — at — node
//
// So the steps that read the log see what such a client would send, and what the node has sent.
type proxy struct {
	// Fixed after construction.
	who     string
	journal *journal
	sent    *sentTexts
	addrs   map[string]string // of the proxy, by the name and the address of the node, and by its own
	servers []*http.Server
	ctx     context.Context // ends with the scenario
	running sync.WaitGroup

	// Guarded by journal.mu.
	network  []*fault
	without  []*fault
	log      []logged
	links    []*link
	current  *link // the last one with a welcome
	held     []passage
	offline  bool
	rate     int  // bytes per second in each direction; 0: no limit
	onlyJSON bool // new connections that offer the JSON form get it
	cutAt    int  // length of log when the scenario last cut or silenced the client
}

// link is one connection of the client, and its continuation to a node.
type link struct {
	name         string // for the journal
	via          string // name of the node
	client, node *websocket.Conn
	ended        context.Context
	cut          context.CancelFunc
	silent       bool // guarded by journal.mu

	// One of these is held from the logging of a frame to its writing, and is taken before journal.mu.
	// So a frame that a step sends cannot overtake one that an earlier step has awaited.
	up, down sync.Mutex
}

// lock takes the lock of the frame's direction.
func (in passage) lock() (unlock func()) {
	mu := &in.link.down
	if in.direction == "up" {
		mu = &in.link.up
	}
	mu.Lock()
	return mu.Unlock
}

// passage is a frame on its way.
type passage struct {
	frame
	link      *link
	direction string
}

type logged struct {
	passage
	time time.Time
}

func openProxy(ctx context.Context, who string, nodes []*child.Node, j *journal, sent *sentTexts) (*proxy, error) {
	p := &proxy{who: who, journal: j, sent: sent, addrs: map[string]string{}, ctx: ctx}
	var listeners []net.Listener
	for _, n := range nodes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			for _, l := range listeners {
				_ = l.Close() // it was never used
			}
			return nil, err
		}
		listeners = append(listeners, l)
		p.addrs[n.Name], p.addrs[n.ClientWS] = l.Addr().String(), l.Addr().String()
		p.addrs[l.Addr().String()] = l.Addr().String() // a frame may be translated again after a fault
	}
	for i, n := range nodes {
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.serve(n, w, r) })}
		p.servers = append(p.servers, server)
		p.running.Go(func() { _ = server.Serve(listeners[i]) }) // it ends with close
	}
	return p, nil
}

// close frees the ports. The proxy's context has ended.
func (p *proxy) close() {
	for _, server := range p.servers {
		_ = server.Close() // nothing is left to lose
	}
	p.journal.update(func() {}) // no handler joins running after this
	p.running.Wait()
}

func webSocketURL(addr string) string { return "ws://" + addr + "/v1/ws" }

func dialNode(ctx context.Context, n *child.Node, protocol string) (*websocket.Conn, error) {
	direct := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // without a proxy from the environment
	conn, _, err := websocket.Dial(ctx, webSocketURL(n.ClientWS), &websocket.DialOptions{HTTPClient: direct, Subprotocols: []string{protocol}})
	return conn, err
}

func (p *proxy) serve(n *child.Node, w http.ResponseWriter, r *http.Request) {
	protocol := subprotocol
	// A client that is offline waits, so that its pauses between logins do not grow.
	err := p.journal.until(p.ctx, func() bool {
		if p.offline || p.ctx.Err() != nil {
			return false
		}
		offers := r.Header.Values("Sec-WebSocket-Protocol")
		mustUseJSON := p.onlyJSON && httpguts.HeaderValuesContainsToken(offers, subprotocol)
		if !mustUseJSON && httpguts.HeaderValuesContainsToken(offers, binarySubprotocol) {
			protocol = binarySubprotocol
		}
		p.running.Add(1)
		return true
	})
	if err != nil {
		http.Error(w, "the scenario has ended", http.StatusServiceUnavailable)
		return
	}
	defer p.running.Done()
	l := &link{via: n.Name}
	l.ended, l.cut = context.WithCancel(p.ctx)
	defer l.cut()
	if l.node, err = dialNode(l.ended, n, protocol); err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer l.node.CloseNow()
	if r.Header.Get("Upgrade") == "" { // a browser asks whether a node is there
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if l.client, err = websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{protocol}, InsecureSkipVerify: true}); err != nil {
		return // Accept has answered
	}
	defer l.client.CloseNow()
	p.journal.update(func() {
		p.links = append(p.links, l)
		l.name = fmt.Sprintf("%s#%d", p.who, len(p.links))
		if p.offline {
			l.cut()
		}
	})
	var up sync.WaitGroup
	up.Go(func() { p.pump(l, "up", l.client) })
	p.pump(l, "down", l.node)
	up.Wait()
}

// pump forwards the frames of one direction. The end of the connection is its last frame.
func (p *proxy) pump(l *link, direction string, from *websocket.Conn) {
	from.SetReadLimit(maxMessage)
	var unread []byte // of the binary form
	for {
		kind, message, err := from.Read(l.ended)
		if err == nil {
			p.throttle(l, len(message))
			var frames []frame
			if kind == websocket.MessageBinary && isBinary(from) {
				frames, unread = readBinary(append(unread, message...))
			} else {
				frames = []frame{readFrame(message)}
			}
			for _, f := range frames {
				p.forward(passage{f, l, direction})
			}
			continue
		}
		if l.ended.Err() == nil {
			p.forward(passage{closeFrame(int(websocket.CloseStatus(err))), l, direction})
		}
		return
	}
}

// throttle waits for as long as a message takes on a slow line.
func (p *proxy) throttle(l *link, bytes int) {
	p.journal.mu.Lock()
	rate := p.rate
	p.journal.mu.Unlock()
	if rate > 0 {
		pause(l.ended, time.Duration(bytes)*time.Second/time.Duration(rate))
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// closeFrame returns the end of a connection. A negative code means that it broke.
func closeFrame(code int) frame {
	f := fields{"type": "close"}
	if code >= 0 {
		f["code"] = json.Number(strconv.Itoa(code))
	}
	return frame{fields: f}
}

func (p *proxy) forward(in passage) {
	defer in.lock()()
	var out []passage
	p.journal.update(func() {
		arrived := []frame{p.translate(in.frame)}
		if in.direction == "up" {
			arrived = p.filter(in)
		}
		for _, f := range arrived {
			out = append(out, p.cross(passage{f, in.link, in.direction})...)
		}
	})
	p.send(out)
}

// translate replaces the addresses of nodes with those of the proxy.
func (p *proxy) translate(f frame) frame {
	for _, name := range []string{"addr", "addrs"} {
		if f.fields[name] != nil {
			f = f.with(fields{name: mapValues(f.fields[name], func(addr any) any { return p.addrs[plain(addr)] })})
		}
	}
	return f
}

// filter applies the faults of "without". The caller holds journal.mu.
func (p *proxy) filter(in passage) []frame {
	return fire(p.without, in.direction, in.frame).apply(in.frame)
}

// cross logs a frame, and applies the faults of "at". The caller holds journal.mu.
func (p *proxy) cross(in passage) (out []passage) {
	l := in.link
	arrow := map[string]string{"up": "→", "down": "←"}[in.direction]
	note := func(remark string) {
		p.journal.note("%s %s %s %s%s", l.name, arrow, l.via, described(in.fields), remark)
	}
	p.sent.observe(in)
	if l.silent || l.ended.Err() != nil {
		note("  [lost]")
		return nil
	}
	p.log = append(p.log, logged{in, time.Now()})
	if in.is("welcome") {
		p.current = l
	}
	ft := fire(p.network, in.direction, in.frame)
	var remark string
	if ft != nil {
		remark = fmt.Sprintf("  [%s, line %d]", ft.action, ft.line)
		switch ft.action {
		case "hold":
			p.held = append(p.held, in)
		case "cut", "silence", "offline":
			p.disturb(ft.action)
		}
	}
	note(remark)
	for _, f := range ft.apply(in.frame) {
		out = append(out, passage{f, l, in.direction})
	}
	return out
}

// disturb cuts or silences the client's present connections. The caller holds journal.mu.
func (p *proxy) disturb(how string) {
	p.offline = p.offline || how == "offline"
	for _, l := range p.links {
		if how == "silence" {
			l.silent = true
		} else {
			l.cut()
		}
	}
}

// cutOff reports whether the client is offline, or has a silent connection. The caller holds journal.mu.
func (p *proxy) cutOff() bool {
	return p.offline || slices.ContainsFunc(p.links, func(l *link) bool { return l.silent && l.ended.Err() == nil })
}

// send writes frames that have crossed the network.
func (p *proxy) send(passages []passage) {
	for _, out := range passages {
		frames, to := []frame{out.frame}, out.link.node
		if out.direction == "down" {
			to = out.link.client
			p.journal.update(func() { frames = p.filter(out) })
		}
		for _, f := range frames {
			write(out.link.ended, to, p.translate(f))
		}
	}
}

// write ignores errors, because the reader of the connection reports its end.
func write(ctx context.Context, to *websocket.Conn, f frame) {
	switch {
	case !f.is("close"):
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		if isBinary(to) {
			writeBinary(ctx, to, f)
		} else {
			_ = to.Write(ctx, websocket.MessageText, f.bytes())
		}
	case f.fields["code"] == nil:
		_ = to.CloseNow()
	default:
		_ = to.Close(websocket.StatusCode(integer(f.fields["code"])), "")
	}
}

// release sends the frames that "hold" has kept back.
func (p *proxy) release() {
	var held []passage
	p.journal.update(func() { held, p.held = p.held, nil })
	for _, out := range held {
		unlock := out.lock()
		p.send([]passage{out})
		unlock()
	}
}

// tell sends the client a frame as if its node had sent it. A kick also ends the connection.
func (p *proxy) tell(f frame) error {
	var l *link
	p.journal.update(func() { l = p.current })
	if l == nil {
		return errors.New("the client has never been connected")
	}
	p.forward(passage{f, l, "down"})
	if f.is("kick") {
		p.forward(passage{closeFrame(4000 + integer(f.fields["code"])), l, "down"})
	}
	return nil
}

// find returns the index of the first frame from log[from] on that matches s, or -1. A pattern may
// name the node in "via", and the connection's "form". The caller holds journal.mu.
func (p *proxy) find(from int, s step, vars fields) int {
	i := slices.IndexFunc(p.log[from:], func(e logged) bool {
		about := fields{"via": e.link.via, "form": "json"}
		if isBinary(e.link.client) {
			about["form"] = "binary"
		}
		return e.direction == s.direction && e.is(s.name) && matches(s.fields, e.with(about).fields, vars)
	})
	if i < 0 {
		return -1
	}
	return from + i
}
