package mqttclienttest

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
)

// TestTokenInDevelopmentMode: the cluster's own token names and confines a client, as in production.
// Any other password is ignored.
func TestTokenInDevelopmentMode(t *testing.T) {
	c := start(t, 1, nil)
	topics := []string{"topic:devices/%c/#"}
	token := must(c.admin.ClientToken(patient(t), wire.ClientID{ID: "alice"}, time.Hour, auth.Lists{Send: &topics, Join: &topics}))(t).Token
	expectConfined(t, c.device(t, 0, withPassword(hello("p1"), "", token)), "alice/p1")
	c.device(t, 0, withPassword(hello("p2"), "", token+"x")).Subscribe("$u/p2", 0)
}
