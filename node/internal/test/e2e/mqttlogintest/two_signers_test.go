package mqttlogintest

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/issuertest"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

func TestKeysBesideAProvider(t *testing.T) {
	type object = issuertest.Object
	p := issuertest.Keycloak()
	issued := auth.Issued{Issuer: p.Issuer, Audience: p.Audience}
	kid, _ := p.Header["kid"].(string)
	secret := auth.Key{ID: kid, Alg: auth.AlgHS256, Key: []byte(strings.Repeat("s", 32))} // a shared kid selects nothing
	wrong := auth.Key{ID: "other", Alg: auth.AlgHS256, Key: []byte(strings.Repeat("w", 32))}
	private := ed25519.NewKeyFromSeed(secret.Key)
	keys, err := json.Marshal(object{"keys": []object{
		{"kty": "oct", "kid": kid, "k": base64.RawURLEncoding.EncodeToString(secret.Key)},
		{"kty": "OKP", "crv": "Ed25519", "kid": "app", "x": base64.RawURLEncoding.EncodeToString(private[ed25519.SeedSize:])},
		issuertest.JWK(p.Key, object{"kid": kid}), // a copy of the provider's key keeps the provider's rules
	}})
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := errors.Join(err, os.WriteFile(file, keys, 0o600)); err != nil {
		t.Fatal(err)
	}
	n := testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.Dev, cfg.ClientKeys, cfg.ClientJWKS = false, file, p.Serve(t)
		cfg.ClientIssuer, cfg.ClientAudience = p.Issuer, p.Audience
		cfg.ClientUserClaim, cfg.ClientTenantClaim = "login", "org"
	}).Nodes[0]
	own := func(key auth.Key, issued auth.Issued) string {
		token, err := auth.Sign(key, auth.Token{Client: wire.ClientID{ID: "server/1"}, Issued: issued, Begins: time.Now(), TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	login := func(id, token string) error {
		c, err := client.Dial(t.Context(), client.Config{Addrs: []string{n.Addrs().ClientTCP}, Client: id, Token: token})
		if err == nil {
			_ = c.Close(t.Context())
		}
		return err
	}
	wait.For(t, "the provider's keys", func() error {
		return login("a%2Fb/phone", p.Token(t, time.Hour, object{"login": "a/b", "org": "acme"}))
	})
	for _, c := range []struct{ name, id, token, refusal string }{
		{"the app's secret", "server/1", own(secret, issued), ""},
		{"the app's key pair", "server/1", own(auth.Key{ID: "app", Alg: auth.AlgEdDSA, Key: private}, issued), ""},
		{"the app, for another device", "server/2", own(secret, issued), "not for"},
		{"the app, without the audience", "server/1", own(secret, auth.Issued{Issuer: p.Issuer}), "audience"},
		{"the app, without the issuer", "server/1", own(secret, auth.Issued{Audience: p.Audience}), "issuer"},
		{"an unknown secret", "server/1", own(wrong, issued), "not known"},
		{"the provider, without a tenant", "ann", p.Token(t, time.Hour, object{"login": "ann", "sub": "ann"}), "org is missing"},
		{"the provider, for another app", "ann", p.Token(t, time.Hour, object{"login": "ann", "org": "acme", "aud": "x"}), "audience"},
	} {
		err := login(c.id, c.token)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v, want the refusal %q", c.name, err, c.refusal)
		}
	}
}
