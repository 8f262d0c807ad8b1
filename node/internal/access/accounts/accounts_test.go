package accounts

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/passwd"
	"imroute/testdata/kit/seed"
)

func TestIDs(t *testing.T) {
	for a, want := range map[Account]string{
		{User: "ann", ClientID: "phone"}:   "mqtt~ann~phone",
		{ClientID: "phone"}:                "mqtt~~phone",
		{User: "a~b", ClientID: "ann/x~#"}: "mqtt~a%7Eb~ann%2Fx~%23",
	} {
		if got := a.ID(); got != (wire.ClientID{ID: want}) {
			t.Errorf("%+v is %v, want %s", a, got, want)
		}
	}
}

func TestIDsAreValidAndDifferent(t *testing.T) {
	r := rand.New(rand.NewPCG(seed.Of(t), 0))
	parts := []string{"a", "~", "%", "%7E", "%2F", "/", "*", "+", "é", "\x01", "\u0085", "\xff", strings.Repeat("é", 48)}
	name := func() (s string) {
		for range r.IntN(5) {
			s += parts[r.IntN(len(parts))]
		}
		return s
	}
	owners := map[wire.ClientID]Account{}
	for range 20_000 {
		a := Account{User: name(), ClientID: name() + name()}
		id := a.ID()
		if err := id.Validate(); err != nil || strings.ContainsAny(id.ID, "/+#") {
			t.Fatalf("%+v is %q: %v", a, id.ID, err)
		}
		if other, taken := owners[id]; taken && other != a {
			t.Fatalf("%+v and %+v are both %q", a, other, id.ID)
		}
		owners[id] = a
	}
}

func hashes(t *testing.T, users ...string) map[string]passwd.Hash {
	all := map[string]passwd.Hash{}
	for _, name := range users {
		var err error
		if all[name], err = passwd.New(passwd.SHA512, "pw-"+name); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

func TestWhoGetsIn(t *testing.T) {
	const refused, others = "refused", "left to others"
	for _, tc := range []struct {
		cfg                  Config
		file                 bool
		user, password, want string
	}{
		{Config{}, true, "ann", "pw-ann", "ann"},
		{Config{}, true, "ann", "wrong", refused},
		{Config{}, true, "ann", "", refused},
		{Config{}, true, "bob", "pw-ann", refused},
		{Config{}, true, "", "", refused},
		{Config{Anonymous: true}, true, "", "", ""},
		{Config{Anonymous: true}, true, "ann", "wrong", refused},
		{Config{Anonymous: true}, true, "bob", "", refused},
		{Config{Anonymous: true}, false, "bob", "any", "bob"},
		{Config{Anonymous: true, Certificates: true}, false, "bob", "any", ""},
		{Config{Anonymous: true, Webhook: true}, false, "bob", "any", others},
		{Config{Anonymous: true, Webhook: true}, false, "", "", ""},
		{Config{Webhook: true}, true, "ann", "wrong", refused},
		{Config{Webhook: true}, true, "bob", "any", others},
		{Config{Certificates: true}, false, "bob", "any", others},
	} {
		d, got := New(tc.cfg), others
		if tc.file {
			d.SetPasswords(hashes(t, "ann"))
		}
		if d.Decides(tc.user, tc.password) {
			got = refused
			if a, why := d.LogIn(t.Context(), tc.user, tc.password, "c"); why == nil {
				got = a.User
			}
		}
		if got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

// TestHashingWaitsItsTurn takes all places, as slow hashes do in a storm of logins.
func TestHashingWaitsItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := New(Config{})
		d.SetPasswords(hashes(t, "ann", "bob", "fleet"))
		logIn := func(user, password string) *wire.Error {
			_, why := d.LogIn(t.Context(), user, password, "c")
			return why
		}
		if why := logIn("ann", "pw-ann"); why != nil {
			t.Fatal(why)
		}
		for range cap(d.hashing) {
			d.hashing <- struct{}{}
		}
		began := time.Now()
		if why := logIn("ann", "pw-ann"); why != nil || time.Since(began) != 0 {
			t.Errorf("a password that was right before waits: %v", why)
		}
		if why := logIn("ann", "wrong"); why != errBusy || time.Since(began) != hashWait {
			t.Errorf("a hash is computed without a place: %v", why)
		}

		results := make(chan *wire.Error, 101)
		for range 100 {
			go func() { results <- logIn("fleet", "wrong") }()
		}
		synctest.Wait()
		go func() { results <- logIn("bob", "pw-bob") }()
		synctest.Wait()
		go func() { d.hashing <- struct{}{} }() // stops the line after bob
		synctest.Wait()
		<-d.hashing
		synctest.Wait()
		if len(results) != 2 {
			t.Errorf("%d logins were answered, want 2", len(results))
		} else if one, other := <-results, <-results; (one == nil) == (other == nil) {
			t.Error("bob is not the second in line")
		}
		time.Sleep(hashWait) // the others give up
	})
}

type fakeSession struct {
	id     wire.ClientID
	closed wire.Code
}

func (s *fakeSession) Client() wire.ClientID          { return s.id }
func (s *fakeSession) Close(code wire.Code, _ string) { s.closed = code }

func TestPasswordGoesDuringTheLogin(t *testing.T) {
	d := New(Config{})
	d.SetPasswords(hashes(t, "ann"))
	a, _ := d.LogIn(t.Context(), "ann", "pw-ann", "c")
	d.SetPasswords(hashes(t, "bob"))
	if why := d.Enter(&fakeSession{id: a.ID()}, a); why != errRevoked {
		t.Errorf("got %v", why)
	}
}

func TestSessionThatHasLeftIsForgotten(t *testing.T) {
	d := New(Config{})
	d.SetPasswords(hashes(t, "ann"))
	var sessions [2]fakeSession
	for i := range sessions {
		a, _ := d.LogIn(t.Context(), "ann", "pw-ann", "c")
		if why := d.Enter(&sessions[i], a); why != nil {
			t.Fatal(why)
		}
		if i == 0 {
			d.Leave(a)
		}
	}
	d.SetPasswords(nil)
	if sessions[0].closed != wire.None || sessions[1].closed != wire.Forbidden {
		t.Errorf("got %+v", sessions)
	}
}
