// Package d1http is an example: an HTTP front for programs that cannot hold a connection. Each
// instance serves one node and logs clients in there through the SDK. Clients of different
// instances reach each other through the cluster.
//
//	POST /v1/login?clientId=1001                      logs 1001 in at this instance's node
//	GET or POST /v1/send?from=1001&to=1002&text=hi    sends; &ack=none|owner|client, &timeout=2s
//	GET /v1/received?clientId=1002                    returns and removes the received messages
//
// Answers are JSON; an error is {"code", "error", "hint"}. There is no authentication, so only
// your own programs may reach this server.
package d1http

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

const (
	maxClients  = 10_000
	maxReceived = 1000 // messages kept for a client; the oldest are dropped first
)

// front is one instance of the server.
type front struct {
	node string // client address

	mu      sync.Mutex
	clients map[string]*held // guarded by mu
}

// held is a logged-in client.
type held struct {
	c *client.Client

	mu       sync.Mutex
	received []message // guarded by mu
}

type message struct {
	From string `json:"from"`
	Text string `json:"text"`
	ID   string `json:"id"`
}

// failure is an error answer.
type failure struct {
	status int
	Code   string `json:"code"`
	Text   string `json:"error"`
	Hint   string `json:"hint"`
}

func (f *failure) Error() string { return f.Text }

func bad(text, hint string) error { return &failure{http.StatusBadRequest, "bad_request", text, hint} }

// client returns the client that a parameter names. example is a request that has it.
func (f *front) client(r *http.Request, parameter, example string) (*held, error) {
	id := r.FormValue(parameter)
	if id == "" {
		return nil, bad("parameter "+parameter+" is missing", "for example "+example)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if h := f.clients[id]; h != nil {
		return h, nil
	}
	return nil, &failure{http.StatusNotFound, "not_found", "client " + id + " has not logged in here", "/v1/login?clientId=" + id}
}

func (f *front) login(r *http.Request) (any, error) {
	id := r.FormValue("clientId")
	if id == "" {
		return f.client(r, "clientId", "/v1/login?clientId=1001")
	}
	f.mu.Lock()
	h, full := f.clients[id], len(f.clients) >= maxClients
	f.mu.Unlock()
	if h == nil && full {
		return nil, &failure{http.StatusTooManyRequests, "overloaded", "too many clients are logged in here", "use another instance"}
	}
	if h == nil || h.c.Err() != nil { // otherwise the client is already logged in
		h = &held{}
		var err error
		if h.c, err = client.Dial(r.Context(), client.Config{Addrs: []string{f.node}, Client: id, OnMessage: h.keep}); err != nil {
			return nil, &failure{http.StatusBadGateway, "login_failed", err.Error(), "is the node at " + f.node + " up?"}
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.clients[id] = h
	}
	return map[string]any{"clientId": id, "node": h.c.State().Node}, nil
}

func (h *held) keep(m client.Message) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.received = append(h.received, message{m.From, string(m.Payload), m.ID.String()})
	h.received = h.received[max(len(h.received)-maxReceived, 0):]
}

func (f *front) send(r *http.Request) (any, error) {
	const example = "/v1/send?from=1001&to=1002&text=hi"
	to := r.FormValue("to")
	h, err := f.client(r, "from", example)
	if r.FormValue("from") != "" && to == "" {
		err = bad("parameter to is missing", "for example "+example)
	}
	if err != nil {
		return nil, err
	}
	ack, err := wire.ParseAckMode(cmp.Or(r.FormValue("ack"), "owner"))
	if err != nil {
		return nil, bad(err.Error(), example+"&ack=client")
	}
	timeout, err := time.ParseDuration(cmp.Or(r.FormValue("timeout"), "5s"))
	if err != nil || timeout < time.Millisecond || timeout > time.Minute {
		return nil, bad("timeout is "+r.FormValue("timeout"), "1ms to 1m")
	}
	res, err := h.c.Send(r.Context(), to, []byte(r.FormValue("text")), client.WithAck(ack), client.WithTimeout(timeout))
	switch {
	case err != nil && res.Code == wire.None:
		return nil, &failure{http.StatusServiceUnavailable, "unavailable", err.Error(), "try again in a moment"}
	case ack == wire.AckNone:
		return map[string]any{"result": "accepted", "id": res.ID.String()}, nil
	case res.Code == wire.Delivered:
		return map[string]any{"result": res.Code.String(), "id": res.ID.String(), "owner": res.Owner}, nil
	case res.Code == wire.Timeout || res.Code == wire.Unknown:
		return nil, &failure{http.StatusGatewayTimeout, res.Code.String(), "no acknowledgement of " + to + " within " + timeout.String(), "it may have arrived all the same"}
	}
	return nil, &failure{http.StatusBadGateway, res.Code.String(), "the message to " + to + " was not delivered", "is it online? imctl route get " + to}
}

func (f *front) receive(r *http.Request) (any, error) {
	h, err := f.client(r, "clientId", "/v1/received?clientId=1002")
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	got := append([]message{}, h.received...) // an empty list, never null, in JSON
	h.received = nil
	return map[string]any{"messages": got}, nil
}

// answer makes an HTTP handler from a call.
func answer(call func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, 1<<20)
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		out, err := call(r.WithContext(ctx))
		w.Header().Set("Content-Type", "application/json")
		if f, ok := errors.AsType[*failure](err); ok {
			w.WriteHeader(f.status)
			out = f
		}
		_ = json.NewEncoder(w).Encode(out) // the caller may have disconnected
	}
}

// Main runs one instance, "d1http LISTEN NODE", until it is interrupted, and returns the exit code.
func Main(args []string) int {
	if len(args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: d1http LISTEN NODE (HOST:PORT each; NODE is a node's client address)")
		return 1
	}
	f := &front{node: args[1], clients: map[string]*held{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/login", answer(f.login))
	mux.HandleFunc("GET /v1/send", answer(f.send))
	mux.HandleFunc("POST /v1/send", answer(f.send))
	mux.HandleFunc("GET /v1/received", answer(f.receive))
	ln, err := net.Listen("tcp", args[0])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		<-interrupted.Done()
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		_ = srv.Shutdown(ctx)
		for _, h := range f.clients {
			_ = h.c.Close(ctx)
		}
	}()
	fmt.Println("listening on", ln.Addr())
	if err := srv.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	<-closed
	return 0
}
