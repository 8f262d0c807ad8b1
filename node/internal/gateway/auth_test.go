package gateway

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/testdata/kit/wait"
)

var testKey = auth.Key{ID: "k", Alg: auth.AlgHS256, Key: make([]byte, 32)}

// checksTokens configures a gateway that requires tokens of testKey.
func checksTokens(t *testing.T, c *Config) {
	t.Helper()
	c.DevMode, c.Auth = false, auth.NewFinder(auth.Issued{}, func(kid string) (auth.Key, bool) { return testKey, kid == testKey.ID })
}

func token(t *testing.T, client wire.ClientID, begins time.Time, ttl time.Duration) string {
	t.Helper()
	s, err := auth.Sign(testKey, auth.Token{Client: client, Begins: begins, TTL: ttl})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSessionLines: one line for each login and each close, with the reason and without the token.
func TestSessionLines(t *testing.T) {
	var log lockedBuffer
	token := token(t, wire.ClientID{ID: "bob"}, time.Now(), time.Hour)
	r := newRig(t, func(c *Config, _ *fakeNode) {
		checksTokens(t, c)
		c.Logger = slog.New(slog.NewJSONHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	for _, as := range []string{"bob", "carol"} {
		c := r.dial()
		f := loginFrame(as)
		f.Token = token
		c.send(f)
		if as == "bob" {
			expect(t, c, wire.TypeWelcome)
			r.node.session(t, "bob").Close(wire.Kicked, "")
			expectKick(t, c, wire.Kicked)
		} else {
			expectKick(t, c, wire.BadToken)
		}
	}
	wait.Until(t, "three lines", func() bool { return strings.Count(log.String(), `"msg":"session `) == 3 })
	for _, want := range []string{
		`"session login","client":"bob"`, `"session close","client":"bob"`, `"reason":"kicked"`,
		`"session login","client":"carol"`, `"reason":"bad_token"`,
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %s in\n%s", want, log.String())
		}
	}
	if strings.Contains(log.String(), token) {
		t.Error("the token is in the log")
	}
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
