package ops

import (
	"context"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

type publishOptions struct {
	request        admin.PublishRequest
	properties     admin.MQTTProperties
	correlation    string
	userProperties []string
	expiry         time.Duration
}

func newPublishCmd(a *kit.App) *cobra.Command {
	o := &publishOptions{}
	cmd := &cobra.Command{
		Use: "publish TOPIC TEXT|-", Short: "Publish an MQTT message, and print who has it", Args: kit.Args(2, "TOPIC", "TEXT"),
		Long: `Publish needs no MQTT login, because it uses the HTTP API. TEXT may be "-" to read any bytes from the input.
The result is "delivered" if a connected subscriber has the message, "stored" if it is only queued or
retained, and otherwise "no_subscribers". All three have the exit code 0.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.complete(cmd.Context(), a, args[0], args[1]); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.PublishResult, error) {
				return c.Publish(ctx, o.request)
			}, func(r admin.PublishResult) {
				a.Printf("%s\n", r.Result)
				if r.Dropped {
					a.Note("a persistent session misses the message, because its queue is full")
				}
			})
		},
	}
	f := cmd.Flags()
	f.Uint32Var(&o.request.QoS, "qos", 0, "0, 1 or 2; persistent sessions queue only 1 and 2")
	f.BoolVar(&o.request.Retain, "retain", false, "keep the message for later subscribers; an empty TEXT deletes the retained one")
	flagkind.Text(f, &o.request.Tenant, "tenant", "", "tenant of the topic")
	flagkind.Text(f, &o.request.From, "from", "", "the sender, whose bans and group rules apply (default api)")
	f.Var(kit.Lifetime{To: &o.expiry, MostMonths: kit.AnyMonths}, "expiry",
		"how long the message may wait in a queue or stay retained (default: for ever)")
	flagkind.Text(f, &o.properties.ContentType, "content-type", "", "MQTT 5 property, such as application/json")
	flagkind.Text(f, &o.properties.ResponseTopic, "response-topic", "", "MQTT 5 property: the topic for an answer")
	flagkind.Text(f, &o.correlation, "correlation-data", "", "MQTT 5 property that a response echoes")
	f.StringArrayVar(&o.userProperties, "user-property", nil, "MQTT 5 property NAME=VALUE; may be repeated")
	flagkind.Declare(f, "user-property", flagkind.IsText)
	kit.OneOf(cmd, "qos", "0", "1", "2")
	return cmd
}

// largestPayload is the most that a node can allow.
const largestPayload = 16 << 20

// complete fills in the request.
func (o *publishOptions) complete(ctx context.Context, a *kit.App, topic, text string) (err error) {
	if o.request.QoS > 2 {
		return kit.Usage("", "--qos is %d: want 0, 1 or 2", o.request.QoS)
	}
	if o.expiry != 0 {
		if o.expiry < time.Second || o.expiry > math.MaxUint32*time.Second {
			return kit.Usage("", "--expiry is %v: want 1s to 136 years", o.expiry)
		}
		o.properties.MessageExpiryInterval = new(uint32(o.expiry / time.Second))
	}
	if o.correlation != "" {
		o.properties.SetCorrelationData([]byte(o.correlation))
	}
	for _, pair := range o.userProperties {
		name, value, found := strings.Cut(pair, "=")
		if !found {
			return kit.Usage("", "--user-property %q: want NAME=VALUE", pair)
		}
		o.properties.UserProperties = append(o.properties.UserProperties, [2]string{name, value})
	}
	payload := []byte(text)
	if text == "-" {
		payload, err = kit.WithContext(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.IO.In, largestPayload+1)) })
		if err != nil {
			return kit.Fail("input", "", "cannot read the message: %w", err)
		}
		if len(payload) > largestPayload {
			return kit.Fail("too_large", "", "the message is larger than %d MiB", largestPayload>>20)
		}
	}
	o.request.Topic, o.request.Properties = topic, &o.properties
	o.request.SetPayload(payload)
	return nil
}

func newGetRetainedCmd(a *kit.App) *cobra.Command {
	var tenant string
	cmd := &cobra.Command{
		Use: "get-retained TOPIC", Short: "Print the retained message of a topic", Args: kit.Args(1, "TOPIC"),
		Long: `Get-retained prints the payload as text, with control characters escaped. For a payload that is no text,
it prints base64 and says so. --output json has the exact payload, the sender, the QoS and the properties.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.RetainedMessage, error) {
				return c.RetainedValue(ctx, tenant, args[0])
			}, func(m admin.RetainedMessage) {
				switch {
				case m.Payload != nil:
					a.Print(kit.PrintableLines(*m.Payload, "") + "\n")
				case m.PayloadB64 != nil:
					a.Note("the payload is no text, so this is its base64")
					a.Printf("%s\n", *m.PayloadB64)
				}
			})
		},
	}
	flagkind.Text(cmd.Flags(), &tenant, "tenant", "", "tenant of the topic")
	return cmd
}

// deleteMatching is delete-retained with --filter.
func deleteMatching(ctx context.Context, a *kit.App, tenant, filter string) error {
	if err := a.Confirm(ctx, fmt.Sprintf("delete all retained messages that match %q?", filter)); err != nil {
		return err
	}
	return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
		n, err := c.DeleteRetainedMatching(ctx, tenant, filter)
		return map[string]any{"filter": filter, "tenant": tenant, "count": n}, err
	}, func(result map[string]any) {
		a.Printf("deleted the retained messages that match %q: %d\n", filter, result["count"])
	})
}
