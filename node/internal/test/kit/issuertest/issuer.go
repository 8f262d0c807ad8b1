// Package issuertest plays identity providers for tests. It serves key sets on loopback and signs
// tokens, both in the shapes that these providers publish. All keys and names are made up.
package issuertest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Object is a JSON object.
type Object = map[string]any

// Provider is an identity provider, with the settings that the manual recommends for it.
type Provider struct {
	Name             string
	Path             string // of its key set
	Issuer, Audience string
	UserClaim        string // empty: sub
	User             string // whom its tokens name

	Set    Object // its key set
	Alg    string
	Key    crypto.Signer
	Header Object
	Claims Object // without times
}

// Token signs a token that lasts for ttl. change replaces claims; a nil value removes one.
func (p *Provider) Token(t testing.TB, ttl time.Duration, change Object) string {
	t.Helper()
	now := time.Now()
	claims := jwt.MapClaims{"iss": p.Issuer, "iat": now.Unix(), "exp": now.Add(ttl).Unix()}
	maps.Copy(claims, p.Claims)
	maps.Copy(claims, change)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	token := jwt.NewWithClaims(jwt.GetSigningMethod(p.Alg), claims)
	maps.Copy(token.Header, p.Header)
	signed, err := token.SignedString(p.Key)
	if err != nil {
		t.Fatal(err)
	}
	return signed
}

// Serve publishes the provider's key set until the test ends, and returns its address.
func (p *Provider) Serve(t testing.TB) string {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+p.Path, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		_ = json.NewEncoder(w).Encode(p.Set) // fails only if the caller has gone
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL + p.Path
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // only a broken source of randomness fails
	}
	return v
}

// Keys that all providers share, because RSA keys take long to make.
var (
	RSA      = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })
	OtherRSA = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })
	P256     = sync.OnceValue(func() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) })
)

// JWK returns the public side of an RSA or ECDSA key, with more members.
func JWK(key crypto.Signer, more Object) Object {
	text := base64.RawURLEncoding.EncodeToString
	var jwk Object
	switch k := key.Public().(type) {
	case *rsa.PublicKey:
		jwk = Object{"kty": "RSA", "n": text(k.N.Bytes()), "e": "AQAB"}
	case *ecdsa.PublicKey:
		point := must(k.Bytes())[1:]
		half := len(point) / 2
		jwk = Object{"kty": "EC", "crv": k.Params().Name, "x": text(point[:half]), "y": text(point[half:])}
	}
	maps.Copy(jwk, more)
	return jwk
}

// Certificate returns a self-signed certificate for key in DER. Its serial number is 0x7f7f7f7f.
func Certificate(key crypto.Signer) []byte {
	template := &x509.Certificate{SerialNumber: big.NewInt(0x7f7f7f7f), Subject: pkix.Name{CommonName: "issuer.example"}}
	return must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
}

// certified is JWK with a certificate and its thumbprint, which print writes as text.
func certified(key crypto.Signer, print func([]byte) string, more Object) Object {
	der := Certificate(key)
	sum := sha1.Sum(der)
	jwk := JWK(key, more)
	jwk["x5c"], jwk["x5t"] = []string{base64.StdEncoding.EncodeToString(der)}, print(sum[:])
	return jwk
}

// hexPrint is the thumbprint of older Auth0 tenants: hex, and that in base64url.
func hexPrint(sum []byte) string {
	return base64.RawURLEncoding.EncodeToString([]byte(hex.EncodeToString(sum)))
}

// PEM returns der as a PEM block.
func PEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
