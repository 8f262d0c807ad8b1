package auth

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
)

func TestTokens(t *testing.T) {
	pub, priv, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	ed := Key{"ed", AlgEdDSA, priv}
	hs := Key{"hs", AlgHS256, bytes.Repeat([]byte{1}, 32)}
	a := verifier(t, Key{"ed", AlgEdDSA, pub}, hs)
	now := time.Now()
	for _, k := range []Key{ed, hs} {
		token, err := Sign(k, Token{Client: wire.ClientID{Tenant: "acme", ID: "bob"}, Begins: now, TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		id, err := a.Verify(token, "bob", now)
		if err != nil || id.Client.String() != "acme:bob" || id.Expires.Sub(now) < 59*time.Minute {
			t.Errorf("%v: %v %v", k, id, err)
		}
		if _, err := a.Verify("\uFEFF"+token+" \r\n", "bob", now); err != nil {
			t.Errorf("as a file has it: %v", err)
		}
		if _, err := a.Verify(token, "carol", now); err == nil {
			t.Error("accepted for another client")
		}
		if _, err := a.Verify(token, "bob", now.Add(2*time.Hour)); !errors.Is(err, ErrExpired) {
			t.Errorf("expired: %v", err)
		}
		if _, err := a.Verify(token[:len(token)-6]+"AAAAAA", "bob", now); err == nil {
			t.Error("wrong signature accepted")
		}
	}
	sign := func(m jwt.SigningMethod, key any, kid any, c jwt.MapClaims) string {
		tok := jwt.NewWithClaims(m, c)
		if kid != nil {
			tok.Header["kid"] = kid
		}
		s, err := tok.SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	exp := now.Add(time.Hour).Unix()
	for name, x := range map[string][2]string{
		"public key as secret": {sign(jwt.SigningMethodHS256, []byte(pub), "ed", jwt.MapClaims{"sub": "bob", "exp": exp}), "is for EdDSA"},
		"alg none":             {sign(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType, "ed", jwt.MapClaims{"sub": "bob", "exp": exp}), "refused"},
		"HS512":                {sign(jwt.SigningMethodHS512, hs.Key, "hs", jwt.MapClaims{"sub": "bob", "exp": exp}), "refused"},
		"no kid, other secret": {sign(jwt.SigningMethodHS256, []byte(pub), nil, jwt.MapClaims{"sub": "bob", "exp": exp}), "signature"},
		"kid not a string":     {sign(jwt.SigningMethodHS256, hs.Key, 7, jwt.MapClaims{"sub": "bob", "exp": exp}), "kid"},
		"unknown kid":          {sign(jwt.SigningMethodHS256, hs.Key, "new", jwt.MapClaims{"sub": "bob", "exp": exp}), "not known"},
		"no exp":               {sign(jwt.SigningMethodHS256, hs.Key, "hs", jwt.MapClaims{"sub": "bob"}), "exp"},
		"no sub":               {sign(jwt.SigningMethodHS256, hs.Key, "hs", jwt.MapClaims{"exp": exp}), "sub is missing"},
		"bad sub":              {sign(jwt.SigningMethodHS256, hs.Key, "hs", jwt.MapClaims{"sub": "a*", "exp": exp}), "refused"},
		"not yet":              {sign(jwt.SigningMethodHS256, hs.Key, "hs", jwt.MapClaims{"sub": "bob", "exp": exp, "nbf": exp}), "not valid yet"},
		"forged and expired":   {sign(jwt.SigningMethodHS256, []byte("x"), "hs", jwt.MapClaims{"sub": "bob", "exp": 1}), "signature"},
	} {
		if _, err := a.Verify(x[0], "", now); err == nil || !strings.Contains(err.Error(), x[1]) {
			t.Errorf("%s: %v, want %q in it", name, err, x[1])
		}
	}
	if _, err := Sign(Key{"ed", AlgEdDSA, pub}, Token{Client: wire.ClientID{ID: "bob"}, Begins: now, TTL: time.Hour}); err == nil || !strings.Contains(err.Error(), "private") {
		t.Errorf("signing with a public key: %v", err)
	}
	for _, bad := range [][]Key{nil, {ed, ed}} {
		if err := a.SetKeys(bad); err == nil {
			t.Errorf("keys accepted: %v", bad)
		}
	}
	if s := fmt.Sprintf("%v %+v %#v %s", hs, hs, hs, hs); strings.Contains(s, "1 1 1") || strings.Contains(s, "0x1") {
		t.Errorf("printing shows the key: %s", s)
	}
}

func TestParseKeys(t *testing.T) {
	pub, priv, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	spki, _ := x509.MarshalPKIXPublicKey(pub)
	pkcs8, _ := x509.MarshalPKCS8PrivateKey(priv)
	file, _ := json.Marshal([]map[string]string{
		{"kid": "a", "alg": "EdDSA", "key": base64.StdEncoding.EncodeToString(pub)},
		{"kid": "b", "alg": "EdDSA", "key": base64.RawURLEncoding.EncodeToString(priv)},
		{"kid": "c", "alg": "HS256", "key": base64.URLEncoding.EncodeToString(bytes.Repeat([]byte{0xfb}, 40))},
		{"kid": "d", "alg": "EdDSA", "key": string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: spki}))},
		{"kid": "e", "alg": "EdDSA", "key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}))},
	})
	keys, err := ParseKeys(file)
	if err != nil || len(keys) != 5 || !bytes.Equal(keys[0].Key, pub) || !bytes.Equal(keys[1].Key, priv) ||
		len(keys[2].Key) != 40 || !bytes.Equal(keys[3].Key, pub) || !bytes.Equal(keys[4].Key, priv) {
		t.Fatalf("%v %v", keys, err)
	}
	pemPublic := string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: spki}))
	asSecret := func(key string) string {
		b, _ := json.Marshal([]map[string]string{{"kid": "a", "alg": "HS256", "key": key}})
		return string(b)
	}
	secret := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("S"), 31))
	for in, want := range map[string]string{
		``:   "JSON list",
		`{}`: "JSON list",
		`[]`: "empty",
		`[{"kid":"a","alg":"HS256","key":"x","more":1}]`:                                                    "more",
		`[{"kid":"a","alg":"HS256","key":""}]`:                                                              "entry 1 (kid \"a\"): key is missing",
		`[{"kid":"a","alg":"HS256","key":"` + secret + `"}]`:                                                "at least 32",
		`[{"kid":"a","alg":"RS256","key":"` + secret + `"}]`:                                                "RS256",
		`[{"kid":"","alg":"HS256","key":"` + secret + `aaaa"}]`:                                             "kid",
		`[{"kid":"a","alg":"EdDSA","key":"` + secret + `"}]`:                                                "EdDSA key",
		`[{"kid":"a","alg":"EdDSA","key":"§"}]`:                                                             "neither",
		asSecret(pemPublic):                                                                                 "not a public or private key", // everybody could make tokens
		asSecret(base64.StdEncoding.EncodeToString([]byte(pemPublic))):                                      "not a public or private key",
		asSecret(base64.StdEncoding.EncodeToString(spki)):                                                   "not a public or private key",
		asSecret(base64.StdEncoding.EncodeToString(pkcs8)):                                                  "not a public or private key",
		asSecret(string(pem.EncodeToMemory(&pem.Block{Type: "OTHER", Bytes: bytes.Repeat([]byte{1}, 40)}))): "not a public or private key",
		asSecret("\n" + pemPublic):                                                                          "openssl rand",
		`[{"kid":"a","alg":"EdDSA","key":"-----BEGIN nothing"}]`:                                            "PEM",
		strings.TrimSuffix(string(file), "]") + "," + string(file[1:]):                                      "given twice",
		string(file) + "x": "after top-level value",
	} {
		_, err := ParseKeys([]byte(in))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: %v, want %q in it", in, err, want)
		}
		if err != nil && strings.Contains(err.Error(), secret) {
			t.Errorf("the error shows the key: %v", err)
		}
	}
}

func FuzzParseKeys(f *testing.F) {
	f.Add([]byte(`[{"kid":"a","alg":"HS256","key":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="}]`))
	f.Add([]byte(`[{"kid":"a","alg":"EdDSA","key":"-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEA\n-----END PUBLIC KEY-----"}]`))
	f.Add([]byte(`[]`))
	f.Fuzz(func(t *testing.T, b []byte) {
		keys, err := ParseKeys(b)
		if err != nil {
			return
		}
		newVerifier(t, Issued{}, keys...)
	})
}

func FuzzVerify(f *testing.F) {
	key := Key{"k", AlgHS256, make([]byte, 32)}
	a := newVerifier(f, Issued{}, key)
	now := time.Unix(1_800_000_000, 0)
	good, _ := Sign(key, Token{Client: wire.ClientID{ID: "bob"}, Begins: now, TTL: time.Hour})
	f.Add(good)
	f.Add("a.b.c")
	f.Fuzz(func(t *testing.T, token string) {
		if id, err := a.Verify(token, "", now); err == nil && (id.Client.ID != "bob" || token != good) {
			t.Fatalf("accepted %q for %v", token, id.Client)
		}
	})
}
