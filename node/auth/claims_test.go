package auth

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
)

func verifier(t *testing.T, keys ...Key) *Verifier {
	t.Helper()
	return newVerifier(t, Issued{}, keys...)
}

func newVerifier(t testing.TB, issued Issued, keys ...Key) *Verifier {
	t.Helper()
	v := NewFollower(issued, func() bool { return false })
	if err := v.SetKeys(keys); err != nil {
		t.Fatal(err)
	}
	return v
}

// signRaw signs claims exactly as they are written.
func signRaw(t *testing.T, key Key, header, claims string) string {
	t.Helper()
	text := base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims))
	sig, err := jwt.SigningMethodHS256.Sign(text, key.Key)
	if err != nil {
		t.Fatal(err)
	}
	return text + "." + base64.RawURLEncoding.EncodeToString(sig)
}

const rawHeader = `{"alg":"HS256","kid":"k"}`

// TestClaimNamesAreExact: users may choose some claims freely, so similar names must grant
// nothing. A repeated name is refused, because issuer and node could read different values.
func TestClaimNamesAreExact(t *testing.T) {
	key := Key{"k", AlgHS256, bytes.Repeat([]byte{1}, 32)}
	a := verifier(t, key)
	now := time.Now()
	for claims, want := range map[string]string{ // tenant:sub, may send to all, may join x; or the error
		`{"sub":"u","Sub":"admin","exp":EXP}`:                          "u false false",
		`{"Sub":"admin","sub":"u","SUB":"root","exp":EXP}`:             "u false false",
		`{"sub":"u","exp":EXP,"send":[],"Send":["*"]}`:                 "u false false",
		`{"sub":"u","exp":EXP,"SEND":["*"],"Join":["*"]}`:              "u false false",
		`{"sub":"u","exp":EXP,"\u017fend":["*"],"\u017fub":"admin"}`:   "u false false", // ſ folds to s
		`{"sub":"u","exp":EXP,"tenant":"a","Tenant":"b"}`:              "a:u false false",
		`{"sub":"u","exp":EXP,"Tenant":"b"}`:                           "u false false",
		`{"sub":"u","exp":EXP,"\u0073end":["all"],"join":["group:x"]}`: "u true true",
		`{"sub":"u","exp":EXP,"send":null,"Send":["*"]}`:               "! claim send must be a list of patterns",
		`{"Sub":"admin","exp":EXP}`:                                    "! sub is missing",
		`{"sub":"u","Exp":EXP}`:                                        "! exp is missing",
		`{"sub":"u","exp":1,"Exp":EXP}`:                                "! expired",
		`{"sub":"u","exp":EXP,"nbf":EXP,"Nbf":1}`:                      "! not valid yet",
		`{"sub":"u","sub":"admin","exp":EXP}`:                          `! "sub" is given twice`,
		`{"sub":"u","exp":EXP,"send":[],"s\u0065nd":["*"]}`:            `! "send" is given twice`,
		`{"sub":"u","exp":1,"exp":EXP}`:                                `! "exp" is given twice`,
	} {
		id, err := a.Verify(signRaw(t, key, rawHeader, strings.ReplaceAll(claims, "EXP", fmt.Sprint(now.Add(time.Hour).Unix()))), "", now)
		if text, refused := strings.CutPrefix(want, "! "); refused {
			if err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("%s: %v, %v, want %q", claims, id, err, text)
			}
			continue
		}
		all, _, _ := id.Grants.Send(wire.ToAll, "")
		join, _, _ := id.Grants.Join(wire.TopicGroup, "x")
		if got := fmt.Sprint(id.Client, all, join); err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", claims, got, err, want)
		}
	}
}

// TestTokenRefusalsArePlain: the error for a client explains the problem without names from our
// code. The wrapped error holds the details.
func TestTokenRefusalsArePlain(t *testing.T) {
	key := Key{"k", AlgHS256, bytes.Repeat([]byte{1}, 32)}
	a := verifier(t, key)
	now := time.Now()
	for i, x := range []struct{ header, claims, want string }{
		{rawHeader, `{"sub":7,"exp":EXP}`, "its claim sub must be a string"},
		{rawHeader, `{"sub":"u","exp":"soon"}`, "its claim exp must be a number of seconds since 1970"},
		{rawHeader, `{"sub":"u","exp":EXP,"nbf":{}}`, "its claim nbf must be a number"},
		{rawHeader, `{"sub":"u","exp":EXP,"aud":[1]}`, "its claim aud must be a string or a list of strings"},
		{rawHeader, `{"sub":"u","exp":EXP,"tenant":[]}`, "its claim tenant must be a string"},
		{rawHeader, `{"sub":"u","exp":EXP,"send":"*"}`, "its claim send must be a list of patterns"},
		{rawHeader, `{"sub":"u","exp":EXP,"join":[1]}`, "its claim join must be a list of patterns"},
		{rawHeader, `{"sub":"u","exp":EXP,"join":["room"]}`, "join: pattern"},
		{rawHeader, `[]`, "not a JSON object"},
		{rawHeader, `{"sub"`, "not a JWT"},
		{`{"alg":7,"kid":"k"}`, `{"sub":"u","exp":EXP}`, "alg must be EdDSA, HS256, RS256 or ES256"},
		{`{"alg":"XS1","kid":"k"}`, `{"sub":"u","exp":EXP}`, "alg must be EdDSA, HS256, RS256 or ES256"},
		{`[1]`, `{"sub":"u","exp":EXP}`, "not a JWT"},
		{`{"alg":"HS256","kid":"k","crit":["x"]}`, `{"sub":"u","exp":EXP}`, "critical extensions"},
	} {
		_, err := a.Verify(signRaw(t, key, x.header, strings.ReplaceAll(x.claims, "EXP", fmt.Sprint(now.Add(time.Hour).Unix()))), "", now)
		if err == nil {
			t.Errorf("%s is accepted", x.claims)
			continue
		}
		text := err.Error()
		if !strings.HasPrefix(text, "token refused: ") || !strings.Contains(text, x.want) {
			t.Errorf("%s: %s, want %s", x.claims, text, x.want)
		}
		for _, inside := range []string{"json:", "Go ", "unmarshal", "wire.", "jwt.", "keyfunc"} {
			if strings.Contains(text, inside) {
				t.Errorf("%s: %s shows %s", x.claims, text, inside)
			}
		}
		if detail := errors.Unwrap(err); i == 0 && (detail == nil || !strings.Contains(detail.Error(), "cannot unmarshal number")) {
			t.Errorf("no details for the log: %v", detail)
		}
	}
}

