package persist

import (
	"fmt"
	"log/slog"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/telemetry/trace"
)

// losses is what full queues had dropped at the writer's last look.
type losses struct {
	known bool
	total int64
	by    map[wire.ClientID]int64
}

// recordLosses shows operators what full queues drop: in the log, in traces, and in the cluster's health.
func (c *maintenance) recordLosses(list *mqttstate.Maintenance) {
	st, before := c.st, c.losses
	c.losses = losses{true, list.Stats.Dropped, list.Losing}
	if n := list.Stats.Dropped - before.total; before.known && n > 0 {
		st.log.Write(slog.LevelWarn, "dropped", "the queues of persistent MQTT sessions are full, so they lose messages",
			"dropped", n, "hint", "see `imctl mqtt sessions`; raise --mqtt-queue-bytes, or let sessions and messages expire")
	}
	for client, dropped := range list.Losing {
		if dropped > before.by[client] && st.cfg.Trace.Follows(client.Tenant, client.ID, "", "") {
			text := fmt.Sprintf("the queue of its persistent session is full; dropped so far: %d", dropped)
			st.cfg.Trace.Add(trace.Step{Event: admin.TraceDropped, Tenant: client.Tenant, Client: client.ID, Code: wire.Full, Text: text})
		}
	}
	var hint *string
	for client := range list.Losing {
		hint = new(fmt.Sprintf("persistent MQTT sessions lose messages because their queues are full: %d, such as the id %q. "+
			"See `imctl mqtt sessions`; delete those that are abandoned, or raise --mqtt-queue-bytes", list.Stats.Losing, client.String()))
		break
	}
	st.hint.Store(hint)
}

// limitsEvery is the time between two looks at the MQTT state's limits. Each reads all tenants and users.
const limitsEvery = 3 * time.Second

func (c *maintenance) recordLimits(l *mqttstate.State) {
	if now := clock.Now(); now >= c.nextLimits {
		hints, _ := l.Hints() // a broken MQTT state fails the other maintenance too
		c.st.nearLimits.Store(&hints)
		c.nextLimits = now + limitsEvery
	}
}

// Hints returns advice for the cluster's health. Only the writer has any.
func (st *Store) Hints() (hints []string) {
	if hint := st.hint.Load(); hint != nil {
		hints = append(hints, *hint)
	}
	if near := st.nearLimits.Load(); near != nil {
		hints = append(hints, *near...)
	}
	return hints
}
