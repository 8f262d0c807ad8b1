package conformance

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

// cluster has the addresses of two nodes.
type cluster struct {
	tcp, ws [2]string
	tokens  bool   // clients need one
	sdk     string // where one node takes clients of the SDK
}

// startCluster runs two nodes until the test ends. Unless configure changes that, they are in
// development mode.
func startCluster(t *testing.T, configure func(*node.Config)) *cluster {
	t.Helper()
	var c cluster
	noteMode := func(cfg *node.Config) { c.tokens = !cfg.Dev }
	for i, n := range testcluster.Start(t, len(c.tcp), testcluster.WithMQTT, configure, noteMode).Nodes {
		c.tcp[i], c.ws[i] = n.MQTTAddr(), n.Bound().ClientWS
		c.sdk = n.Addrs().ClientTCP
	}
	return &c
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
