package conformance

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// check is one behaviour of a server.
type check struct {
	name string

	// The numbers of the statements that it shows, separated by spaces. It runs in each version
	// that has some, or that has the word "unnumbered".
	v311, v5 string

	run func(r *rig)
}

// unnumbered marks a rule that the text of a standard states without a number.
const unnumbered = "unnumbered"

var versions = []packet.Version{packet.V311, packet.V5}

func (c check) statements(v packet.Version) []string {
	if v == packet.V5 {
		return strings.Fields(c.v5)
	}
	return strings.Fields(c.v311)
}

// storeChecks depend on the store, and the others do not.
func storeChecks() []check {
	return slices.Concat(sessionChecks, resendChecks, retainChecks, willChecks, expiryChecks, shareChecks)
}

func liveChecks() []check {
	return slices.Concat(connectChecks, publishChecks, propertyChecks, subscribeChecks, topicChecks,
		flowChecks, socketChecks, habitChecks, violationChecks())
}

func TestEmbeddedStore(t *testing.T) {
	tier.Long(t, "hundreds of checks, and some wait for delays to pass")
	t.Parallel()
	runChecks(t, startCluster(t, nil), slices.Concat(storeChecks(), liveChecks()))
}

func TestPostgreSQL(t *testing.T) {
	tier.Long(t, "needs PostgreSQL")
	t.Parallel()
	database := pgrig.Start(t).URL("imroute")
	runChecks(t, startCluster(t, func(cfg *node.Config) { cfg.Store = database }), storeChecks())
}

func TestWithTokens(t *testing.T) {
	t.Parallel()
	runChecks(t, startCluster(t, withTokens(t)), refusalChecks)
}

// runChecks runs many checks at once, since they mostly wait.
func runChecks(t *testing.T, c *cluster, checks []check) {
	var running errgroup.Group
	running.SetLimit(16)
	for _, check := range checks {
		for _, v := range versions {
			statements := check.statements(v)
			if len(statements) == 0 {
				continue
			}
			running.Go(func() error {
				t.Run(fmt.Sprintf("%s/%v/%s", check.name, v, strings.Join(statements, ",")), func(t *testing.T) {
					check.run(newRig(t, c, v))
				})
				return nil
			})
		}
	}
	_ = running.Wait() // failures are reported to t
}

// rig is what a check works with. Its client ids and topics are its own. Clients publish at the
// first node and subscribe at the second, unless the check says otherwise.
type rig struct {
	*testing.T
	*cluster
	v      packet.Version
	prefix string

	ids    int
	sender *mqtttest.Client
}

const first, second = 0, 1

var rigs atomic.Int64

func newRig(t *testing.T, c *cluster, v packet.Version) *rig {
	return &rig{T: t, cluster: c, v: v, prefix: fmt.Sprint("check", rigs.Add(1))}
}

func (r *rig) topic(name string) string { return r.prefix + "/" + name }

// clean returns the CONNECT of a new client whose session ends with its connection.
func (r *rig) clean() packet.Connect {
	r.ids++
	hello := packet.Connect{Version: r.v, ClientID: fmt.Sprint(r.prefix, "c", r.ids), CleanStart: true}
	if r.tokens {
		hello.UserName = packet.Some(hello.ClientID)
		hello.Password = []byte(token(r.T, hello.ClientID, r.topic("#")))
	}
	return hello
}

// persistent returns the CONNECT of a new client that resumes its session.
func (r *rig) persistent() packet.Connect {
	hello := r.clean()
	hello.CleanStart, hello.SessionExpiry = false, 3600
	return hello
}

func (r *rig) dial(node int) *mqtttest.Client {
	r.Helper()
	return mqtttest.Dial(r, r.tcp[node], r.v)
}

func (r *rig) connect(node int, hello packet.Connect) *mqtttest.Client {
	r.Helper()
	return mqtttest.Connect(r, r.tcp[node], hello)
}

// resume connects, and checks whether the server still has the session.
func (r *rig) resume(node int, hello packet.Connect, present bool) *mqtttest.Client {
	r.Helper()
	c := r.connect(node, hello)
	same(r, "session present", c.Connack.SessionPresent, present)
	return c
}

// publisher returns the rig's one publishing client.
func (r *rig) publisher() *mqtttest.Client {
	r.Helper()
	if r.sender == nil {
		r.sender = r.connect(first, r.clean())
	}
	return r.sender
}

// publish publishes to one of the rig's topics.
func (r *rig) publish(name, payload string, qos byte) {
	r.Helper()
	r.publisher().Publish(r.topic(name), payload, qos)
}

func (r *rig) retain(name, payload string, qos byte) {
	r.Helper()
	r.publisher().PublishWith(packet.Publish{Topic: r.topic(name), Payload: []byte(payload), QoS: qos, Retain: true})
}

// subscriber returns a new client with a subscription to one of the rig's filters.
func (r *rig) subscriber(hello packet.Connect, filter string, qos byte) *mqtttest.Client {
	r.Helper()
	c := r.connect(second, hello)
	c.Subscribe(r.topic(filter), qos)
	return c
}

// take is Client.Take for one of the rig's topics.
func (r *rig) take(c *mqtttest.Client, name, payload string) *packet.Publish {
	r.Helper()
	return c.Take(r.topic(name), payload)
}

// nothingMore checks that no message waits for c: one that is published now comes next. The topic
// of that message is outside the rig's filters, unless tokens forbid that.
func (r *rig) nothingMore(c *mqtttest.Client) {
	r.Helper()
	r.ids++
	marker := fmt.Sprint(r.prefix, "-marker", r.ids)
	if r.tokens {
		marker = r.topic(marker)
	}
	c.Subscribe(marker, 1)
	r.publisher().Publish(marker, "nothing more", 1)
	c.Take(marker, "nothing more")
}

// refused checks that the server answers hello with a reason, and closes the connection.
func (r *rig) refused(hello packet.Connect, want packet.Reason) {
	r.Helper()
	c := r.dial(first)
	ack := c.Login(hello)
	same(r, "reason", ack.Reason, want)
	same(r, "packets after the refusal", len(c.Rest()), 0)
}

// bothSessions runs a step with a clean and a persistent client, whose messages take different ways.
func (r *rig) bothSessions(step func(r *rig, hello packet.Connect)) {
	for name, hello := range map[string]func(*rig) packet.Connect{"clean": (*rig).clean, "persistent": (*rig).persistent} {
		r.Run(name, func(t *testing.T) {
			own := newRig(t, r.cluster, r.v)
			step(own, hello(own))
		})
	}
}

func same[T comparable](r *rig, what string, got, want T) {
	r.Helper()
	if got != want {
		r.Fatalf("%s: got %v, want %v", what, got, want)
	}
}
