package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/node/internal/base/nostore"
)

func TestConfigValidate(t *testing.T) {
	ok := func() Config { return Config{Name: "n1", Data: "d"} }
	c := ok()
	if err := c.validate(); err != nil {
		t.Fatal(err)
	}
	if d := DefaultConfig(); c.Timings.OrDefaults() != d.Timings || c.Mesh != d.Mesh || c.Voters != 5 || c.Lanes != d.Lanes || c.MaxPayload != 1<<20 {
		t.Errorf("defaults: %+v", c)
	}
	for want, change := range map[string]func(*Config){
		"--data":             func(c *Config) { c.Data = "" },
		"--bootstrap":        func(c *Config) { c.Bootstrap, c.Join = true, []string{"a:1"} },
		"--token":            func(c *Config) { c.Token = "t" },
		"mesh: address":      func(c *Config) { c.Mesh.Bind = "nowhere" },
		"--advertise-admin":  func(c *Config) { c.Admin.Bind = "0.0.0.0:1" },
		"--advertise-client": func(c *Config) { c.ClientTCP.Bind = ":1" },
		"--behind-tls-proxy": func(c *Config) { c.ClientWS.Bind = "192.0.2.1:1" },
		"max-payload":        func(c *Config) { c.MaxPayload = 1 << 30 },
		"lanes":              func(c *Config) { c.Lanes = 1000 },
		"store-max":          func(c *Config) { c.StoreMax = 10_000_000 },
		"drain-timeout":      func(c *Config) { c.DrainTimeout = time.Second },
		"login-timeout":      func(c *Config) { c.LoginTimeout = time.Millisecond },
		"idle":               func(c *Config) { c.Idle = time.Millisecond },
		"voters":             func(c *Config) { c.Voters = 4 },
		"max-sessions":       func(c *Config) { c.MaxSessions = -1 },
		"pending-max":        func(c *Config) { c.PendingMax = 1 },
		"duplicate":          func(c *Config) { c.Duplicate = "fight" },
		"name":               func(c *Config) { c.Name = "a b" },
		"heartbeat":          func(c *Config) { c.Bootstrap, c.Timings.Heartbeat = true, time.Microsecond },
		"--lease":            func(c *Config) { c.Bootstrap, c.Timings.Lease = true, time.Second },
		"quiet":              func(c *Config) { c.Bootstrap, c.Timings.Quiet = true, time.Second },
	} {
		c := ok()
		change(&c)
		if err := c.validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	c = ok()
	c.ClientWS.Bind, c.ClientTLS.ByProxy = "192.0.2.1:1", true
	if err := c.validate(); err != nil {
		t.Error(err)
	}
	n, err := New(ok(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Close(t.Context()); err != nil { // never opened
		t.Error(err)
	}
}

func TestAdminNamesAreChecked(t *testing.T) {
	own := AdminTLS{NodeCert: true}
	for want, cfg := range map[string]Config{
		"add that flag":       {AdminNames: []string{"a"}},
		"neither a host name": {AdminTLS: own, AdminNames: []string{"a:7903"}},
		"at most 24":          {AdminTLS: own, AdminNames: slices.Repeat([]string{"a"}, 25)},
	} {
		cfg.Name, cfg.Data, cfg.Bootstrap = "n1", t.TempDir(), true
		if _, err := New(cfg, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestSecretsAreReadAsSaved(t *testing.T) {
	c := Config{Data: "d", Join: []string{"a:1"}, Token: "\uFEFFtoken\r\n", Store: "postgres://db/chat\n"}
	c.Webhook.Secret = " a secret of the webhook\n"
	if err := c.validate(); err != nil && !nostore.Built {
		t.Fatal(err)
	}
	if c.Token != "token" || c.Store != "postgres://db/chat" || c.Webhook.Secret != "a secret of the webhook" {
		t.Errorf("token %q, store %q, webhook's secret %q", c.Token, c.Store, c.Webhook.Secret)
	}
}
