package serve

import (
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// hookFlags name the back ends that decide on messages and joins.
func (s *settings) hookFlags(f *pflag.FlagSet) {
	flagkind.Text(f, &s.Webhook.MessageURL, "message-webhook", "",
		`ask this URL before each message of a client: POST {"message":{"id","tenant","from","user","node","kind","to","keep","payload"}}, `+
			`signed with --webhook-secret. The answer is 204 to allow, {"payload":"…"} to change the payload, or 403 with {"error":"…"} to refuse`)
	flagkind.Keywords(f, &s.Hooks.Kinds, "message-webhook-kinds",
		"ask only about messages to these kinds of recipients: client, user, group, prefix, all, others, service. "+
			"Either of client and user selects both (default: every kind)")
	f.BoolVar(&s.Hooks.StoredOnly, "message-webhook-stored", false,
		"ask only about messages with keep and their changes; all others pass unchecked, such as typing signals")
	flagkind.Text(f, &s.Hooks.Streams, "message-webhook-streams", "",
		"what --message-webhook gets of a streamed message: whole for its pieces and also its whole text, "+
			"or pieces for a hook that would mistake that text for a new message (default whole)")
	flagkind.Text(f, &s.Webhook.JoinURL, "join-webhook", "",
		`ask this URL before a client joins a group: POST {"join":{"tenant","client","user","node","group","keep"}}, `+
			`signed with --webhook-secret. The answer is 204 to allow, or 403 with {"error":"…"} to refuse`)
	f.DurationVar(&s.Hooks.Timeout, "hook-timeout", 0, "time for one answer of --message-webhook or --join-webhook (default 2s)")
	flagkind.Text(f, &s.Hooks.OnFailure, "hook-failure", "",
		"what happens to a message or join when its webhook fails or is late: refuse or allow (default refuse). "+
			"A join then still needs access without the webhook")
	f.BoolVar(&s.NoClientEdits, "no-client-edits", false, "refuse edits from clients; back ends can still edit messages")
	f.BoolVar(&s.NoClientStreams, "no-client-streams", false, "refuse streamed messages from clients; back ends can still send them")
	f.Uint32Var(&s.MaxOpenStreams, "max-open-streams", 0,
		"most streamed messages that one user has open in the cluster, also through the HTTP API (default: no limit)")
	s.topicFlags(f)
}

// topicFlags send MQTT messages to the event webhook.
func (s *settings) topicFlags(f *pflag.FlagSet) {
	flagkind.Names(f, &s.Webhook.Topics, "webhook-topics",
		"MQTT filters whose messages --webhook receives as publish events, such as sensors/#, or $tenant/acme/sensors/# for a tenant")
	f.Var(kit.Size[int]{To: &s.Webhook.QueueBytes}, "webhook-queue-bytes",
		"queue size for each tenant's MQTT messages that wait for --webhook; messages beyond it are dropped (default: as --mqtt-queue-bytes)")
}
