package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/api"
)

// Config configures a Server. Fields are required unless their comment says otherwise.
type Config struct {
	// Bind is the address to listen at, host:port. Port 0 takes a free one, see Server.Addr. A host
	// that is not loopback requires TLS.
	Bind string
	// Listen opens the listener at Bind; network is "tcp".
	Listen func(network, addr string) (net.Listener, error)
	// TLS makes the server speak https only. Nil: http.
	TLS *tls.Config
	// DevMode accepts every program on this machine without a token. Requests that a web page could
	// have caused are refused. Bind must be loopback.
	DevMode bool
	Cluster string // id of the node's cluster
	Service *api.Service
	Metrics http.Handler // serves /metrics
	Console http.Handler // serves the console's files, which anybody may read
	Logger  *slog.Logger
	Audit   *slog.Logger // gets who changed what, and who was refused. Nil: Logger
	// MaxPayload is the largest payload of a message in bytes. It also bounds the size of a body.
	MaxPayload int
}

// KeyWait is how long a call waits for api.Service.ConfirmCaller and KeyCatchUp.
const KeyWait = time.Second

// config is a Config with the limits and the gate of the server, which tests change.
type config struct {
	Config
	gate gate

	CallTimeout   time.Duration // of a call of the service, except sends and the watch
	HeaderTimeout time.Duration // of reading a request's head and, anew, its body
	IdleTimeout   time.Duration // of an unused connection
	WriteTimeout  time.Duration // of one write to a slow reader
	RoomWait      time.Duration // for the memory of a large body or a page
	Heartbeat     time.Duration // longest silence of a watch; far below admin.MaxSilence
	MaxConns      int           // open connections; a new one takes the place of an idle one
	MaxCalls      int           // in-flight calls of operators, and as many of others; more are refused
	MaxWatches    int           // open watches; more are refused
}

func withLimits(cfg Config) config {
	return config{
		Config: cfg, gate: cfg.Service,
		CallTimeout: 30 * time.Second, HeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute,
		RoomWait: 10 * time.Second, WriteTimeout: 10 * time.Second,
		Heartbeat: admin.MaxSilence / 4, MaxConns: 1024, MaxCalls: 256, MaxWatches: 64,
	}
}

func (c *Config) validate() error {
	if _, port, err := net.SplitHostPort(c.Bind); err != nil || port == "" {
		return fmt.Errorf("admin: Bind %q: want host:port, such as 127.0.0.1:7903", c.Bind)
	}
	if t := c.TLS; t != nil && len(t.Certificates) == 0 && t.GetCertificate == nil && t.GetConfigForClient == nil {
		return errors.New("admin: TLS has no certificate")
	}
	return nil
}

// checkReach refuses an address that other machines can reach, unless the API is protected.
func (c *Config) checkReach(a *net.TCPAddr) error {
	switch {
	case a.IP.IsLoopback():
		return nil
	case c.DevMode:
		return fmt.Errorf("admin: development mode has no token, so the API listens on loopback only, not at %s: "+
			"use --admin 127.0.0.1:%d, or leave --dev out and set --admin-cert and --admin-key (or --admin-node-cert)", c.Bind, a.Port)
	case c.TLS == nil:
		return fmt.Errorf("admin: no listener at %s without TLS, because others could read the tokens: "+
			"set --admin-cert and --admin-key (or --admin-node-cert), or use --admin 127.0.0.1:%d", c.Bind, a.Port)
	}
	return nil
}