// TestIssued: a node with an issuer or an audience in its settings accepts only their tokens. A
// node without these settings accepts every issuer, and no token that names an audience.
func TestIssued(t *testing.T) {
	key := Key{"k", AlgHS256, bytes.Repeat([]byte{1}, 32)}
	now := time.Now()
	for _, c := range []struct {
		issued Issued
		claims string
		want   string // "": accepted
	}{
		{Issued{}, ``, ""},
		{Issued{}, `,"iss":"other"`, ""},
		{Issued{}, `,"aud":["a","b"]`, "--client-audience"},
		{Issued{Issuer: "me"}, `,"iss":"me"`, ""},
		{Issued{Issuer: "me"}, ``, "issuer (iss)"},
		{Issued{Issuer: "me"}, `,"iss":""`, "issuer (iss)"},
		{Issued{Issuer: "me"}, `,"iss":"Me"`, "issuer (iss)"},
		{Issued{Issuer: "me"}, `,"Iss":"me"`, "issuer (iss)"},
		{Issued{Issuer: "me"}, `,"iss":["me"]`, "iss must be a string"},
		{Issued{Audience: "chat"}, `,"aud":"chat"`, ""},
		{Issued{Audience: "chat"}, `,"aud":["shop","chat"]`, ""},
		{Issued{Audience: "chat"}, `,"aud":["shop"]`, "audience (aud)"},
		{Issued{Audience: "chat"}, `,"aud":[]`, "audience (aud)"},
		{Issued{Audience: "chat"}, `,"aud":null`, "audience (aud)"},
		{Issued{Audience: "chat"}, ``, "audience (aud)"},
		{Issued{"me", "chat"}, `,"iss":"me","aud":"chat"`, ""},
		{Issued{"me", "chat"}, `,"iss":"me"`, "audience (aud)"},
	} {
		a := newVerifier(t, c.issued, key)
		_, err := a.Verify(signRaw(t, key, rawHeader, fmt.Sprintf(`{"sub":"u","exp":%d%s}`, now.Add(time.Hour).Unix(), c.claims)), "", now)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v, %s: %v, want %q", c.issued, c.claims, err, c.want)
		}
		token, err := Sign(key, Token{Client: wire.ClientID{ID: "u"}, Issued: c.issued, Begins: now, TTL: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Verify(token, "u", now); err != nil {
			t.Errorf("%+v: a token made for it: %v", c.issued, err)
		}
	}
}

func FuzzClaims(f *testing.F) {
	for _, s := range []string{`{"sub":"u","Sub":"admin"}`, `{"send":["*"],"send":[]}`, `{"Send":["*"]}`, `{"exp":1e300,"aud":["x"]}`, `{"join":null}`, `[]`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var c claims
		if json.Unmarshal(b, &c) != nil {
			return
		}
		var exact map[string]json.RawMessage
		if err := json.Unmarshal(b, &exact); err != nil {
			t.Fatalf("%s: %v", b, err)
		}
		if _, ok := exact["send"]; ok != (c.Send != nil) {
			t.Errorf("%s: send %v", b, c.Send)
		}
		if _, ok := exact["sub"]; !ok && c.Subject != "" {
			t.Errorf("%s: sub %q", b, c.Subject)
		}
	})
}

// A lenient JSON reader takes each of these names for "ann\ufffd", and so makes one user of several people.
func TestNamesThatAreNoUnicodeAreRefused(t *testing.T) {
	key, now := Key{"k", AlgHS256, bytes.Repeat([]byte{1}, 32)}, time.Now()
	for _, opts := range []Options{{}, {UserClaim: "sub", TenantClaim: "tenant"}} {
		v := newVerifier(t, Issued{}, key)
		v.SetOptions(opts)
		for _, names := range []string{`"sub":"ann\ud800","tenant":"t"`, "\"sub\":\"ann\xff\",\"tenant\":\"t\"", `"sub":"u","tenant":"ann\udc00"`} {
			token := signRaw(t, key, rawHeader, fmt.Sprintf(`{%s,"exp":%d}`, names, now.Add(time.Hour).Unix()))
			if id, err := v.Verify(token, "", now); err == nil {
				t.Errorf("%q logs in as %q", names, id.Client)
			}
		}
	}
}
