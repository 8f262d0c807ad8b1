package ops

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"imroute/cli/internal/flagkind"
	"imroute/cli/internal/retained"
	"imroute/cli/kit"
	"imroute/node/admin"
)

const (
	// importSender is the sender of the copies, by which the next run recognises them.
	importSender = "mqtt-import"
	copiesAtOnce = 32
)

type copyOptions struct {
	*kit.App
	from, user, password, passwordFile, clientID string
	ca, cert, key                                string
	tenant                                       string
	filters                                      []string
	overwrite                                    bool
}

func (o *copyOptions) flags(f *pflag.FlagSet) {
	flagkind.Secret(f, &o.from, "from", "broker whose retained messages are copied: mqtt://HOST[:1883] or mqtts://HOST[:8883]")
	flagkind.Text(f, &o.user, "user", "", "user name at that broker")
	flagkind.Secret(f, &o.password, "password", "that user's password (better: --password-file)")
	flagkind.File(f, &o.passwordFile, "password-file", "file with nothing but that password")
	flagkind.Text(f, &o.clientID, "client-id", "",
		"client id at that broker, which no other client may have (default: a random one)")
	flagkind.File(f, &o.ca, "from-ca", "file with the authority of that broker's certificate (PEM; default: those of the system)")
	flagkind.File(f, &o.cert, "from-cert", "client certificate for that broker (PEM)")
	flagkind.File(f, &o.key, "from-key", "key of that certificate (PEM)")
	flagkind.Names(f, &o.filters, "filter",
		"copy only the topics that match (default: #, which leaves out those that begin with $)")
	flagkind.Text(f, &o.tenant, "tenant", "", "tenant that gets the messages")
	f.BoolVar(&o.overwrite, "overwrite", false, "also replace retained messages that clients have published at the cluster")
}

// broker returns the broker of the flags. No error quotes --from, which may contain a password.
func (o *copyOptions) broker() (b retained.Broker, err error) {
	from := o.from
	if !strings.Contains(from, "://") {
		from = "mqtt://" + from
	}
	u, err := url.Parse(from)
	ports := map[string]string{"mqtt": "1883", "tcp": "1883", "mqtts": "8883", "ssl": "8883"}
	if err != nil || ports[u.Scheme] == "" || u.Hostname() == "" || strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		return b, kit.Usage("", "--from: want mqtt://HOST[:PORT] or mqtts://HOST[:PORT]")
	}
	inURL, _ := u.User.Password()
	b = retained.Broker{
		Addr: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), ports[u.Scheme])), ClientID: o.clientID, Patience: o.Timeout,
		User: cmp.Or(o.user, u.User.Username()), Password: cmp.Or(o.password, inURL),
	}
	if o.passwordFile != "" {
		if b.Password, err = kit.ReadSecret(o.passwordFile); err != nil {
			return b, err
		}
	}
	if ports[u.Scheme] == "8883" {
		b.TLS, err = o.tlsConfig()
	} else if o.ca+o.cert+o.key != "" {
		err = kit.Usage("begin --from with mqtts://", "--from-ca, --from-cert and --from-key are for TLS")
	}
	return b, err
}

