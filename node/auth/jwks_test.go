package auth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"
)

// jwks returns a set with one key, as an issuer serves it.
func jwks(t *testing.T, key any, about jwkset.JWKMetadataOptions) []byte {
	t.Helper()
	jwk, err := jwkset.NewJWKFromKey(key, jwkset.JWKOptions{Metadata: about})
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(jwkset.JWKSMarshal{Keys: []jwkset.JWKMarshal{jwk.MarshalPrivate()}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestIssuers: tokens of issuers that publish their keys are accepted, with each usual algorithm.
func TestIssuers(t *testing.T) {
	small, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	curve, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pub, edwards, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	asked := 0
	for alg, key := range map[string]struct{ public, private any }{
		AlgRS256: {&small.PublicKey, small}, AlgES256: {&curve.PublicKey, curve}, AlgEdDSA: {pub, edwards},
	} {
		news := true
		v := NewFollower(Issued{}, func() bool { asked++; return news })
		token := jwt.NewWithClaims(jwt.GetSigningMethod(alg), jwt.MapClaims{"sub": "auth0|ann", "exp": time.Now().Add(time.Hour).Unix()})
		token.Header["kid"] = "k1"
		signed, err := token.SignedString(key.private)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := v.Verify(signed, "", time.Now()); !errors.Is(err, ErrNotYet) {
			t.Errorf("%s: before the keys came: %v", alg, err)
		}
		if err := v.ReadJWKS(jwks(t, key.public, jwkset.JWKMetadataOptions{KID: "k1"})); err != nil {
			t.Fatal(err)
		}
		if id, err := v.Verify(signed, "", time.Now()); err != nil || id.Client.ID != "auth0|ann" {
			t.Errorf("%s: %+v, %v", alg, id, err)
		}
		news = false
		if err := v.ReadJWKS(jwks(t, key.public, jwkset.JWKMetadataOptions{KID: "k2"})); err != nil {
			t.Fatal(err)
		}
		if _, err := v.Verify(signed, "", time.Now()); err == nil || !strings.Contains(err.Error(), "is not known here") {
			t.Errorf("%s: after the key was replaced: %v", alg, err)
		}
	}
	if asked != 6 {
		t.Errorf("asked for newer keys %d times", asked)
	}
}

// TestJWKSWithoutUse: keys that cannot verify login tokens are left out, secrets above all.
func TestJWKSWithoutUse(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	for name, set := range map[string][]byte{
		"for encryption": jwks(t, &key.PublicKey, jwkset.JWKMetadataOptions{KID: "a", USE: jwkset.UseEnc}),
		"for RSA-OAEP":   jwks(t, &key.PublicKey, jwkset.JWKMetadataOptions{KID: "a", ALG: "RSA-OAEP"}),
		"a secret":       jwks(t, []byte(strings.Repeat("s", 32)), jwkset.JWKMetadataOptions{KID: "a"}),
		"empty":          []byte(`{"keys":[]}`),
		"a page":         []byte("<html>"),
	} {
		if keys, _, _ := parseJWKS(set, false); len(keys) > 0 {
			t.Errorf("%s: %v", name, keys)
		}
	}
}
