package doortest

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// loginDoors are the ways to get an id. Each reports whether a token with these claims gets it.
var loginDoors = []struct {
	name string
	try  func(l *logins, id string, claims jwt.MapClaims) bool
}{
	{"SDK", func(l *logins, id string, claims jwt.MapClaims) bool { return l.dial().logIn(id, claims, wire.Frame{}) }},
	{"renewal", func(l *logins, id string, claims jwt.MapClaims) bool {
		c := l.dial()
		return c.logIn(id, ownsName, wire.Frame{}) && c.ask(wire.Frame{Type: wire.TypeRenew, ID: 1, Token: l.sign(id, claims)})
	}},
	{"user's slot", func(l *logins, id string, claims jwt.MapClaims) bool {
		c := l.dial()
		return c.logIn("shop/1", isServer, wire.Frame{Slots: 1}) && c.logIn(id, claims, wire.Frame{Slot: 1})
	}},
	{"fenced slot", func(l *logins, id string, claims jwt.MapClaims) bool {
		c := l.dial()
		return c.logIn("shop/1", isServer, wire.Frame{Slots: 1, Fenced: 1}) && c.logIn(id, claims, wire.Frame{Slot: 1})
	}},
	{"MQTT token", func(l *logins, id string, claims jwt.MapClaims) bool { return l.mqtt(id, l.sign(id, claims)) }},
	{"MQTT password", func(l *logins, id string, _ jwt.MapClaims) bool { return l.mqtt(id, "a password") }},
	{"holder", func(l *logins, id string, claims jwt.MapClaims) bool {
		return l.dial().logIn(id, claims, wire.Frame{Slots: 1})
	}},
	{"lease", func(l *logins, id string, claims jwt.MapClaims) bool {
		return l.dial().logIn(id, claims, wire.Frame{Fenced: 1})
	}},
	{"service of its name", func(l *logins, id string, claims jwt.MapClaims) bool {
		c := l.dial()
		serve := wire.Frame{Type: wire.TypeJoin, ID: 1, Kind: wire.ToService, To: wire.ClientID{ID: id}.User(), Limit: 1}
		return c.logIn(id, claims, wire.Frame{}) && c.ask(serve)
	}},
}

var (
	isServer = jwt.MapClaims{"slots": true}
	ownsName = jwt.MapClaims{"imroute_sub": "id"}
)

// TestEachRuleAtEachLogin has a letter for each of loginDoors: y if the client gets in, and n if it does not.
func TestEachRuleAtEachLogin(t *testing.T) {
	tier.Long(t, "real nodes, and PostgreSQL")
	t.Run("embedded", func(t *testing.T) { tryLogins(t, "") })
	t.Run("postgres", func(t *testing.T) { tryLogins(t, pgrig.Start(t).URL("imroute")) })
}

func tryLogins(t *testing.T, store string) {
	l := startLogins(t, store)
	l.want("an ordinary name", "billing", nil, "yyyyyynnn")
	l.want("a pattern for the service", "billing", jwt.MapClaims{"join": []string{"service:billing"}}, "yyyyyynny")
	for _, id := range []string{"api", "api/phone", "node:n2", "mqtt~meter~1", "room-7", "room-7/phone", "other%stomp/1"} {
		l.want("a reserved name", id, nil, "nnnynnnnn")
	}
	l.node.Parts().Protections.Record(l.Ctx)
	for _, id := range []string{"shop", "shop/2", "shop%stomp/1"} {
		l.want("the name of the slots' holder", id, nil, "nnyynnnnn")
	}
	l.want("the claim for a name", "api", ownsName, "yyyyynnny")
	l.want("the claim of a server", "room-8", isServer, "yyyyynyyy")

	l.restart(func(*node.Config) {})
	l.want("a kind whose servers are down", "room-9", nil, "nnnynnnnn")
	l.Must(l.node.Parts().RemoveKind(l.Ctx, "room-*", false))
	l.want("a kind that was given up", "room-9", nil, "yyyyyynnn")

	l.restart(func(cfg *node.Config) { cfg.Webhook.LoginURL, cfg.Webhook.Secret = "", "" })
	l.want("a node without the login webhook", "ann", isServer, "nnnnnnnnn")
	l.Must(l.node.Parts().Unprotect(l.Ctx, "login-webhook"))
	l.want("a login webhook that was given up", "ann", isServer, "yyyyynyyy")
}

// logins is a node in production with the operator's key, a login webhook that takes any password, and a kind.
type logins struct {
	*testcluster.Cluster
	t       *testing.T
	node    *node.Node
	changes []func(*node.Config)
	hangUps []func() // of the present attempt
}

var loginKey = []byte(strings.Repeat("k", 32))

