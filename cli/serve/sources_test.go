package serve

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func applyNodeConfig(b []byte, flags *pflag.FlagSet) error {
	return newSources(flags, func(string) (string, bool) { return "", false }).applyFile(b)
}

// startWith returns the settings that reach the node, or what imctl reports instead.
func startWith(t *testing.T, env map[string]string, config string, args ...string) (got *settings, report string) {
	t.Helper()
	w := newWorld(t, func(s settings, _ *slog.Logger) (server, error) {
		got = &s
		return nil, errors.New("the test needs no node")
	})
	w.Env = map[string]string{"IMROUTE_CONFIG": saved(t, config), "IMROUTE_DATA": filepath.Join(w.Dir, "d")}
	maps.Copy(w.Env, env)
	_, _, report = w.Run(append([]string{"node", "start", "--name", "n1", "--bootstrap"}, args...)...)
	return got, report
}

func saved(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFlagThenEnvironmentThenFile(t *testing.T) {
	s, report := startWith(t, map[string]string{
		"IMROUTE_IDLE":                "2 minutes",
		"IMROUTE_LANES":               "7\n",
		"IMROUTE_LOGIN_RATE":          "",
		"IMROUTE_WEBHOOK_SECRET_FILE": saved(t, "\uFEFFsecret from a file\r\n"),
		"IMROUTE_STORE_FILE":          saved(t, "postgres://u:p@db/x\n"),
		"IMROUTE_WEBHOOK_EVENTS":      "kept, connected",
		"IMROUTE_CLIENT":              "127.0.0.1:1",
		"IMROUTE_DISCOVER_PORT":       "udp://10.0.0.1:7904",
		"IMROUTE_PORT":                "tcp://10.0.0.1:7901",
		"BACK_END":                    "shop: #1\n",
	}, "\uFEFF---\r\nidle: 3s\r\nlanes: 9\r\nlogin-rate: 5\r\nwebhook-secret: ${UNSET}\r\nany-origin: yes\r\nclient-bytes: 1MB\r\n"+
		"client-issuer: ${BACK_END}/${UNSET:-v1}/$${x}/pa$$word\r\n---\r\n",
		"--idle", "1s", "--client", "127.0.0.1:2")
	if s == nil {
		t.Fatal(report)
	}
	for what, right := range map[string]bool{
		"flag over both":          s.Idle == time.Second && s.ClientTCP.Bind == "127.0.0.1:2",
		"environment over file":   s.Lanes == 7 && s.Webhook.Secret == "secret from a file",
		"empty variable is unset": s.LoginRate == 5,
		"any setting from a file": s.Store == "postgres://u:p@db/x",
		"list":                    slices.Equal(s.Webhook.Events, []string{"kept", "connected"}),
		"yes and a size":          s.AnyOrigin && s.Limits.ClientBytes == 1_000_000,
		"variables in the file":   s.ClientIssuer == "shop: #1/v1/${x}/pa$$word",
	} {
		if !right {
			t.Errorf("%s: %+v", what, s)
		}
	}
}

func TestVariableNamesTheFileOfAFlag(t *testing.T) {
	keys := saved(t, `[{"alg": "HS256", "key": "a secret"}]`)
	s, report := startWith(t, map[string]string{
		"IMROUTE_CONFIG":           "",
		"IMROUTE_CONFIG_FILE":      saved(t, "lanes: 9\nlogin-rate: 5\n"),
		"IMROUTE_CLIENT_KEYS_FILE": keys,
	}, "")
	if s == nil {
		t.Fatal(report)
	}
	if s.Lanes != 9 || s.ClientKeys != keys {
		t.Errorf("lanes %d and keys %q, want 9 and %q", s.Lanes, s.ClientKeys, keys)
	}
}

func TestMisspeltVariableIsNamed(t *testing.T) {
	_, flags := nodeFlags()
	var out strings.Builder
	environ := []string{"IMROUTE_CLEINT_RATE=5", "IMROUTE_STORE_FILE=x", "IMROUTE_PORT=tcp://a:1", "IMROUTE_SERVICE_HOST=a", "CLIENT_RAT=1"}
	newSources(flags, nil).warnOfTypos(environ, slog.New(slog.NewTextHandler(&out, nil)))
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "did you mean IMROUTE_CLIENT_RATE?") {
		t.Error(got)
	}
}

func TestWrongSettingIsNamed(t *testing.T) {
	for _, c := range []struct {
		env          map[string]string
		config, want string
	}{
		{env: map[string]string{"IMROUTE_IDLE": "30"}, want: "IMROUTE_IDLE: want a number and a unit"},
		{env: map[string]string{"IMROUTE_STORE": "a", "IMROUTE_STORE_FILE": "b"}, want: "use one of them"},
		{env: map[string]string{"IMROUTE_STORE_FILE": "missing"}, want: "IMROUTE_STORE_FILE: cannot read"},
		{config: "\nwebhook-secret: ${CHAT_SECRET}", want: "line 2: webhook-secret: the variable CHAT_SECRET is not set"},
		{config: "webhook-secret: $CHAT_SECRET", want: "write a variable as ${CHAT_SECRET}"},
		{config: "webhook-secret: $(CHAT_SECRET)", want: "write a variable as ${CHAT_SECRET}"},
		{config: "webhook-secret: ${CHAT_SECRET", want: "want ${NAME}"},
		{config: "webhook-secret: ${env:CHAT_SECRET}", want: "want ${NAME}"},
		{config: strings.Repeat("a: b\n", 100_000), want: "more than 1000 keys"},
		{config: strings.Repeat("#", 1<<20+1), want: "larger than"},
	} {
		if s, report := startWith(t, c.env, c.config); s != nil || !strings.Contains(report, c.want) {
			t.Errorf("%v %.40q: %q, want %q", c.env, c.config, report, c.want)
		}
	}
}
