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
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/telemetry/trace"
)

// Config configures a Gateway. New copies it. A zero value means the default that is named here.
type Config struct {
	// Addresses to listen on, host:port. Port 0 picks a free one. An empty address is off.
	TCP string // length-prefixed CBOR
	WS  string // HTTP and WebSocket

	// Fronts are further ways for clients to connect.
	Fronts []*Front

	TLS *tls.Config  // certificate of both listeners. Nil: no encryption
	Mux http.Handler // answers HTTP requests for other paths than PathWS. Nil: 404

	TLSRecordSize int // the most bytes of data in a TLS record to any client. Default: as TLS allows

	// Listen opens the listeners; network is "tcp", unless one of Fronts names another. Nil: as
	// package net does, without TCP keep-alive.
	Listen func(ctx context.Context, network, addr string) (net.Listener, error)

	// AnyOrigin accepts browser pages from other hosts than the one that the request names. With
	// DevMode another check applies: see checkOrigin.
	AnyOrigin bool

	// AllowedOrigins accepts browser pages from these origins too. * stands for any characters of a
	// host, or for any port: https://*.example.com, http://localhost:*.
	AllowedOrigins []string

	Auth    *auth.Verifier // checks login tokens. Required without DevMode
	DevMode bool           // believes every login without a token that Auth knows. Only for loopback addresses

	Idle         time.Duration // a session ends after such a silence. Default 30 s
	LoginTimeout time.Duration // for the registration of a login. Default 15 s
	DrainTimeout time.Duration // the longest that a session stays after a drain's goaway, while others keep moving. Default 5 min

	// RestrictsSlots says that only a token with the claim slots may ask for slots or a lease.
	RestrictsSlots bool
	// CheckName returns why a client that is no server may not have an id. It may be nil.
	CheckName func(wire.ClientID) *wire.Error
	// IsPrivate is access.TableRules.IsPrivate. Nil: no id is.
	IsPrivate func(wire.ClientID) bool
	// MayAdmit returns why only programs may log in at the moment. It may be nil.
	MayAdmit    func() *wire.Error
	TimeToLogIn time.Duration // for a new connection to send its login. Default 10 s

	MaxPayload  int // bytes of one payload. Default wire.MaxPayload (1 MiB), at most 64 MiB
	MaxSessions int // clients at once, slots included. Default 100,000
	LoginRate   int // logins per second on average. Default: no limit

	MaxConnections int // those of MaxSessions that have a connection of their own. Default: all

	// MaxLag is how long goroutines may wait for a processor before clients are throttled. Default 1 s.
	MaxLag time.Duration
	// OwnProcess says that the process has no work beside that of nodes, so all of that wait counts as overload.
	OwnProcess bool

	Limits Limiting // of clients and tenants. Default: no limits

	Backend Backend            // required
	Journal *ownership.Journal // records every write under the lease, for tests. Default: none
	Logger  *slog.Logger       // default: discards
	Trace   *trace.Log         // steps of traced messages and sessions. Default: none

	Refusals refusal.Recorder // only package node can make one. Default: the gateway's own

	tuning // the zero value stands for defaultTuning

	Now func() time.Time // the cluster's time, by which tokens expire; nil: the machine's
}

// tuning holds bounds that operators have no reason to change. Tests reach them sooner with other
// values.
type tuning struct {
	handshakeTimeout time.Duration // from accept to the end of the login frame, TLS included
	writeTimeout     time.Duration // a client that takes no byte of a write for so long is a slow reader
	kickTimeout      time.Duration // for telling a client why its session ends

	queueBytes   int // bytes of deliver frames that may always wait in a session
	queueMost    int // the same while the reserve lasts
	queueBurst   int // bytes on top of that, in place of the kernel's send buffer
	queueReserve int // bytes over queueBytes in all sessions together
	maxUnacked   int // messages in a session that wait for the client's acknowledgement

	dedupeWindow int           // message ids remembered for each sender instance in a session
	dedupePeers  int           // sender instances remembered in a session; at most twice as many
	dedupeAge    time.Duration // a sender instance is forgotten after such a silence

	clock timeSource
}

