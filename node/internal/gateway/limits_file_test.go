package gateway

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestTenantLimitsFile(t *testing.T) {
	rest := Limits{ClientRate: 10, TenantRate: 100}
	got, err := parseTenantLimits([]byte("acme:\n  tenant-rate: 500\n  client-rate: 0 # none\n\"\": {tenant-sessions: 7}\nplain: {}\n"), rest)
	want := map[string]Limits{"acme": {TenantRate: 500}, "": {ClientRate: 10, TenantRate: 100, TenantSessions: 7}, "plain": rest}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := parseTenantLimits(nil, rest); err != nil || len(got) != 0 {
		t.Errorf("an empty file: %v, %v", got, err)
	}
	file := filepath.Join(t.TempDir(), "tenants")
	for text, want := range map[string]string{
		"acme:\n  tenant-rat: 1": `line 2: field tenant-rat not found`,
		"a:\n  client-rate: -1":  "client-rate is -1", "\"a:b\": {}": "must not contain", "- a": "line 1",
		"a: {}\na: {}": "line 2", "b:\na: {client-rate: x}": `line 2: client-rate: "x": want a whole number, 0 for no limit`,
		"a: 7": "line 1", "a: {client-rate: [1]}": "want a whole number", "a: {client-rate: 1.5}": `"1.5": want a whole number`,
		"a: {client-rate: 1, client-rate: 2}": "already defined", "x: &x {client-rat: 1}\na: *x": "line 1: field client-rat not found",
		"a:\n  tenant-rate:": `line 2: tenant-rate: "": want a whole number`, "a: {client-bytes: }": "0 for no limit",
		"a: {client-rate: ~}": "0 for no limit", `a: {client-bytes: ""}`: "0 for no limit", "a: {client-rate: 0xffffffffffffffff}": "0 for no limit",
		"null: {client-rate: 1}": "line 1: want a name", "a: {~: 1}": "line 1: want a name", "[a]: {}": "line 1: want a name",
		"a: [1]": "line 1: want entries", "m\xfcller: {}": "tenants: line 1: the text is not valid UTF-8",
		"a: {": "yaml: line", strings.Repeat("#", maxTenantsFile+1): "larger",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := (&Limiting{File: file, Limits: rest}).Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q in it", text, err, want)
		}
	}
}

func FuzzTenantLimits(f *testing.F) {
	f.Add([]byte("acme:\n  tenant-rate: 500\n  client-rate: 0\n"))
	f.Add([]byte("\"\": {tenant-sessions: 7}\n"))
	f.Add([]byte("a: &x {client-rate: 1}\nb: *x\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = parseTenantLimits(b, Limits{ClientRate: 5})
	})
}

// New limits hold for sessions that are logged in already. A wrong file leaves the old ones.
func TestLimitsReadAnew(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tenants")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	change := manual(newManualClock(), func(c *Config, _ *fakeNode) {
		write("")
		c.Limits.File = file
	})
	both(t, change, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		c.send(loginFrame("alice"))
		expect(t, c, wire.TypeWelcome)
		id := uint64(0)
		refused := func() bool {
			for range 20 {
				id++
				c.send(&wire.Frame{Type: wire.TypeSend, To: "x", ID: id, Payload: []byte("x")})
			}
			c.send(&wire.Frame{Type: wire.TypePing})
			for some := false; ; some = true {
				var f wire.Frame
				if err := c.recv(&f); err != nil {
					t.Fatal(err)
				}
				if f.Type == wire.TypePong {
					return some
				}
			}
		}
		if refused() {
			t.Error("refused without a limit")
		}
		write(`"": {client-rate: 19}`)
		if err := r.ReadLimits(); err != nil {
			t.Fatal(err)
		}
		if !refused() {
			t.Error("the new limit does not hold")
		}
		write(`"": {client-rate: -1}`)
		if err := r.ReadLimits(); err == nil {
			t.Error("a wrong file is taken")
		}
		if !refused() {
			t.Error("the old limit has gone")
		}
	})
}
