package ops

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newMQTTCmd(a *kit.App) *cobra.Command {
	return kit.Group("mqtt", "Publish MQTT messages; manage sessions, retained messages and passwords; move from Mosquitto",
		newPublishCmd(a), newMQTTSessionsCmd(a), newDeleteSessionCmd(a),
		newRetainedCmd(a), newGetRetainedCmd(a), newDeleteRetainedCmd(a),
		newImportCmd(a), newPasswdCmd(a))
}

// momentOr shows a time, or none if there is no time.
func momentOr(t *time.Time, none string) string {
	if t == nil {
		return none
	}
	return t.UTC().Format(time.RFC3339)
}

func newMQTTSessionsCmd(a *kit.App) *cobra.Command {
	all := &admin.MQTTSessionPage{Sessions: []admin.MQTTSession{}}
	return byPage(a, &cobra.Command{
		Use: "sessions", Short: "List the persistent sessions with their queues", Args: kit.Args(0),
	}, func(c *admin.Client, ctx context.Context, q admin.GroupQuery, _ []string) (int, string, error) {
		page, err := c.MQTTSessions(ctx, q)
		all.Sessions, all.Next = append(all.Sessions, page.Sessions...), page.Next
		return len(page.Sessions), page.Next, err
	}, all, func() {
		t := kit.NewTable("CLIENT", "NODE", "LEFT", "EXPIRES", "SUBSCRIPTIONS", "QUEUED", "BYTES", "DROPPED")
		for _, s := range all.Sessions {
			node, expires := s.Node, "-"
			if node == "" {
				node, expires = "-", momentOr(s.Expires, "never")
			}
			t.Row(s.Client, node, momentOr(s.Left, "-"), expires, s.Stored.Subscriptions, s.Stored.Queued, s.Stored.Bytes, s.Stored.Dropped)
		}
		a.Print(t.String())
	})
}

func newDeleteSessionCmd(a *kit.App) *cobra.Command {
	return kit.AboutClient(&cobra.Command{
		Use: "delete-session CLIENT", Short: "Delete a persistent session with its subscriptions and its queue",
		Long: `Delete-session disconnects the client, and does not send its will. Messages of shared subscriptions go to
other persistent members. The client may connect again, and then gets a new session: see "imctl route ban".`,
	}, func(ctx context.Context, id wire.ClientID) error {
		return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
			return map[string]any{"client": id.ID, "tenant": id.Tenant, "deleted": true}, c.DeleteMQTTSession(ctx, id)
		}, func(map[string]any) { a.Printf("deleted the session of %s\n", id) })
	})
}

func newRetainedCmd(a *kit.App) *cobra.Command {
	all := &admin.RetainedPage{Messages: []admin.RetainedMessage{}}
	var filter string
	cmd := byPage(a, &cobra.Command{
		Use: "retained", Short: "List the retained messages", Args: kit.Args(0),
	}, func(c *admin.Client, ctx context.Context, q admin.GroupQuery, _ []string) (int, string, error) {
		page, err := c.Retained(ctx, filter, q)
		all.Messages, all.Next = append(all.Messages, page.Messages...), page.Next
		return len(page.Messages), page.Next, err
	}, all, func() {
		t := kit.NewTable("TOPIC", "FROM", "QOS", "BYTES", "EXPIRES")
		for _, m := range all.Messages {
			t.Row(m.Topic, m.From, m.QoS, m.Size, momentOr(m.Expires, "never"))
		}
		a.Print(t.String())
	})
	flagkind.Text(cmd.Flags(), &filter, "filter", "", "only topics that match, such as 'devices/+/state' (default: all)")
	return cmd
}

func newDeleteRetainedCmd(a *kit.App) *cobra.Command {
	var tenant, filter string
	cmd := &cobra.Command{
		Use: "delete-retained TOPIC", Short: "Delete the retained message of a topic, or all that match; subscribers are not notified",
		Args: func(cmd *cobra.Command, args []string) error {
			if filter != "" && len(args) > 0 {
				return kit.Usage("", "give TOPIC or --filter, not both")
			}
			if filter != "" {
				return nil
			}
			return kit.Args(1, "TOPIC")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if filter != "" {
				defaultTimeout(cmd, a, admin.LongCall)
				return deleteMatching(cmd.Context(), a, tenant, filter)
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
				return map[string]any{"topic": args[0], "tenant": tenant, "deleted": true}, c.DeleteRetained(ctx, tenant, args[0])
			}, func(map[string]any) { a.Printf("deleted the retained message of %q\n", args[0]) })
		},
	}
	flagkind.Text(cmd.Flags(), &tenant, "tenant", "", "tenant of the topic")
	flagkind.Text(cmd.Flags(), &filter, "filter", "", "in place of TOPIC: all topics that match, such as 'devices/old/#'")
	return cmd
}
