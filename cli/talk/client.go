package talk

import (
	"context"
	"encoding/base64"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
)

func NewClientCmd(a *kit.App) *cobra.Command {
	return kit.Group("client", "Act as a client: connect, send, request, serve; make login tokens",
		newConnectCmd(a), newSendCmd(a), newServeCmd(a), newRequestCmd(a), newTokenCmd(a), newAssignCmd(a))
}

// payloadJSON is a payload in the JSON output.
type payloadJSON struct {
	Payload    *string `json:"payload,omitempty"`
	PayloadB64 string  `json:"payload_b64,omitempty"` // in place of payload, if that is not UTF-8
}

func toJSON(payload []byte) payloadJSON {
	if utf8.Valid(payload) {
		return payloadJSON{Payload: new(string(payload))}
	}
	return payloadJSON{PayloadB64: base64.StdEncoding.EncodeToString(payload)}
}

func newAssignCmd(a *kit.App) *cobra.Command {
	var transport string
	c := kit.AboutClient(&cobra.Command{
		Use: "assign CLIENT", Short: "Ask where a client should connect",
		Long: `Assign asks which node a client should connect to. The nodes' --assign-policy decides. Clients ask
the same without a token: GET /v1/assign?client=ID at the WebSocket port of any node.`,
	}, func(ctx context.Context, id wire.ClientID) error {
		return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (admin.Assignment, error) {
			return c.Assign(ctx, id, transport)
		}, func(to admin.Assignment) {
			a.Printf("%s  %s  (%s, %d clients)\n", to.Node, to.URL, to.Policy, to.Clients)
		})
	})
	flagkind.Text(c.Flags(), &transport, "transport", "tcp", "tcp or ws")
	kit.OneOf(c, "transport", "tcp", "ws")
	return c
}

func newTokenCmd(a *kit.App) *cobra.Command {
	var ttl time.Duration
	var send, join, watch []string
	var server bool
	var c *cobra.Command
	c = kit.AboutClient(&cobra.Command{
		Use: "token CLIENT", Short: "Make a login token for a client",
		Long: `Token prints a login token for CLIENT, signed with the cluster's own key. If the nodes verify tokens
with other keys (--client-keys), whoever has the private keys must sign the tokens. For this command, --addr
takes admin addresses.

--send, --join and --watch say what the client may do. Each is a list of KIND:NAME patterns; NAME may end
in *, and * alone allows everything. The kinds to send to are client, user, group, service, prefix,
all and others (the last two without a NAME). The kinds to join are group and service. client:bob
is only that id; user:bob includes all devices of bob. topic:FILTER allows MQTT topics in --send and
--join; in topic:devices/%c/#, %c stands for the client's id.

Without --send, the client may send to everything but prefix, all and others. --send "" allows
nothing. Without --join, the client may join open groups and those of which its user is a member.
Without --watch, it may watch everybody's presence; --watch "" forbids that.

--server is for a server of your own, never for a person. The client may then hold other ids, have
a reserved name such as api, serve the service of its own name, and join groups without a grant.`,
	}, func(ctx context.Context, id wire.ClientID) error {
		grants := auth.Lists{Send: kit.Given(c, "send", &send), Join: kit.Given(c, "join", &join), Watch: kit.Given(c, "watch", &watch)}
		if ttl < time.Second {
			return kit.Usage("", "--ttl must be at least 1s")
		}
		return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (admin.ClientToken, error) {
			if server {
				return c.ServerToken(ctx, id, ttl, grants)
			}
			return c.ClientToken(ctx, id, ttl, grants)
		}, func(t admin.ClientToken) { a.Printf("%s\n", t.Token) })
	})
	c.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long the token is valid")
	c.Flags().BoolVar(&server, "server", false, `add the claim "slots":true, which marks a server`)
	flagkind.Names(c.Flags(), &send, "send", "what the client may send to, for example user:* or group:room-*")
	flagkind.Names(c.Flags(), &join, "join", "groups to join and services to serve, for example group:room-*")
	flagkind.Names(c.Flags(), &watch, "watch", "whose presence the client may watch, for example user:* or group:room-*")
	return c
}
