package serve

import (
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// mqttFlags are the settings of the MQTT listener.
func (s *settings) mqttFlags(f *pflag.FlagSet) {
	o := &s.MQTTOptions
	flagkind.Text(f, &s.MQTT.Bind, "mqtt", "",
		"address for MQTT clients, such as 127.0.0.1:1883, or :8883 with --client-cert. The WebSocket port then takes them too, at "+
			"/mqtt (default: no MQTT)")
	flagkind.Addresses(f, &o.Listeners, "mqtt-listener",
		"listeners for MQTT beside --mqtt or in its place: mqtt://:1883 (plain, also on a network), mqtts://:8883, ws://:9001 or "+
			"wss://:9443. Options follow as ?cert=FILE&key=FILE&client-cert=required")
	flagkind.Text(f, &s.MQTT.Advertise, "advertise-mqtt", "",
		"address that MQTT clients dial, in place of --advertise: host or host:port")
	flagkind.File(f, &o.ClientCA, "mqtt-client-ca", "file with the authorities (PEM) whose certificates log MQTT clients in. The common name is the client id")
	flagkind.File(f, &o.ClientCRL, "mqtt-client-crl",
		"file with revocation lists (PEM or DER) for the certificates of MQTT clients. A change also ends open connections")
	flagkind.Names(f, &o.CertTopics, "mqtt-cert-topics",
		"topic filters that confine clients with a certificate of --mqtt-client-ca, such as devices/%c/#; %c is the client id (default: all that "+
			"--login-webhook allows)")
	flagkind.File(f, &o.PasswordFile, "mqtt-password-file",
		"Mosquitto password file with the users of MQTT clients; read again when it changes. Tokens keep working beside it")
	flagkind.File(f, &o.ACLFile, "mqtt-acl-file",
		"Mosquitto ACL file with the topics of MQTT users and of anonymous clients; read again when it changes (default: all topics)")
	f.BoolVar(&o.Anonymous, "mqtt-anonymous", false,
		"let MQTT clients without a user name in; without --mqtt-password-file, also those with any name")
	flagkind.Text(f, &o.Tenant, "mqtt-tenant", "",
		"tenant of the password file's users, of anonymous clients and of users that certificates name. It keeps them out of the "+
			"rooms of other tenants (default: the default tenant)")
	flagkind.Names(f, &o.RefuseFilters, "mqtt-refuse-filters",
		"topic filters to which no MQTT client may subscribe, such as #. They are compared as text, so other filters may still match "+
			"the same topics")
	_ = f.MarkHidden("mqtt-refuse-filters") // the flag exists
	f.DurationVar(&o.MaxKeepAlive, "mqtt-max-keep-alive", 0, "longest keep-alive of an MQTT 5 client, also of one that asks for 0 (default: no limit)")
	f.Var(kit.Lifetime{To: &o.MaxSessionExpiry, MostMonths: kit.AnyMonths}, "mqtt-max-session-expiry",
		"longest time that a persistent MQTT session waits for its client, such as 720h; also for MQTT 3.1.1 (default: no limit)")
	f.IntVar(&o.Window, "mqtt-window", 0,
		"messages that a client of MQTT 3.1.1 gets before it must acknowledge one, up to 4096 (default: at least 20, and more "+
			"to suit its pace and its batches)")
	f.Var(kit.Size[int]{To: &o.QueueBytes}, "mqtt-queue-bytes", "queue size for each persistent MQTT session; messages beyond it are dropped (default 64MiB)")
}
