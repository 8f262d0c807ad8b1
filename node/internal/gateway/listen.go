package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/transport"
	"imroute/node/internal/transport/proxy"
)

// pageTimeout is how long a web page or script may take to arrive at a browser. It does not hold
// for WebSockets.
const pageTimeout = time.Minute

// listenLocked opens the listeners of all fronts, or none.
func (g *Gateway) listenLocked(ctx context.Context) error {
	fronts := g.cfg.fronts()
	listeners := map[string]net.Listener{}
	for _, f := range fronts {
		addr := f.Addr
		if f.Name == transport.WS {
			addr = g.cfg.WS
		}
		if addr == "" {
			continue
		}
		l, err := g.cfg.Listen(ctx, cmp.Or(f.Network, "tcp"), addr)
		if err != nil {
			closeAll(listeners)
			return fmt.Errorf("client listener (%s): %w: choose another address or stop the program that uses it", f.Title, err)
		}
		listeners[listenerName(f)] = &guard.Listener{Listener: l, Conns: g.conns, Log: g.summary}
	}
	g.listeners = listeners
	mux := http.NewServeMux()
	for _, f := range fronts {
		upgrade := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { g.serveWS(f, w, r) })
		switch l := listeners[listenerName(f)]; {
		case sharesHTTP(f):
			mux.Handle(f.Path, upgrade)
		case f.Path != "":
			g.serveHTTPLocked(l, g.encryption(f), upgrade)
		case l != nil:
			gated := g.behindGate(l, g.encryption(f))
			g.loops.Go(func() { g.serveStreams(f, gated) })
		}
	}
	if l := listeners[transport.WS]; l != nil {
		if g.cfg.Mux != nil {
			mux.Handle("/", g.withCORS(g.cfg.Mux))
		}
		g.serveHTTPLocked(l, g.encryption(new(Front)), g.bySubprotocol(mux))
	}
	return nil
}

func listenerName(f *Front) string { return cmp.Or(f.Listener, f.Name) }

// sharesHTTP reports whether a front is served at Config.WS.
func sharesHTTP(f *Front) bool { return f.Path != "" && f.Addr == "" }

func closeAll(listeners map[string]net.Listener) {
	for _, l := range listeners {
		_ = l.Close()
	}
}

// serveStreams accepts the connections of a front until its listener is closed.
func (g *Gateway) serveStreams(f *Front, l net.Listener) {
	for {
		raw, err := l.Accept()
		if err != nil {
			return
		}
		g.admit(streamConn(f, raw, g.encryption(f)))
	}
}

// serveHTTPLocked starts an HTTP server.
func (g *Gateway) serveHTTPLocked(l net.Listener, e transport.Encryption, h http.Handler) {
	srv := &http.Server{
		Handler: g.awaited(proxy.Handler(h)), ConnContext: proxy.WithConn,
		ReadTimeout: g.cfg.handshakeTimeout, WriteTimeout: pageTimeout, IdleTimeout: g.cfg.Idle,
		MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(g.log.Handler(), slog.LevelDebug),
	}
	g.servers = append(g.servers, srv)
	gated := newWSListener(g, l, e)
	g.loops.Go(func() {
		if err := srv.Serve(gated); !errors.Is(err, http.ErrServerClosed) {
			g.log.Warn("WebSocket listener ended", "err", err)
		}
	})
}

// bySubprotocol serves the WebSockets of other protocols at any path. Their libraries differ in the
// default, and some have none.
func (g *Gateway) bySubprotocol(rest http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, f := range g.cfg.Fronts {
			if f.Speak != nil && sharesHTTP(f) && agreed(r, f) != "" {
				g.serveWS(f, w, r)
				return
			}
		}
		rest.ServeHTTP(w, r)
	})
}

// awaited makes Close wait for HTTP requests: http.Server.Close does not.
func (g *Gateway) awaited(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.begin() {
			http.Error(w, "this node is shutting down", http.StatusServiceUnavailable)
			return
		}
		defer g.wg.Done()
		h.ServeHTTP(w, r)
	})
}

// wsListener accepts connections for the HTTP server, with TLS inside.
type wsListener struct {
	net.Listener
	g          *Gateway
	encryption transport.Encryption
}

func newWSListener(g *Gateway, l net.Listener, e transport.Encryption) *wsListener {
	if e.Config != nil {
		e.Config = e.Config.Clone()
		e.Config.NextProtos = []string{"http/1.1"}
	}
	return &wsListener{g.behindGate(l, e), g, e}
}

func (g *Gateway) encryption(f *Front) transport.Encryption {
	return transport.Encryption{Config: g.tlsOf(f), RecordSize: g.cfg.TLSRecordSize, Gate: g.gate}
}

// tlsOf returns the configuration of a front's listener, or nil.
func (g *Gateway) tlsOf(f *Front) *tls.Config {
	if f.Plain {
		return nil
	}
	return cmp.Or(f.TLS, g.cfg.TLS)
}

func (l *wsListener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := transport.NewHTTPConn(l.encryption.Stream(raw), l.g.cfg.handshakeTimeout, func(why *wire.Error) {
		l.g.refuseConnection(raw.RemoteAddr().String(), why.Code, why.Text)
	})
	guard.DismissHTTP(raw, c, "text/plain; charset=utf-8", "too many connections: try again in a moment\n")
	return c, nil
}

func (g *Gateway) serveWS(f *Front, w http.ResponseWriter, r *http.Request) {
	subprotocol := agreed(r, f)
	if subprotocol == "" {
		w.Header().Set("Access-Control-Allow-Origin", "*") // a page may ask whether a node answers here
		if r.Header.Get("Upgrade") != "" {
			g.refuseConnection(r.RemoteAddr, wire.ProtocolError, "a WebSocket does not offer the subprotocol "+f.Subprotocol)
		}
		http.Error(w, "this is a WebSocket endpoint: connect with subprotocol "+f.Subprotocol, http.StatusBadRequest)
		return
	}
	if err := g.checkOrigin(r); err != nil && !f.AnyOrigin {
		g.refuseOrigin(w, r, err)
		return
	}
	if f.Name == transport.WS && g.sendsToNextNode(w, r) {
		return
	}
	proxy.Settle(r)
	ws, err := transport.Upgrade(w, r, subprotocol)
	if err != nil {
		g.refuseConnection(r.RemoteAddr, wire.ProtocolError, "the WebSocket handshake has failed: "+err.Error())
		return // Upgrade has answered
	}
	g.admit(webSocketConn(f, ws)) // on a goroutine of its own, so that the HTTP server frees its memory
}

// agreed returns the best name for a front's subprotocol that the client offers, or "".
func agreed(r *http.Request, f *Front) string {
	if f.Preferred != "" && offers(r, f.Preferred) {
		return f.Preferred
	}
	if offers(r, f.Subprotocol) {
		return f.Subprotocol
	}
	for _, alias := range f.Aliases {
		if offers(r, alias) {
			return alias
		}
	}
	return ""
}

func offers(r *http.Request, protocol string) bool {
	for _, h := range r.Header.Values("Sec-WebSocket-Protocol") {
		for p := range strings.SplitSeq(h, ",") {
			if strings.EqualFold(strings.TrimSpace(p), protocol) {
				return true
			}
		}
	}
	return false
}
