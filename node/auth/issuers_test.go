package auth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"imroute/node/internal/test/kit/issuertest"
)

type object = issuertest.Object

func toJSON(t testing.TB, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// following returns a Verifier that has read the key set of p.
func following(t *testing.T, p *issuertest.Provider, issued Issued, o Options) *Verifier {
	t.Helper()
	v := NewFollower(issued, func() bool { return false })
	v.SetOptions(o)
	if err := v.ReadJWKS(toJSON(t, p.Set)); err != nil {
		t.Fatal(err)
	}
	return v
}

// wantLogin checks the client that a token logs in as, or the error after "! ".
func wantLogin(t *testing.T, v *Verifier, token, client, want string) {
	t.Helper()
	id, err := v.Verify(token, client, time.Now())
	text, refused := strings.CutPrefix(want, "! ")
	switch {
	case refused && (err == nil || !strings.Contains(err.Error(), text)):
		t.Errorf("as %q: %v, %v, want the error %q", client, id.Client, err, text)
	case !refused && (err != nil || id.Client.String() != want):
		t.Errorf("as %q: %v, %v, want %s", client, id.Client, err, want)
	}
}

func TestProviders(t *testing.T) {
	for _, p := range issuertest.Providers() {
		t.Run(p.Name, func(t *testing.T) {
			v := following(t, p, Issued{p.Issuer, p.Audience}, Options{UserClaim: p.UserClaim})
			token := p.Token(t, time.Hour, nil)
			wantLogin(t, v, token, p.User+"/phone", p.User+"/phone")
			wantLogin(t, v, p.Token(t, time.Hour, object{"aud": nil, "client_id": "another"}), "", "! audience (aud)")
			wantLogin(t, v, p.Token(t, time.Hour, object{"aud": "another"}), "", "! audience (aud)")
			wantLogin(t, v, p.Token(t, time.Hour, object{"iss": "another"}), "", "! issuer (iss)")

			if err := v.loadKeys(toJSON(t, p.Set)); err != nil { // the same set as a file
				t.Fatal(err)
			}
			wantLogin(t, v, token, "", p.User)
		})
	}
}

func TestWhomATokenNames(t *testing.T) {
	p := issuertest.Keycloak()
	person := Options{SubIsUser: true}
	for _, c := range []struct {
		opts         Options
		claims       object
		client, want string
	}{
		{Options{}, object{"sub": "ann"}, "ann/tab-3", "ann/tab-3"},
		{Options{}, object{"sub": "ann"}, "anna", `! it is for "ann"`},
		{Options{}, object{"sub": "ann"}, "bob/ann", `! it is for "ann"`},
		{Options{}, object{"sub": "ann"}, "ann/a/b", "! USER/DEVICE"},
		{Options{}, object{"sub": "ann/phone"}, "ann/phone", "ann/phone"},
		{Options{}, object{"sub": "ann/phone"}, "ann/tab", "! it is for"},
		{Options{}, object{"sub": "ann/phone"}, "ann", "! it is for"},

		{person, object{"sub": "acme/ivo"}, "", "acme%2Fivo"},
		{person, object{"sub": "acme/ivo"}, "acme/ivo", "acme%2Fivo"},
		{person, object{"sub": "acme/ivo"}, "acme%2Fivo/phone", "acme%2Fivo/phone"},
		{person, object{"sub": "acme/ivo"}, "acme/mara", "! it is for"},
		{person, object{"sub": "acme%2Fivo"}, "acme%2Fivo", "acme%252Fivo"},
		{person, object{"sub": "acme%2Fivo"}, "acme%2Fivo/phone", "! it is for"},
		{person, object{"sub": "https://id.example/u/*7"}, "", ":https:%2F%2Fid.example%2Fu%2F%2A7"},
		{person, object{"sub": "shop%stomp/1"}, "shop%stomp/1", "shop%25stomp%2F1"},
		{person, object{"sub": "shop%stomp/1", "imroute_sub": "id"}, "shop%stomp/1", "shop%stomp/1"},
		{person, object{"sub": "shop%stomp/1", "imroute_sub": true}, "", "shop%25stomp%2F1"},

		{Options{UserClaim: "preferred_username"}, nil, "ann/web", "ann/web"},
		{Options{UserClaim: "user_id"}, object{"user_id": 42, "sub": 7}, "", "42"},
		{Options{UserClaim: "user_id"}, object{"user_id": 4.5}, "", "! user_id must be a string or a whole number"},
		{Options{UserClaim: "email"}, nil, "", "! email is missing"},
		{Options{TenantClaim: "org"}, object{"sub": "ann", "org": "acme", "tenant": []string{"x"}}, "", "acme:ann"},
		{Options{TenantClaim: "org"}, object{"sub": "ann", "tenant": "acme"}, "", "! org is missing"},
		{Options{TenantClaim: "app.org"}, object{"sub": "ann", "app": object{"org": "acme"}}, "", "acme:ann"},
		{Options{TenantClaim: "app.org"}, object{"sub": "ann", "app": "acme"}, "", "! app.org is missing"},
		{Options{TenantClaim: "https://a.example/org"}, object{"sub": "ann", "https://a.example/org": "acme"}, "", "acme:ann"},
		{Options{TenantClaim: "https://a.example/x.org"}, object{"sub": "ann", "https://a.example/x": object{"org": "acme"}}, "", "acme:ann"},
	} {
		wantLogin(t, following(t, p, Issued{Audience: anyone}, c.opts), p.Token(t, time.Hour, c.claims), c.client, c.want)
	}
}

func TestIssuersClockIsAhead(t *testing.T) {
	p := issuertest.Keycloak()
	v := following(t, p, Issued{Audience: anyone}, Options{})
	in := func(d time.Duration) int64 { return time.Now().Add(d).Unix() }
	wantLogin(t, v, p.Token(t, time.Hour, object{"nbf": in(50 * time.Second), "iat": in(time.Minute)}), "", p.User)
	wantLogin(t, v, p.Token(t, time.Hour, object{"nbf": in(30 * time.Minute)}), "", "! not valid yet")
}

func TestAudienceWithoutSettings(t *testing.T) {
	p := issuertest.Keycloak()
	for _, c := range []struct {
		issued Issued
		claims object
		want   string
	}{
		{Issued{}, nil, "! --client-audience"},
		{Issued{}, object{"aud": nil, "client_id": "web"}, "! --client-audience"},
		{Issued{}, object{"aud": nil}, p.User},
		{Issued{Audience: "any"}, nil, p.User},
		{Issued{Issuer: "any"}, nil, "! --client-audience"},
		{Issued{Issuer: p.Issuer}, nil, "! --client-audience"},
		{Issued{Issuer: p.Issuer}, object{"aud": nil}, p.User},
		{Issued{Issuer: p.Issuer, Audience: "any"}, nil, p.User},
		{Issued{Audience: "web, imroute"}, nil, p.User},
		{Issued{Audience: "web,"}, object{"aud": ""}, "! audience (aud)"},
		{Issued{Audience: "web"}, object{"client_id": "web"}, "! audience (aud)"}, // aud has the say
	} {
		v := following(t, p, c.issued, Options{})
		wantLogin(t, v, p.Token(t, time.Hour, c.claims), "", c.want)
	}
}

func TestAlgorithms(t *testing.T) {
	for _, alg := range []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"} {
		p := issuertest.Keycloak()
		p.Alg = alg
		if curve, ok := map[string]elliptic.Curve{"ES256": elliptic.P256(), "ES384": elliptic.P384(), "ES512": elliptic.P521()}[alg]; ok {
			p.Key, _ = ecdsa.GenerateKey(curve, rand.Reader)
		}
		for _, stated := range []string{alg, ""} {
			p.Set = object{"keys": []object{issuertest.JWK(p.Key, object{"kid": p.Header["kid"], "alg": stated})}}
			wantLogin(t, following(t, p, Issued{Audience: anyone}, Options{}), p.Token(t, time.Hour, nil), "", p.User)
		}
	}
	p := issuertest.Keycloak()
	p.Alg = AlgRS256
	wantLogin(t, following(t, p, Issued{Audience: anyone}, Options{}), p.Token(t, time.Hour, nil), "", "! is for PS256")
}

