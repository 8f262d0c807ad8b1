package cli

import (
	"github.com/spf13/cobra"
)

const exitCodesHelp = `Exit codes of imctl

  0  done. "client send": delivered (with --ack none: accepted). Commands that
     run until they are stopped: stopped by Ctrl-C or SIGTERM
  1  error: wrong usage, no node answered, refused, timeout, or outcome unknown
  2  degraded: the cluster works, but "cluster status", "cluster health",
     "raft verify" or "route check" found a problem, or a node did not answer;
     or "mqtt import" left out a listener or a message
  3  not found: no such node, token or client, or the recipient is offline
  4  no quorum: no majority of the voters answered, so nothing was changed.
     Try again later
  5  restart: "cluster restart" ended this "node start". Its supervisor starts it
     again
  7  still a voter: "node start --leave-on-stop" has stopped before another node
     took over its vote. The cluster still counts on its data folder

"node start --removed-exit-code" chooses the code of a node that is no longer a
member. The units of "imctl deploy" use 6.

Errors go to standard error: "imctl: what happened", then often a line
"hint: what to do next". With --output json, an error is one JSON object:
  {"error":{"code":"not_found","message":"…","hint":"…","exit":3}}`

const environmentHelp = `Environment variables of imctl

  IMCTL_ADDR         admin addresses, separated by commas, if --addr is not given
  IMCTL_CLIENT_ADDR  client addresses for the commands that act as a client
  IMCTL_TOKEN        token for the admin API, if --token is not given
  IMCTL_CONTEXT      the file that remembers clusters (default: imroute/context.json
                     in the user's configuration folder)
  NO_COLOR           no colours, whatever its value

  IMROUTE_NAME, IMROUTE_CLIENT_WS, …  set the flag of that name for "node start"
  IMROUTE_STORE_FILE, …  the same, with the value read from a file

  AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY  credentials for backups in S3. Also
                     AWS_SESSION_TOKEN, AWS_PROFILE, AWS_REGION, AWS_ENDPOINT_URL and
                     AWS_CA_BUNDLE work as in Amazon's tools

  OTEL_EXPORTER_OTLP_ENDPOINT  "node start" sends spans to this OTLP receiver over
                     HTTP, for messages whose senders give a traceparent. Also
                     _HEADERS, _TIMEOUT, _COMPRESSION, _CERTIFICATE, _CLIENT_CERTIFICATE
                     and _CLIENT_KEY work as OpenTelemetry describes them, each with
                     its _TRACES_ form, and so do OTEL_SERVICE_NAME,
                     OTEL_RESOURCE_ATTRIBUTES, OTEL_TRACES_EXPORTER and OTEL_SDK_DISABLED

Flags come first, then these variables, then the current context ("imctl context
show"). A remembered token is only sent to addresses that are remembered with it.`

// helpTopics are texts for "imctl help TOPIC".
func helpTopics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "exit-codes", Short: "Exit codes of imctl", Long: exitCodesHelp},
		{Use: "environment", Short: "Environment variables of imctl", Long: environmentHelp},
	}
}
