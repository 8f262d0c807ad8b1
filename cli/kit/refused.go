package kit

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/dial"
)

// refusals remembers why logins failed. The last reason alone may be that of a node that is down.
type refusals struct {
	mu      sync.Mutex
	said    *wire.Error       // why a node refused logins for the moment
	reached bool              // an address accepted a connection
	mute    string            // an address that closed the connection without an answer
	cert    string            // an address with a certificate that is not trusted, and why
	foreign map[string]string // by address: the SDK's reason why it is no client port
}

// dial opens a connection, and notes whether any address accepts one.
func (r *refusals) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(dial.Dialer).DialContext(ctx, network, addr)
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reached = true
	}
	return c, err
}

// note takes the state of a login and returns how many addresses are no client ports.
func (r *refusals) note(s client.State) (foreign int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.Kind != client.Closed {
		return len(r.foreign)
	}
	switch s.Peer {
	case client.PeerForeign:
		if r.foreign == nil {
			r.foreign = map[string]string{}
		}
		r.foreign[s.Addr] = s.Text
	case client.PeerMute:
		r.mute = s.Addr
	case client.PeerUntrusted:
		r.cert = s.Addr + ": " + s.Text
	default:
		switch s.Code {
		case wire.NoQuorum, wire.Unavailable, wire.NotReady, wire.LeaseLost, wire.LoginTimeout, wire.Busy, wire.Draining:
			r.said = &wire.Error{Code: s.Code, Text: s.Text}
		}
	}
	return len(r.foreign)
}

// errNoClientPort ends a login when no address is left to try.
var errNoClientPort = errors.New("no client port")

// loginSilence is how long a login may take before its addresses are checked. An HTTP server, for
// example, never answers a login frame: it waits for the end of a line.
const loginSilence = 1500 * time.Millisecond

// checkPorts ends a slow login if all its addresses are other ports.
func (o *LoginOptions) checkPorts(ctx context.Context, cfg client.Config, giveUp context.CancelCauseFunc) {
	if Pause(ctx, loginSilence) != nil {
		return
	}
	if _, all := WrongPort(ctx, wantedPort(cfg), cfg.Addrs); all {
		giveUp(errNoClientPort)
	}
}

func wantedPort(cfg client.Config) string {
	if strings.HasPrefix(cfg.Addrs[0], "ws") {
		return WebSocketPort
	}
	return ClientPort
}

// refusedByNode reports whether a node has read the login and refused it. The port is then the right one,
// and probing it would only put a mistake into the node's log.
func refusedByNode(err error) bool {
	w, ok := errors.AsType[*wire.Error](err)
	return ok && (w.Code == wire.TokenExpired || w.Code.Class() == wire.Final && w.Code != wire.ProtocolError)
}

// loginError explains why a login failed.
func (o *LoginOptions) loginError(ctx context.Context, cfg client.Config, err error) error {
	r := &o.refused
	r.mu.Lock()
	said, reached, mute, cert, foreign := r.said, r.reached, r.mute, r.cert, slices.Sorted(maps.Values(r.foreign))
	r.mu.Unlock()
	late := errors.Is(err, context.DeadlineExceeded)
	answered := !late && refusedByNode(err)
	if !answered && (said == nil || said.Code == wire.LoginTimeout) {
		if f, _ := WrongPort(ctx, wantedPort(cfg), cfg.Addrs); f != nil && (f.Code == "wrong_port" || len(foreign) == 0) {
			return f
		}
		if len(foreign) > 0 {
			return Fail("not_a_client_port", "\""+o.Program()+" node list\" shows the addresses. Use column CLIENT as HOST:PORT, or WEBSOCKET as ws://HOST:PORT. With TLS, begin with tls:// or wss://",
				"cannot log in as %s: %s", o.As, strings.Join(foreign, "; "))
		}
	}
	where := "cannot log in as " + o.As + " at " + strings.Join(cfg.Addrs, ", ") + ": "
	switch {
	case said != nil && said.Code == wire.Busy:
		f := CodeError(said.Code, said.Text, "\""+o.Program()+" cluster health\" shows what is wrong. Try again in a moment")
		f.Text = where + f.Text
		return f
	case said != nil && said.Code == wire.Draining:
		return CodeError(wire.Unavailable, where+said.Text, "\""+o.Program()+" cluster health\" shows why this node takes no clients")
	case said != nil:
		f := CodeError(wire.Unavailable, where+said.Error(), o.noLoginHint())
		f.Cause = said
		return f
	case cert != "" && late:
		return Fail("ca", "if the certificate is valid, give --ca the file of the authority that signed it, or of the certificate itself.\n"+
			"\""+o.Program()+" doctor\" finds certificates that have ended or are made for another name", "cannot log in as %s at %s", o.As, cert)
	case mute != "" && late:
		return Fail("connection_lost", "is this a client port? With TLS, write tls://HOST:PORT; for WebSocket, ws://HOST:PORT. The column CLIENT of \""+o.Program()+" node list\" has the addresses",
			"%s%s accepts connections and closes them without an answer", where, mute)
	case late && reached:
		return CodeError(wire.Unavailable, where+"no node registered it within "+o.Timeout.String(), o.noLoginHint())
	}
	w, ok := errors.AsType[*wire.Error](err)
	if !ok {
		f := AsFailure(err, o.Timeout.String())
		f.Text = where + err.Error()
		if f.Code == "timeout" || f.Hint == "" {
			f.Hint = o.staleHint(cfg)
		}
		return f
	}
	f := CodeError(w.Code, w.Text, "")
	f.Text = where + f.Text
	switch w.Code {
	case wire.BadToken, wire.TokenExpired:
		f.Hint = "pass a token with --client-token (\"" + o.Program() + " client token " + o.As + "\" makes one, " +
			"unless the operator checks tokens with keys of their own; a reserved name needs --server)"
	case wire.AlreadyOnline:
		f.Hint = "this cluster refuses a second login under the same id: \"" + o.Program() + " route kick " + o.As + "\" ends the first"
	case wire.ConnectionLost, wire.Timeout, wire.LoginTimeout:
		f.Hint = o.staleHint(cfg)
	}
	return f
}

// noLoginHint names both causes of a login without an answer. A client cannot tell a cluster
// without a majority from nodes that hang.
func (o *LoginOptions) noLoginHint() string {
	return "\"" + o.Program() + " cluster health\" shows whether a majority of the voters is up: if not, start more voters. If it is, these nodes hang: restart them, or name others with --addr"
}