func (o *copyOptions) tlsConfig() (*tls.Config, error) {
	config, err := kit.TLSConfig(o.ca)
	if err != nil {
		return nil, kit.Fail("ca", "check --from-ca", "%w", err)
	}
	config = cmp.Or(config, &tls.Config{})
	if o.cert+o.key == "" {
		return config, nil
	}
	cert, certErr := kit.ReadFile(o.cert)
	key, keyErr := kit.ReadFile(o.key)
	pair, err := tls.X509KeyPair(cert, key)
	if err = cmp.Or(certErr, keyErr, err); err != nil {
		return nil, kit.Usage("check --from-cert and --from-key", "cannot read the client certificate: %w", err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}

// copied is the answer of the command.
type copied struct {
	Read    int            `json:"read"`
	Counted *int           `json:"counted,omitempty"` // by the broker, if it tells and no filter was given
	Copied  int            `json:"copied"`
	Kept    int            `json:"kept"` // topics whose message at the cluster stays
	Expired int            `json:"expired"`
	Refused []refusedTopic `json:"refused"`
}

type refusedTopic struct {
	Topic  string `json:"topic"`
	Reason string `json:"reason"`
}

func (o *copyOptions) run(ctx context.Context) error {
	broker, err := o.broker()
	if err != nil {
		return err
	}
	return o.FollowAdmin(ctx, func(ctx context.Context, c *admin.Client) error {
		if _, err := c.Retained(ctx, "", admin.GroupQuery{Tenant: o.tenant, Limit: 1}); err != nil {
			return err // before the broker does its work in vain
		}
		filters := o.filters
		if len(filters) == 0 {
			filters = []string{"#"}
		}
		found, err := retained.Read(ctx, broker, filters)
		if err != nil {
			return kit.Fail("broker", brokerHint(err), "cannot read from %s: %w", broker.Addr, err)
		}
		result := copied{Read: len(found.Messages), Refused: []refusedTopic{}}
		if len(o.filters) == 0 && found.Counted >= 0 {
			result.Counted = &found.Counted
		}
		if err := o.write(ctx, c, found.Messages, &result); err != nil {
			o.Note("stopped after %d of %d messages; it is safe to run the command again", result.Copied, result.Read)
			return err
		}
		return o.tell(result, broker.Addr)
	})
}

// brokerHint returns the remedy for a failure to read from the broker.
func brokerHint(err error) string {
	if _, is := errors.AsType[*tls.CertificateVerificationError](err); is {
		return "--from needs the host in the broker's certificate, and --from-ca its authority; " +
			"or use mqtt:// on the broker's own machine"
	}
	if _, is := errors.AsType[tls.RecordHeaderError](err); is {
		return "this port has no TLS: begin --from with mqtt://"
	}
	if op, is := errors.AsType[*net.OpError](err); is && op.Op == "remote error" { // an alert of TLS
		return "the broker may want a client certificate: check --from-cert and --from-key"
	}
	return "check --from, --user and --password-file"
}

// ownTopics returns the topics whose retained message at the cluster is no copy, and so probably newer.
func (o *copyOptions) ownTopics(ctx context.Context, c *admin.Client) (map[string]bool, error) {
	own := map[string]bool{}
	if o.overwrite {
		return own, nil
	}
	return own, eachPage(0, func(cursor string, most int) (int, string, error) {
		page, err := c.Retained(ctx, "", admin.GroupQuery{Tenant: o.tenant, Cursor: cursor, Limit: most})
		for _, m := range page.Messages {
			own[m.Topic] = m.From != importSender
		}
		return len(page.Messages), page.Next, err
	})
}

// write publishes the messages. It goes on after a refusal that concerns one message.
func (o *copyOptions) write(ctx context.Context, c *admin.Client, messages []retained.Message, result *copied) error {
	own, err := o.ownTopics(ctx, c)
	if err != nil {
		return err
	}
	var counting sync.Mutex
	writers, writing := errgroup.WithContext(ctx)
	writers.SetLimit(copiesAtOnce)
	for _, m := range messages {
		if writing.Err() != nil {
			break
		}
		request, alive := o.request(m)
		switch {
		case own[m.Topic]:
			result.Kept++
		case !alive:
			result.Expired++
		default:
			writers.Go(func() error {
				_, err := c.Publish(writing, request)
				counting.Lock()
				defer counting.Unlock()
				if err == nil {
					result.Copied++
				} else if aboutOneMessage(err) {
					result.Refused = append(result.Refused, refusedTopic{m.Topic, err.Error()})
					return nil
				}
				return err
			})
		}
	}
	return cmp.Or(writers.Wait(), context.Cause(ctx))
}

func aboutOneMessage(err error) bool {
	e, ok := errors.AsType[*admin.Error](err)
	return ok && slices.Contains([]admin.Status{admin.StatusBadRequest, admin.StatusTooLarge, admin.StatusForbidden}, e.Status)
}

// request returns the call that stores a message. alive is false if the message has expired since it was read.
func (o *copyOptions) request(m retained.Message) (request admin.PublishRequest, alive bool) {
	had := m.Properties
	properties := &admin.MQTTProperties{ContentType: had.ContentType, ResponseTopic: had.ResponseTopic}
	if had.MessageExpiry != nil {
		age := uint32(time.Since(m.Arrived).Seconds())
		if age >= *had.MessageExpiry {
			return request, false
		}
		properties.MessageExpiryInterval = new(*had.MessageExpiry - age)
	}
	if had.PayloadFormat != nil {
		properties.PayloadFormatIndicator = new(uint32(*had.PayloadFormat))
	}
	if had.CorrelationData != nil {
		properties.SetCorrelationData(had.CorrelationData)
	}
	for _, p := range had.User {
		properties.UserProperties = append(properties.UserProperties, [2]string{p.Key, p.Value})
	}
	request = admin.PublishRequest{
		Tenant: o.tenant, Topic: m.Topic, From: importSender, QoS: uint32(m.QoS), Retain: true, Properties: properties,
	}
	request.SetPayload(m.Payload)
	return request, true
}

func (o *copyOptions) tell(result copied, broker string) error {
	slices.SortFunc(result.Refused, func(a, b refusedTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	err := o.Answer(result, func() {
		o.Printf("copied %s from %s\n", kit.Plural(result.Copied, "retained message", "retained messages"), broker)
		if result.Kept > 0 {
			o.Printf("left out %d that clients have published at the cluster too; --overwrite replaces them\n", result.Kept)
		}
		if result.Expired > 0 {
			o.Printf("left out %d that have expired\n", result.Expired)
		}
		for _, r := range result.Refused {
			o.Printf("refused %s: %s\n", r.Topic, r.Reason)
		}
	})
	if warning := result.doubt(); warning != "" && len(o.filters) == 0 {
		o.Note("%s", warning)
	}
	if err == nil && len(result.Refused) > 0 {
		return kit.Degraded("", "the cluster refused %d of %d messages", len(result.Refused), result.Read)
	}
	return err
}

// doubt says why the broker may have more messages than it sent.
func (c copied) doubt() string {
	switch {
	case c.Counted == nil:
		return "The broker sends only what the user may read. To have the number checked, let the user read $SYS/# too."
	case *c.Counted > c.Read:
		return fmt.Sprintf("warning: the broker counts %d retained messages, but sent %d. "+
			"The others may be hidden from this user,\n"+
			"begin with $, or have just been deleted or expired. "+
			"If there are many, set \"max_queued_messages 0\" at the broker,\n"+
			"or copy them in parts with --filter.", *c.Counted, c.Read)
	}
	return ""
}