func TestOddKeys(t *testing.T) {
	p := issuertest.Keycloak()
	good := issuertest.JWK(p.Key, object{"kid": p.Header["kid"]})
	token := p.Token(t, time.Hour, nil)
	for _, odd := range []any{
		nil, 7,
		object{},
		object{"kty": "AKP", "alg": "ML-DSA-44", "pub": "AA"},
		object{"kty": "RSA", "kid": 7},
		object{"kty": "RSA", "n": "AQAB", "e": "AQAB"},
		object{"kty": "RSA", "n": "§", "e": "AQAB"},
		object{"kty": "RSA", "x5c": []string{"AAAA"}},
		object{"kty": "EC", "crv": "secp256k1", "x": "AA", "y": "AA"},
		object{"kty": "EC", "crv": "P-256", "x": "AQ", "y": "AQ"},
		object{"kty": "OKP", "crv": "Ed448", "x": "AA"},
		object{"kty": "OKP", "crv": "X25519", "x": strings.Repeat("A", 43)},
		object{"kty": "oct", "k": strings.Repeat("A", 43)},
		issuertest.JWK(issuertest.OtherRSA(), nil), issuertest.JWK(issuertest.OtherRSA(), object{"kid": strings.Repeat("k", 999)}),
		issuertest.JWK(issuertest.P256(), object{"kid": p.Header["kid"]}), good,
	} {
		p.Set = object{"keys": []any{odd, good}}
		wantLogin(t, following(t, p, Issued{Audience: anyone}, Options{}), token, "", p.User)
	}
}

