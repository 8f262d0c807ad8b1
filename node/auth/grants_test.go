package auth

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
)

func grants(t *testing.T, send, join *[]string) *Grants {
	t.Helper()
	g, err := ParseGrants(ByToken, Lists{Send: send, Join: join})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// TestWhoRefuses: a refusal names the source that refuses, which may be other than the token.
func TestWhoRefuses(t *testing.T) {
	token := grants(t, &[]string{"user:*"}, &[]string{"group:room-*"})
	hook, err := ParseGrants("the webhook", Lists{Send: &[]string{"user:ann", "all"}})
	if err != nil {
		t.Fatal(err)
	}
	g := token.And(hook)
	for _, c := range []struct {
		kind wire.Kind
		to   string
		want string
	}{
		{wire.ToUser, "ann", ""},
		{wire.ToUser, "bob", "the webhook"},
		{wire.ToAll, "", ByToken},
		{wire.ToGroup, "g", "the webhook"}, // both refuse
	} {
		if may, _, by := g.Send(c.kind, c.to); by != c.want || may != (c.want == "") {
			t.Errorf("%s %s: %v by %q, want %q", c.kind, c.to, may, by, c.want)
		}
	}
	if _, _, by := g.Join(wire.TopicGroup, "hall"); by != ByToken {
		t.Errorf("joining is refused by %q", by)
	}
}

func TestGrants(t *testing.T) {
	type ask struct {
		kind wire.Kind
		to   string
		may  bool
	}
	for _, c := range []struct {
		patterns []string
		asks     []ask
	}{
		{[]string{}, []ask{{wire.ToClient, "bob", false}, {wire.ToGroup, "g", false}, {wire.ToAll, "", false}}},
		{[]string{"*"}, []ask{{wire.ToClient, "bob", true}, {wire.ToGroup, "g", true}, {wire.ToAll, "", true}, {wire.ToPrefix, "x", true}, {wire.Kind(15), "x", true}}},
		{[]string{"client:bob"}, []ask{{wire.ToClient, "bob", true}, {wire.ToClient, "bobby", false}, {wire.ToUser, "bob", false}, {wire.ToGroup, "bob", false}}},
		{[]string{"client:sensor-*"}, []ask{{wire.ToClient, "sensor-", true}, {wire.ToClient, "sensor-1/a", true}, {wire.ToClient, "sensor", false}}},
		{[]string{"user:bob"}, []ask{{wire.ToClient, "bob", true}, {wire.ToClient, "bob/phone", true}, {wire.ToUser, "bob", true}, {wire.ToClient, "bobby", false}, {wire.ToClient, "bobby/phone", false}}},
		{[]string{"user:*"}, []ask{{wire.ToClient, "anybody/phone", true}, {wire.ToUser, "x", true}, {wire.ToGroup, "x", false}, {wire.ToPrefix, "x", false}, {wire.ToAll, "", false}}},
		{[]string{"group:room-*", "group:hall"}, []ask{{wire.ToGroup, "room-1", true}, {wire.ToGroup, "hall", true}, {wire.ToGroup, "hall2", false}, {wire.ToClient, "room-1", false}}},
		{[]string{"group:a:b*"}, []ask{{wire.ToGroup, "a:bc", true}, {wire.ToGroup, "a", false}}},
		{[]string{"prefix:room-*"}, []ask{{wire.ToPrefix, "room-1", true}, {wire.ToPrefix, "room-", true}, {wire.ToPrefix, "room", false}, {wire.ToPrefix, "r", false}}},
		{[]string{"prefix:room-"}, []ask{{wire.ToPrefix, "room-", true}, {wire.ToPrefix, "room-1", false}}},
		{[]string{"all"}, []ask{{wire.ToAll, "", true}, {wire.ToOthers, "", false}}},
		{[]string{"others"}, []ask{{wire.ToAll, "", false}, {wire.ToOthers, "", true}}},
	} {
		g := grants(t, &c.patterns, nil)
		for _, a := range c.asks {
			if may, decided, _ := g.Send(a.kind, a.to); may != a.may || !decided {
				t.Errorf("%q, send to %v %q: %v (decided %v), want %v", c.patterns, a.kind, a.to, may, decided, a.may)
			}
		}
		if _, decided, _ := g.Join(wire.TopicGroup, "x"); decided {
			t.Errorf("%q decides about joining", c.patterns)
		}
	}
	g := grants(t, nil, &[]string{"group:room-*"})
	if may, decided, _ := g.Join(wire.TopicGroup, "room-9"); !may || !decided {
		t.Error("may not join what it may")
	}
	if may, decided, _ := g.Join(wire.TopicGroup, "hall"); may || !decided {
		t.Error("may join what it may not")
	}
	if may, decided, _ := g.Join(wire.TopicService, "room-9"); may || !decided {
		t.Error("a pattern for groups lets into services")
	}
	if _, decided, _ := g.Send(wire.ToAll, ""); decided {
		t.Error("join decides about sending")
	}
	g, err := ParseGrants(ByToken, Lists{Watch: &[]string{"user:bob", "client:dave/web"}})
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{"bob": true, "bob/phone": true, "dave/web": true, "dave": false, "eve": false} {
		if may, decided, _ := g.Watch(wire.ToClient, id); may != want || !decided {
			t.Errorf("watch %s: %v, want %v", id, may, want)
		}
	}
	if _, err := ParseGrants(ByToken, Lists{Watch: &[]string{"service:g"}}); err == nil || !strings.Contains(err.Error(), "watch: ") {
		t.Errorf("watching a service: %v", err)
	}
	for _, c := range []struct {
		lists Lists
		may   bool
	}{
		{Lists{}, true},
		{Lists{Join: &[]string{"group:hall"}}, true},
		{Lists{Join: &[]string{"group:room"}}, false},
		{Lists{Watch: &[]string{"user:*"}}, false},
		{Lists{Watch: &[]string{"group:h*"}}, true},
		{Lists{Join: &[]string{}, Watch: &[]string{"group:h*"}}, false},
	} {
		g, err := ParseGrants(ByToken, c.lists)
		if err != nil {
			t.Fatal(err)
		}
		if why := (Rules{FriendsOnly: true}).Watch(g, wire.ToGroup, "hall", ""); (why == nil) != c.may {
			t.Errorf("%+v: watching the group hall: %v", c.lists, why)
		}
	}
	var none *Grants
	if _, decided, _ := none.Send(wire.ToClient, "bob"); decided || grants(t, nil, nil) != nil {
		t.Error("no claims decide")
	}
	if n := testing.AllocsPerRun(100, func() { g.Send(wire.ToClient, "bob/phone") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestGrantsAnd: an action needs the permission of both sources. If one source does not decide,
// the other one does.
func TestGrantsAnd(t *testing.T) {
	grants := func(send, join []string) *Grants {
		var s, j *[]string
		if send != nil {
			s = &send
		}
		if join != nil {
			j = &join
		}
		g, err := ParseGrants(ByToken, Lists{Send: s, Join: j})
		if err != nil {
			t.Fatal(err)
		}
		return g
	}
	token := grants([]string{"user:*", "group:a*"}, nil)
	asked := grants([]string{"group:*", "client:bob"}, []string{"group:x"})
	third := grants([]string{"*"}, []string{"*"})
	for name, g := range map[string]*Grants{"one way": token.And(asked), "the other": asked.And(token), "three": third.And(token).And(asked), "three, another way": asked.And(third.And(token))} {
		for _, c := range []struct {
			kind         wire.Kind
			to           string
			may, decided bool
		}{
			{wire.ToGroup, "abc", true, true},
			{wire.ToGroup, "b", false, true},
			{wire.ToClient, "bob", true, true},
			{wire.ToClient, "eve", false, true},
			{wire.ToUser, "bob", false, true},
			{wire.ToAll, "", false, true},
		} {
			if may, decided, _ := g.Send(c.kind, c.to); may != c.may || decided != c.decided {
				t.Errorf("%s: %s %s: %v, %v", name, c.kind, c.to, may, decided)
			}
		}
		for group, want := range map[string]bool{"x": true, "y": false} {
			if may, decided, _ := g.Join(wire.TopicGroup, group); may != want || !decided {
				t.Errorf("%s: join %s: %v, %v", name, group, may, decided)
			}
		}
	}
	if (*Grants)(nil).And(nil) != nil || token.And(nil) != token || (*Grants)(nil).And(token) != token {
		t.Error("nothing is not neutral")
	}
	if may, decided, _ := token.Join(wire.TopicGroup, "y"); may || decided {
		t.Error("And changed what it was made of")
	}
}

func TestBadGrants(t *testing.T) {
	for pattern, want := range map[string]string{
		"": "kind", "bob": "kind", "grop:x": "kind", "group": "want KIND:NAME", "group:": "want KIND:NAME", "all:": "takes no name", "others:*": "takes no name",
		"user:*x": `only stand at the end`, "user:a**": `only stand at the end`, "client:" + strings.Repeat("x", 300): "longer",
	} {
		if _, err := ParseGrants(ByToken, Lists{Send: &[]string{"*", pattern}}); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "send: ") {
			t.Errorf("%q: %v, want %q in it", pattern, err, want)
		}
	}
	if _, err := ParseGrants(ByToken, Lists{Join: &[]string{"user:x"}}); err == nil || !strings.Contains(err.Error(), "join: ") {
		t.Errorf("joining users: %v", err)
	}
	many := make([]string, MaxPatterns+1)
	if _, err := ParseGrants(ByToken, Lists{Send: &many}); err == nil {
		t.Error("too many were taken")
	}
}

func TestTokenGrants(t *testing.T) {
	key := Key{"k", AlgHS256, bytes.Repeat([]byte{1}, 32)}
	a := verifier(t, key)
	sign := func(tenant string, send, join *[]string) (string, error) {
		return Sign(key, Token{Client: wire.ClientID{Tenant: tenant, ID: "bob"}, Send: send, Join: join, Begins: time.Now(), TTL: time.Hour})
	}
	token, err := sign("acme", &[]string{"user:*"}, &[]string{})
	if err != nil {
		t.Fatal(err)
	}
	id, err := a.Verify(token, "", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if may, _, _ := id.Grants.Send(wire.ToUser, "carol"); !may {
		t.Error("the grant is not in the token")
	}
	if may, decided, _ := id.Grants.Join(wire.TopicGroup, "g"); may || !decided {
		t.Error("an empty list must allow nothing")
	}
	plain, _ := sign("", nil, nil)
	if id, err = a.Verify(plain, "", time.Now()); err != nil || id.Grants != nil {
		t.Errorf("a token without claims: %+v, %v", id, err)
	}
	if _, err := sign("", &[]string{"x"}, nil); err == nil {
		t.Error("a bad pattern was signed")
	}
	long := make([]string, 40)
	for i := range long {
		long[i] = "group:" + strings.Repeat("x", 200)
	}
	if _, err := sign("", &long, nil); err == nil || !strings.Contains(err.Error(), "bytes long") {
		t.Errorf("a token too long for a login: %v", err)
	}
	for name, claim := range map[string]any{"null": nil, "a string": "user:*", "numbers": []int{1}, "a typo": []string{"usr:*"}} {
		tok := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "bob", "exp": time.Now().Add(time.Hour).Unix(), "send": claim})
		tok.Header["kid"] = "k"
		s, err := tok.SignedString(key.Key)
		if err != nil {
			t.Fatal(err)
		}
		if id, err := a.Verify(s, "", time.Now()); err == nil || errors.Is(err, ErrExpired) {
			t.Errorf("send is %s: accepted as %+v, %v", name, id, err)
		}
	}
}

// Accepted grants never panic, and they refuse every unknown kind.
func FuzzGrants(f *testing.F) {
	f.Add("user:*\ngroup:room-*", "bob/phone", uint8(0))
	f.Add("all\nothers\n*", "", uint8(2))
	f.Add("prefix:a:b*", "a:b", uint8(4))
	f.Fuzz(func(t *testing.T, list, to string, kind uint8) {
		patterns := strings.Split(list, "\n")
		g, err := ParseGrants(ByToken, Lists{Send: &patterns, Join: &patterns})
		if err != nil {
			g, err = ParseGrants(ByToken, Lists{Send: &patterns})
		}
		if err != nil {
			return
		}
		may, decided, _ := g.Send(wire.Kind(kind), to)
		if !decided {
			t.Fatalf("%q leaves %d %q open", patterns, kind, to)
		}
		if may && !strings.Contains(list, "*") && !strings.Contains(list, "all") && !strings.Contains(list, "others") {
			if user, _, _ := strings.Cut(to, "/"); !strings.Contains(list, to) && !strings.Contains(list, user) {
				t.Fatalf("%q allows %d %q", patterns, kind, to)
			}
		}
		g.Join(wire.TopicKind(kind), to)
	})
}
