package serve

import (
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// markProtective names the flags that protect logins, messages or data. Package backups marks its own.
func markProtective(f *pflag.FlagSet) {
	flagkind.Protective(f, "config", "store", "audit-log", "founders", "bootstrap-expect")
	flagkind.Protective(f, "client-cert", "client-key", "admin-cert", "admin-key", "admin-node-cert")
	flagkind.Protective(f, "client-keys", "client-jwks", "client-issuer", "client-audience", "client-user-claim", "client-tenant-claim")
	flagkind.Protective(f, "login-webhook", "message-webhook", "join-webhook", "no-client-edits", "no-client-streams", "restrict-slots")
	flagkind.Protective(f, "mqtt-password-file", "mqtt-acl-file", "mqtt-client-ca", "mqtt-client-crl", "mqtt-cert-topics", "mqtt-tenant",
		"mqtt-refuse-filters")
	flagkind.Protective(f, "client-rate", "client-bytes", "login-rate", "tenants", "tenant-rate", "tenant-bytes", "tenant-sessions",
		"tenant-logins", "tenant-groups", "max-open-streams", "store-max", "mqtt-max-keep-alive", "mqtt-max-session-expiry")
}

// checkEmptyVariables refuses an empty variable for a protective flag that no other source names.
func (s *sources) checkEmptyVariables() (err error) {
	s.flags.VisitAll(func(f *pflag.Flag) {
		if err != nil || !flagkind.IsProtective(f) || s.keys[f.Name] {
			return
		}
		if s.overridden(f) && !flagkind.IsEmpty(f) {
			return
		}
		for _, name := range []string{variableOf(f.Name), variableOf(f.Name) + "_FILE"} {
			if _, set := s.env(name); set {
				err = kit.Fail("config", "give it a value, or unset it to run without --"+f.Name, "the variable %s is empty", name)
			}
		}
	})
	return err
}