func TestSetWithoutKeysRevokes(t *testing.T) {
	p := issuertest.Keycloak()
	token := p.Token(t, time.Hour, nil)
	for set, revokes := range map[string]bool{
		`{"keys":[]}`: true, `{"keys":null}`: true, `{"keys":[{"kty":"new"}]}`: true,
		`{}`: false, `null`: false, `{"error":"try later"}`: false, `{"keys":7}`: false, `<html>`: false, ``: false, `{"jwks_uri":"x"}`: false,
	} {
		for _, read := range []func(*Verifier, []byte) error{(*Verifier).ReadJWKS, (*Verifier).loadKeys} {
			v := following(t, p, Issued{Audience: anyone}, Options{})
			err := read(v, []byte(set))
			_, refused := v.Verify(token, "", time.Now())
			if (err == nil) != revokes || (refused != nil) != revokes || (v.KeysRevoked() != nil) != revokes {
				t.Errorf("%s: read with %v, login with %v, revoked: %v", set, err, refused, v.KeysRevoked())
			}
		}
	}
}

// TestKeysWithoutKid: tokens and keys find each other if either has no kid.
func TestKeysWithoutKid(t *testing.T) {
	p := issuertest.Keycloak()
	named := p.Token(t, time.Hour, nil)
	p.Header = nil
	nameless := p.Token(t, time.Hour, nil)
	wantLogin(t, following(t, p, Issued{Audience: anyone}, Options{}), nameless, "", p.User)

	key := issuertest.RSA()
	pkix, _ := x509.MarshalPKIXPublicKey(key.Public())
	other := issuertest.PEM("CERTIFICATE", issuertest.Certificate(issuertest.OtherRSA()))
	negative := bytes.Replace(issuertest.Certificate(key), []byte("\x02\x04\x7f\x7f\x7f\x7f"), []byte("\x02\x04\x8f\x7f\x7f\x7f"), 1)
	for _, file := range []string{
		issuertest.PEM("PUBLIC KEY", pkix),
		issuertest.PEM("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&key.PublicKey)),
		issuertest.PEM("CERTIFICATE", negative),
		strings.ReplaceAll("the old key\n"+other+"the new key\n"+issuertest.PEM("PUBLIC KEY", pkix), "\n", "\r\n"),
		string(toJSON(t, issuertest.JWK(key, nil))),
		string(toJSON(t, object{"kty": "RSA", "x5c": []string{base64.StdEncoding.EncodeToString(negative)}})),
		string(toJSON(t, []object{{"alg": "PS256", "key": issuertest.PEM("PUBLIC KEY", pkix)}})),
	} {
		v := NewFollower(Issued{Audience: anyone}, func() bool { return false })
		if err := v.loadKeys([]byte(file)); err != nil {
			t.Fatalf("%.40s: %v", file, err)
		}
		wantLogin(t, v, named, "", p.User)
		wantLogin(t, v, nameless, "", p.User)
		wantLogin(t, v, signRaw(t, Key{Key: pkix}, `{"alg":"HS256"}`, `{"sub":"u","exp":9999999999}`), "", "! none to try for HS256")
	}

	v := NewFollower(Issued{}, func() bool { return true })
	if err := v.loadKeys([]byte(other)); err != nil {
		t.Fatal(err)
	}
	if _, err := v.Verify(nameless, "", time.Now()); !errors.Is(err, ErrNotYet) {
		t.Errorf("after the issuer changed its key: %v", err)
	}
}

func TestWrongPEMFiles(t *testing.T) {
	private, _ := x509.MarshalPKCS8PrivateKey(issuertest.RSA())
	good := issuertest.PEM("CERTIFICATE", issuertest.Certificate(issuertest.P256()))
	for file, want := range map[string]string{
		issuertest.PEM("PRIVATE KEY", private):          "-pubout",
		good + issuertest.PEM("CERTIFICATE", []byte{1}): "PEM block 2",

		good + good[:100]:  "cut off",
		"ssh-ed25519 AAAA": "want public keys in PEM",
	} {
		if _, err := ParseKeys([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %q in it", file, err, want)
		}
	}
}

func FuzzReadJWKS(f *testing.F) {
	for _, p := range issuertest.Providers() {
		f.Add(toJSON(f, p.Set))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		keys, _, _ := parseJWKS(b, false)
		for _, k := range keys {
			if _, err := k.ready(); err != nil || strings.HasPrefix(k.Alg, "HS") {
				t.Fatalf("a published set gives the key %v: %v", k, err)
			}
		}
	})
}
