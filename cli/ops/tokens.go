package ops

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

func newClusterTokenCmd(a *kit.App) *cobra.Command {
	return kit.Group("token", "Make, list and revoke join tokens for new nodes", newTokenCreateCmd(a), newTokenListCmd(a),
		newRevokeCmd(a, "Revoke a join token; nodes that joined with it stay", func(ctx context.Context, c *admin.Client, id string) (map[string]any, error) {
			return map[string]any{"id": id, "revoked": true}, c.RevokeToken(ctx, id)
		}))
}

func newAPICmd(a *kit.App) *cobra.Command {
	return kit.Group("api", "Manage access to the HTTP API for back ends",
		kit.Group("key", "Make, list and revoke the API keys of back ends", newKeyCreateCmd(a), newKeyListCmd(a),
			newRevokeCmd(a, "Revoke an API key", func(ctx context.Context, c *admin.Client, id string) (map[string]any, error) {
				r, err := c.RevokeAPIKey(ctx, id)
				if len(r.Unconfirmed) > 0 {
					a.Note("revoked, but %s did not confirm it in time: these nodes may accept the key for a moment", strings.Join(r.Unconfirmed, ", "))
				}
				return map[string]any{"id": id, "revoked": true, "unconfirmed": r.Unconfirmed}, err
			})))
}

// newRevokeCmd returns a command that revokes a token or a key.
func newRevokeCmd(a *kit.App, short string, revoke func(ctx context.Context, c *admin.Client, id string) (map[string]any, error)) *cobra.Command {
	return &cobra.Command{
		Use: "revoke ID", Short: short, Args: kit.Args(1, "ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
				return revoke(ctx, c, args[0])
			}, func(map[string]any) { a.Printf("%s is revoked\n", args[0]) })
		},
	}
}

func newTokenCreateCmd(a *kit.App) *cobra.Command {
	var q admin.JoinTokenRequest
	var ttl time.Duration
	var quiet bool
	c := &cobra.Command{
		Use: "create", Short: "Make a join token", Args: kit.Args(0),
		Long: `Create prints a join token and nothing else. One new node can join with it:
  imctl cluster token create > token
  imctl node start --name n2 --data d2 --join ADDR --token-file token`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ttl < time.Second {
				return kit.Usage("", "--ttl must be at least 1s")
			}
			q.TTLSeconds = uint32(min((ttl+time.Second-1)/time.Second, 1<<31))
			join := "ADDR"
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.JoinToken, error) {
				t, err := c.CreateToken(ctx, q)
				if err != nil || quiet || !a.IO.ErrTTY {
					return t, err
				}
				nodes, _ := c.Nodes(ctx) // only for the example
				for _, n := range nodes {
					if n.State == admin.StateUp {
						join = n.Mesh
						break
					}
				}
				return t, nil
			}, func(t admin.JoinToken) {
				a.Printf("%s\n", t.Token)
				if !quiet && a.IO.ErrTTY {
					a.Note("valid until %s. Write it into a file; a new node then joins with\n%s node start --name NAME --data DIR --join %s --token-file FILE",
						t.Expires.Local().Format(time.DateTime), a.Program(), join)
				}
			})
		},
	}
	c.Flags().DurationVar(&ttl, "ttl", admin.DefaultTokenTTL, "how long the token is valid")
	c.Flags().Uint32Var(&q.Uses, "uses", 1, "how many nodes may join with it")
	flagkind.Text(c.Flags(), &q.Name, "name", "", "let only a node with this name join")
	c.Flags().BoolVar(&q.NonVoter, "non-voter", false, "let the node join, but never vote")
	c.Flags().BoolVarP(&quiet, "quiet", "q", false, "leave out the note on how to use the token")
	return c
}

func newTokenListCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List join tokens, without their secrets", Args: kit.Args(0),
		RunE: kit.Ask(a, (*admin.Client).Tokens, func(tokens []admin.JoinTokenInfo) {
			t := kit.NewTable("ID", "EXPIRES", "STATE", "USES", "FOR")
			for _, k := range tokens {
				state, node := "valid", cmp.Or(k.Name, "any node")
				switch {
				case k.Expired:
					state = "expired"
				case k.Uses == 0:
					state = "used"
				}
				if k.NonVoter {
					node += ", non-voter"
				}
				t.Row(k.ID, k.Expires.UTC().Format(time.RFC3339), state, k.Uses, node)
			}
			a.Print(t.String())
		}),
	}
}

func newKeyCreateCmd(a *kit.App) *cobra.Command {
	var q admin.APIKeyRequest
	var tenant string
	var ttl time.Duration
	c := &cobra.Command{
		Use: "create", Short: "Make an API key", Args: kit.Args(0),
		Long: `Create prints an API key and nothing else. The key is shown only once: the cluster keeps only
its hash. A back end sends the key to the admin port of any node, in the header
"Authorization: Bearer KEY". GET /v1/openapi.yaml there describes all calls and their scopes.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ttl != 0 && ttl < time.Second {
				return kit.Usage("", "--ttl must be at least 1s")
			}
			q.TTLSeconds = uint32(min((ttl+time.Second-1)/time.Second, 1<<31))
			q.Tenant = kit.Given(cmd, "tenant", &tenant)
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.APIKey, error) {
				return c.CreateAPIKey(ctx, q)
			}, func(k admin.APIKey) { a.Printf("%s\n", k.Key) })
		},
	}
	flagkind.Keywords(c.Flags(), &q.Scopes, "scope",
		"what the key may do: send, presence, groups, kick, assign, read (see the cluster), metrics, tokens (sign login tokens), "+
			"history (stored messages), admin (everything)")
	flagkind.Text(c.Flags(), &q.Name, "name", "", "a label for people")
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "restrict the key to this tenant; \"\" is the default tenant (default: all tenants)")
	c.Flags().DurationVar(&ttl, "ttl", 0, "how long the key is valid (default: forever)")
	_ = c.MarkFlagRequired("scope") // the flag exists
	kit.OneOf(c, "scope", "send", "presence", "groups", "kick", "assign", "read", "metrics", "tokens", "history", "admin")
	return c
}

func newKeyListCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List API keys, without their secrets", Args: kit.Args(0),
		RunE: kit.Ask(a, (*admin.Client).APIKeys, func(keys []admin.APIKeyInfo) {
			t := kit.NewTable("ID", "NAME", "SCOPES", "TENANT", "EXPIRES")
			for _, k := range keys {
				tenant, expires := "all", "never"
				if k.Tenant != nil {
					tenant = "\"" + *k.Tenant + "\""
				}
				if k.Expires != nil {
					expires = k.Expires.UTC().Format(time.RFC3339)
				}
				if k.Expired {
					expires += " (expired)"
				}
				t.Row(k.ID, k.Name, strings.Join(k.Scopes, ","), tenant, expires)
			}
			a.Print(t.String())
		}),
	}
}
