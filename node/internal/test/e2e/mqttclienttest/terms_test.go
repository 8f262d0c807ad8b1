package mqttclienttest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// TestOperatorsSeeTheConnect asks one node about the clients of another.
func TestOperatorsSeeTheConnect(t *testing.T) {
	c := start(t, 2, func(cfg *node.Config) { cfg.MQTTOptions.MaxKeepAlive = 10 * time.Minute })
	routeOf := func(id string) admin.Route {
		return must(c.admin.Route(patient(t), wire.ClientID{ID: id}, admin.Linearizable, false))(t)
	}
	for _, row := range []struct {
		hello packet.Connect
		want  admin.MQTTConnection
	}{
		{packet.Connect{Version: packet.V311, ClientID: "bare", CleanStart: true}, admin.MQTTConnection{Version: "3.1.1"}},
		{packet.Connect{Version: packet.V311, V31: true, ClientID: "old", CleanStart: true}, admin.MQTTConnection{Version: "3.1"}},
		{
			packet.Connect{
				Version: packet.V5, ClientID: "pump", KeepAlive: 3600, UserName: packet.Some("plant"),
				Will: &packet.Will{Topic: "pump/state", Payload: []byte("gone"), QoS: 1, Retain: true, Delay: 30},
			},
			admin.MQTTConnection{
				UserName: "plant", Version: "5.0", KeepAliveSeconds: 600,
				Will: &admin.MQTTWill{Topic: "pump/state", QoS: 1, Retain: true, Size: 4, DelaySeconds: 30},
			},
		},
		{
			packet.Connect{Version: packet.V311, ClientID: "long", KeepAlive: 900, UserName: packet.Some(strings.Repeat("é", 30_000))},
			admin.MQTTConnection{UserName: strings.Repeat("é", 127) + "…", Version: "3.1.1", KeepAliveSeconds: 900},
		},
	} {
		c.device(t, 1, row.hello).Ping()
		if diff := cmp.Diff(&row.want, routeOf(row.hello.ClientID).MQTT); diff != "" {
			t.Errorf("%s (-want +got):\n%s", row.hello.ClientID, diff)
		}
	}
	c.sdk(t, 1, "app")
	expect(t, "a client of the SDK", routeOf("app").MQTT, nil)

	lamp := c.device(t, 1, persistent("lamp"))
	lamp.Subscribe("$share/lamps/jobs/#", 1)
	lamp.Subscribe("light/#", 1)
	lamp.Disconnect()
	wait.Until(t, "the lamp is away", func() bool { return !routeOf("lamp").Found })
	wait.For(t, "its subscriptions", func() error {
		if got := strings.Join(routeOf("lamp").StoredSubscriptions, " "); got != "$share/lamps/jobs/# light/#" {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}