var defaultTuning = tuning{
	handshakeTimeout: 10 * time.Second, writeTimeout: 45 * time.Second, kickTimeout: time.Second,
	queueBytes: 256 << 10, queueMost: 2 << 20, queueBurst: 4 << 20, queueReserve: 256 << 20, maxUnacked: 4096,
	dedupeWindow: 64, dedupePeers: 512, dedupeAge: 2 * time.Minute,
}

// timeSource is the gateway's source of time.
type timeSource interface {
	Now() time.Time
	// AfterFunc calls f on another goroutine once d is over.
	AfterFunc(d time.Duration, f func()) timer
}

// timer behaves like a *time.Timer made by AfterFunc.
type timer interface {
	Reset(d time.Duration) bool
	Stop() bool
}

type systemClock struct{ alarms alarmClock }

func (*systemClock) Now() time.Time { return time.Now() }

func (c *systemClock) AfterFunc(d time.Duration, f func()) timer { return c.alarms.AfterFunc(d, f) }

// validate fills in defaults. An error names the field at fault.
func (c *Config) validate() error {
	c.Idle = cmp.Or(c.Idle, 30*time.Second)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, defaultDrainTimeout)
	c.LoginTimeout = cmp.Or(c.LoginTimeout, 15*time.Second)
	c.MaxLag = cmp.Or(c.MaxLag, time.Second)
	c.MaxPayload = cmp.Or(c.MaxPayload, wire.MaxPayload)
	c.MaxSessions = cmp.Or(c.MaxSessions, 100_000)
	c.MaxConnections = cmp.Or(c.MaxConnections, c.MaxSessions)
	c.tuning = cmp.Or(c.tuning, defaultTuning)
	c.clock = cmp.Or[timeSource](c.clock, new(systemClock))
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	if c.Listen == nil {
		// The idle time-out does what TCP keep-alive does, and spares four system calls a
		// connection.
		c.Listen = (&net.ListenConfig{KeepAlive: -1}).Listen
	}
	for name, d := range map[string]time.Duration{"Idle": c.Idle, "LoginTimeout": c.LoginTimeout} {
		if d < 10*time.Millisecond || d > 24*time.Hour {
			return fmt.Errorf("gateway config: %s is %v: want 10ms to 24h", name, d)
		}
	}
	switch {
	case c.MaxPayload < 1 || c.MaxPayload > 64<<20:
		return fmt.Errorf("gateway config: MaxPayload is %d: want 1 to %d", c.MaxPayload, 64<<20)
	case c.MaxSessions < 1:
		return fmt.Errorf("gateway config: MaxSessions is %d: want at least 1", c.MaxSessions)
	case c.MaxConnections < 1:
		return fmt.Errorf("gateway config: MaxConnections is %d: want at least 1", c.MaxConnections)
	case c.LoginRate < 0 || c.LoginRate > maxRate:
		return fmt.Errorf("gateway config: LoginRate is %d: want 0 to %d", c.LoginRate, int(maxRate))
	case c.Backend == nil:
		return errors.New("gateway config: Backend is missing")
	case c.Auth == nil && !c.DevMode:
		return errors.New("gateway config: Auth is missing: give keys to check login tokens with, or set DevMode on loopback")
	}
	if err := c.Limits.Validate(); err != nil {
		return err
	}
	for _, f := range c.Fronts {
		if err := c.checkAddr(f.Title, f.Addr); err != nil {
			return err
		}
	}
	return errors.Join(c.checkAddr("TCP", c.TCP), c.checkAddr("WS", c.WS))
}

func (c *Config) checkAddr(name, addr string) error {
	if addr == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return fmt.Errorf("gateway config: %s: %w: want host:port, for example 127.0.0.1:7000", name, err)
	}
	if c.DevMode && !auth.Loopback(addr) {
		return fmt.Errorf("gateway config: DevMode believes every login and therefore listens on loopback only, but %s is %q:"+
			" bind 127.0.0.1 or give keys (Auth)", name, addr)
	}
	return nil
}
