package conformance

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
)

// cluster has the addresses of two nodes.
type cluster struct {
	tcp, ws [2]string
	tokens  bool // clients need one
}

// startCluster runs two nodes until the test ends. Unless configure changes that, they are in
// development mode.
func startCluster(t *testing.T, configure func(*node.Config)) *cluster {
	t.Helper()
	var c cluster
	var join []string
	var joinToken string
	for i := range c.tcp {
		free := node.Bind{Bind: "127.0.0.1:0"}
		cfg := node.Config{
			Name: fmt.Sprint("n", i+1), Data: t.TempDir(), Dev: true, MinFreeDisk: 1,
			Mesh: free, ClientTCP: free, ClientWS: free, Admin: free, MQTT: free,
			Bootstrap: i == first, Join: join, Token: joinToken,
			Timings: node.Timings{Lease: 20 * time.Second, Quiet: time.Minute},
		}
		if configure != nil {
			configure(&cfg)
		}
		n := startNode(t, cfg)
		if i == first {
			join, joinToken = []string{n.Addrs().Mesh}, invite(t, n, cfg)
		}
		c.tcp[i], c.ws[i], c.tokens = n.MQTTAddr(), n.Bound().ClientWS, !cfg.Dev
	}
	return &c
}

// invite returns a join token.
func invite(t *testing.T, n *node.Node, cfg node.Config) string {
	t.Helper()
	adminToken, err := os.ReadFile(filepath.Join(cfg.Data, "secrets", "admin.token"))
	if err != nil && !cfg.Dev {
		t.Fatal(err)
	}
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{n.Addrs().Admin}, Token: strings.TrimSpace(string(adminToken))})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	made, err := api.CreateToken(t.Context(), admin.JoinTokenRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return made.Token
}

func startNode(t *testing.T, cfg node.Config) *node.Node {
	t.Helper()
	n, err := node.Start(t.Context(), cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), mqtttest.Patience)
		defer cancel()
		if err := n.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return n
}

// secret signs login tokens.
const secret = "thirty-two bytes, known to tests"

// withTokens makes nodes demand tokens that are signed with the secret.
func withTokens(t *testing.T) func(*node.Config) {
	keys := filepath.Join(t.TempDir(), "keys.json")
	text := fmt.Appendf(nil, `[{"alg": "HS256", "key": %q}]`, base64.StdEncoding.EncodeToString([]byte(secret)))
	if err := os.WriteFile(keys, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return func(cfg *node.Config) { cfg.Dev, cfg.ClientKeys = false, keys }
}

// token returns a login token that confines a user to the topics of a filter.
func token(t *testing.T, user, filter string) string {
	t.Helper()
	allowed := []string{"topic:" + filter}
	claims := jwt.MapClaims{"sub": user, "exp": time.Now().Add(time.Hour).Unix(), "send": allowed, "join": allowed}
	signed, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return signed
}
