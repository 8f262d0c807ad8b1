package serve

import (
	"errors"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
)

func TestEmptyProtectiveSettingStopsTheNode(t *testing.T) {
	flags := startCmd(nil, nil).Flags()
	for name := range strings.FieldsSeq(`login-webhook message-webhook join-webhook mqtt-acl-file client-tenant-claim client-issuer
		backup-encrypt-to backup-to client-cert client-rate`) {
		if !flagkind.IsProtective(flags.Lookup(name)) {
			t.Errorf("--%s is not marked as protective", name)
		}
	}
	w := newWorld(t, func(settings, *slog.Logger) (server, error) { return nil, errors.New("the settings were accepted") })
	flags.VisitAll(func(f *pflag.Flag) {
		if !flagkind.IsProtective(f) {
			return
		}
		refused := func(want string, env map[string]string, config string, args ...string) {
			t.Helper()
			w.Env = map[string]string{"IMROUTE_CONFIG": saved(t, config)}
			maps.Copy(w.Env, env)
			if _, _, report := w.Run(append([]string{"node", "start"}, args...)...); !strings.Contains(report, want) {
				t.Errorf("%v %q %q: %q, want %q", env, config, args, report, want)
			}
		}
		variable := variableOf(f.Name)
		refused("--"+f.Name, nil, "", "--"+f.Name+"=")
		refused(variable+" is empty", map[string]string{variable: " \n"}, "")
		if notInFile[f.Name] {
			return
		}
		refused(variable+"_FILE is empty", map[string]string{variable + "_FILE": ""}, "")
		refused(f.Name+": the variable VAULT is empty", map[string]string{"VAULT": ""}, f.Name+": ${VAULT}")
		for _, nothing := range []string{"", "null", `""`, "' '", "[]", "['']"} {
			refused("line 1: "+f.Name+": ", nil, f.Name+": "+nothing)
		}
	})
}

func TestEmptyVariableInTheFileIsAnError(t *testing.T) {
	for _, config := range []string{"zone: ${VAULT}", "webhook: https://${VAULT}/events", "allowed-origins:\n  - a\n  - ${VAULT}"} {
		if s, report := startWith(t, map[string]string{"VAULT": "\n"}, config); s != nil || !strings.Contains(report, "${VAULT:-}") {
			t.Errorf("%q: %q", config, report)
		}
	}
}

func TestOptionalValueKeepsTheDefault(t *testing.T) {
	const config = "login-webhook: ${A:-}\nclient-rate: ${A:-}\nlog-level: ${B:-}\nbackup-to: b\nbackup-encrypt-to:\n  - ${B:-}"
	s, report := startWith(t, map[string]string{"A": "", "IMROUTE_LOGIN_WEBHOOK": ""}, config)
	if s == nil {
		t.Fatal(report)
	}
	if s.Webhook.LoginURL != "" || s.Limits.ClientRate != 0 || s.logLevel != "info" || len(s.BackupHints()) > 0 {
		t.Errorf("%+v %q", s, s.BackupHints())
	}
}

func TestEmptyVariableYieldsToOtherSources(t *testing.T) {
	env := map[string]string{"IMROUTE_CLIENT_ISSUER": "", "IMROUTE_CLIENT_RATE": "", "IMROUTE_ZONE": ""}
	s, report := startWith(t, env, "client-issuer: acme", "--client-rate", "5")
	if s == nil || s.ClientIssuer != "acme" || s.Limits.ClientRate != 5 {
		t.Errorf("%+v %s", s, report)
	}
}