func startLogins(t *testing.T, store string, changes ...func(*node.Config)) *logins {
	l := &logins{Cluster: testcluster.New(t), t: t}
	keys := filepath.Join(t.TempDir(), "keys.json")
	l.Must(os.WriteFile(keys, fmt.Appendf(nil, `[{"alg":"HS256","key":%q}]`, base64.StdEncoding.EncodeToString(loginKey)), 0o600))
	hook := l.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct{ Login struct{ Username string } }
		answer := map[string]string{}
		if json.NewDecoder(r.Body).Decode(&q) == nil && q.Login.Username != "" {
			answer["client"] = q.Login.Username
		}
		_ = json.NewEncoder(w).Encode(answer) // the node reports a failure
	}))
	l.changes = append(changes, testcluster.WithMQTT, func(cfg *node.Config) {
		cfg.Dev, cfg.Store, cfg.ClientKeys, cfg.TakeoverBurst = false, store, keys, 1000
		cfg.Webhook.LoginURL, cfg.Webhook.Secret = hook, string(loginKey)
	})
	l.node = l.Found("n1", l.changes...)
	l.Must(l.node.Declare(l.Ctx, node.Kind{
		Pattern: "room-*", Open: func(context.Context, *node.Held) (node.Handler, error) { return node.Handler{}, nil },
	}))
	l.node.Parts().Protections.Record(l.Ctx)
	return l
}

func (l *logins) restart(change func(*node.Config)) {
	l.Stop(l.node)
	cfg := l.Config("n1")
	for _, change := range append(l.changes, change) {
		change(&cfg)
	}
	var err error
	l.node, err = l.Open(cfg)
	l.Must(err)
	select {
	case <-l.node.Ready():
	case <-l.Ctx.Done():
		l.t.Fatal("the node has got no lease")
	}
}

func (l *logins) want(rule, id string, claims jwt.MapClaims, letters string) {
	l.t.Helper()
	for i, door := range loginDoors {
		if got := door.try(l, id, claims); got != (letters[i] == 'y') {
			l.t.Errorf("%s, %s as %s: gets in: %t", rule, door.name, id, got)
		}
		for _, hangUp := range l.hangUps {
			hangUp()
		}
		l.hangUps = nil
		l.AwaitNoRoute(l.node, id)
	}
}

func (l *logins) sign(id string, more jwt.MapClaims) string {
	claims := jwt.MapClaims{"sub": id, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(claims, more)
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(loginKey)
	l.Must(err)
	return token
}

func (l *logins) mqtt(id, password string) bool {
	c := mqtttest.Dial(l.t, l.node.MQTTAddr(), packet.V5)
	defer c.Conn.Close()
	hello := packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true, UserName: packet.Some(id), Password: []byte(password)}
	return !c.Login(hello).Reason.Failed()
}

// frames is a connection without an SDK.
type frames struct {
	l    *logins
	conn net.Conn
	in   *wire.FrameReader
}

// hangUp ends the slot and the session in good order, so that nobody waits for their lease.
func (c frames) hangUp() {
	bye := wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeBye, Slot: 1})
	_, _ = c.conn.Write(wire.AppendFrame(bye, &wire.Frame{Type: wire.TypeBye})) // the node may have closed it
	for f := new(wire.Frame); c.in.Next(f) == nil; {
	}
	c.in.Close()
	c.conn.Close()
}

func (l *logins) dial() frames {
	conn, err := net.Dial("tcp", l.node.Addrs().ClientTCP)
	l.Must(err)
	l.Must(conn.SetDeadline(time.Now().Add(mqtttest.Timeout)))
	c := frames{l, conn, wire.NewFrameReader(conn, 0)}
	l.hangUps = append(l.hangUps, c.hangUp)
	return c
}

func (c frames) logIn(id string, claims jwt.MapClaims, f wire.Frame) bool {
	f.Type, f.Client, f.Token, f.Instance, f.Attempt, f.Version = wire.TypeLogin, id, c.l.sign(id, claims), wire.NewID(), 1, 1
	return c.ask(f)
}

// ask reports whether the node accepts a frame.
func (c frames) ask(f wire.Frame) bool {
	_, err := c.conn.Write(wire.AppendFrame(nil, &f))
	for c.l.Must(err); ; {
		var answer wire.Frame
		c.l.Must(c.in.Next(&answer))
		switch answer.Type {
		case wire.TypeWelcome:
			return true
		case wire.TypeResult, wire.TypeKick:
			if !slices.Contains([]wire.Code{wire.OK, wire.Joined, wire.BadToken, wire.Forbidden, wire.Draining}, answer.Code) {
				c.l.t.Errorf("%s is answered with %s: %s", f.Type, answer.Code, answer.Text)
			}
			return answer.Code == wire.OK || answer.Code == wire.Joined
		}
	}
}
