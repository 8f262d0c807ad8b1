package bench

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"imroute/cli/dev"
	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// The patterns of "bench mqtt".
const (
	patternPairs  = "pairs"
	patternFanOut = "fan-out"
	patternShared = "shared"
	patternIdle   = "idle"
)

const (
	maxWorkers = 1000
	maxFilters = 1_000_000
)

type mqttCommand struct {
	runOptions
	pattern                   string
	clients, workers, filters int
	qos, size, window         int
	rate                      float64
	persistent                bool
	userName, password        string
}

func newMQTTCmd(a *kit.App) *cobra.Command {
	o := &mqttCommand{App: a}
	c := &cobra.Command{
		Use: "mqtt", Short: "Measure any MQTT broker",
		Long: `Mqtt loads its own cluster, or any MQTT 3.1.1 broker at --addr: HOST:PORT, tls://HOST:PORT, or with
--transport ws the URL of its WebSocket listener. Publishers connect to the first address, and
subscribers to the others if there are any. The output is that of "bench send", per delivery.

  --pattern pairs     each of --clients publishers has a topic with one subscriber
  --pattern fan-out   one publisher, and --clients subscribers of its topic
  --pattern shared    --clients publishers, and --workers members of one shared subscription
  --pattern idle      --clients connections with one subscription each; the output is that of "bench idle"

Each publisher stays at most --window messages ahead of its subscribers. Messages that a broker drops
count as lost, even with QoS 0: lower --window or --rate then. Persistent sessions are removed after
the run.`,
		Example: `  imctl bench mqtt --qos 1 --persistent
  imctl bench mqtt --addr 127.0.0.1:1883 --pattern fan-out`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil { // before a cluster is started for nothing
				return kit.Usage("", "%w", err)
			}
			return o.drive(cmd.Context(), 1, o.run)
		},
	}
	o.flags(c)
	o.tlsFlag(c)
	o.profilesFlag(c)
	f := c.Flags()
	flagkind.Text(f, &o.pattern, "pattern", patternPairs, "who sends to whom: pairs, fan-out, shared or idle")
	f.IntVar(&o.clients, "clients", 1000, "number of pairs, subscribers, publishers or connections, depending on the pattern")
	f.IntVar(&o.workers, "workers", 5, "members of the shared subscription")
	f.IntVar(&o.filters, "filters", 0, "further wildcard filters, which match no message")
	f.IntVar(&o.qos, "qos", 0, "QoS of publishes and subscriptions: 0, 1 or 2")
	f.BoolVar(&o.persistent, "persistent", false, "subscribers have persistent sessions")
	f.IntVar(&o.size, "size", 128, "payload size in bytes")
	f.IntVar(&o.window, "window", 0, "messages in flight per publisher (default: at most 32768 in all, and 16 each with QoS 1 or 2)")
	f.Float64Var(&o.rate, "rate", 0, "publishes per second over all publishers (0: as fast as possible)")
	flagkind.Text(f, &o.userName, "username", "", "user name of all clients")
	flagkind.Secret(f, &o.password, "password", "password of all clients")
	c.MarkFlagsMutuallyExclusive("tokens", "password")
	kit.OneOf(c, "pattern", patternPairs, patternFanOut, patternShared, patternIdle)
	kit.OneOf(c, "qos", "0", "1", "2")
	return c
}

func (o *mqttCommand) validate() error {
	most, known := map[string]int{
		patternPairs: MaxPairs, patternShared: MaxPairs, patternFanOut: maxMembers, patternIdle: maxMembers,
	}[o.pattern]
	switch {
	case !known:
		return fmt.Errorf("pattern is %q: want pairs, fan-out, shared or idle", o.pattern)
	case o.clients < 1 || o.clients > most:
		return fmt.Errorf("clients is %d: want 1 to %d for this pattern", o.clients, most)
	case o.workers < 1 || o.workers > maxWorkers:
		return fmt.Errorf("workers is %d: want 1 to %d", o.workers, maxWorkers)
	case o.filters < 0 || o.filters > maxFilters:
		return fmt.Errorf("filters is %d: want 0 to %d", o.filters, maxFilters)
	case o.filters > 0 && o.pattern == patternIdle:
		return errors.New("--filters needs a pattern with messages")
	case o.qos < 0 || o.qos > 2:
		return fmt.Errorf("qos is %d: want 0, 1 or 2", o.qos)
	case max(len(o.userName), len(o.password)) > 1<<16-1:
		return errors.New("a user name or password has at most 65535 bytes")
	}
	load := SendOptions{Pairs: o.publishers(), Size: o.size, Window: o.window, Rate: o.rate}
	load.Pairs = max(load.Pairs, 1)
	if err := load.Validate(); err != nil {
		return err
	}
	return checkFiles(o.publishers() + o.subscribers() + o.bystanders())
}

func (o *mqttCommand) publishers() int {
	switch o.pattern {
	case patternIdle:
		return 0
	case patternFanOut:
		return 1
	}
	return o.clients
}

func (o *mqttCommand) subscribers() int {
	if o.pattern == patternShared {
		return o.workers
	}
	return o.clients
}

// bystanders returns the number of clients that hold the further filters.
func (o *mqttCommand) bystanders() int { return (o.filters + filtersPerClient - 1) / filtersPerClient }

// acknowledgedWindow is below the 20 messages that Mosquitto lets a client have in flight.
const acknowledgedWindow = 16

// load returns the run as that of a meter. Its pairs are the publishers, except in a fan-out.
func (o *mqttCommand) load() SendOptions {
	load := SendOptions{Pairs: o.clients, Size: o.size, Window: o.window, Rate: o.rate}
	switch o.pattern {
	case patternFanOut:
		load = (&groupCommand{members: o.clients, size: o.size, window: o.window, rate: o.rate}).load()
	case patternShared:
		// The workers' queues have to hold all messages in flight, also when they fill unevenly.
		queues := o.workers * DefaultWindow(SendOptions{Pairs: o.workers, Size: o.size})
		load.Window = max(queues/2/o.clients, 1)
	default:
		load.Window = DefaultWindow(load)
	}
	if o.qos > 0 {
		load.Window = min(load.Window, acknowledgedWindow)
	}
	if o.window > 0 {
		load.Window = o.window
	}
	return load
}

func (o *mqttCommand) run(ctx context.Context, t Target, own *dev.Cluster) (Result, error) {
	if own != nil {
		for i, n := range own.Nodes() {
			t.Addrs[i] = o.mqttAddressOf(n)
		}
	}
	r := Result{Name: "mqtt-" + o.pattern, Pairs: o.clients, Cluster: t.Cluster}
	run := newMQTTRun(o, t)
	defer run.close()
	var err error
	if o.pattern == patternIdle {
		err = run.measureIdle(ctx, &r)
	} else {
		err = run.measureMessages(ctx, &r)
	}
	return r, err
}

// mqttAddressOf returns where MQTT clients connect to a node of the run's own cluster.
func (o *mqttCommand) mqttAddressOf(n *dev.Node) string {
	switch {
	case o.transport == "ws":
		return o.addressOf(n) + "/mqtt"
	case o.tls:
		return "tls://" + n.MQTT
	}
	return n.MQTT
}
