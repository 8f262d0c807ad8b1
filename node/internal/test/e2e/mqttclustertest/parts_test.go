package mqttclustertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// shapeNumber returns a filter whose shape no other number has.
func shapeNumber(i int) string {
	return "own/" + strings.NewReplacer("0", "a/", "1", "+/").Replace(fmt.Sprintf("%012b#", i))
}

func TestEachUserHasAPartOfTheFilters(t *testing.T) {
	for name, limit := range map[string]struct {
		filter     func(int) string
		persistent bool
		hint       string
	}{
		"shapes":        {shapeNumber, false, "256 of 256 shapes of filters"},
		"stored shapes": {shapeNumber, true, "256 of 256 shapes of filters in the persistent sessions"},
		"shares":        {func(i int) string { return fmt.Sprintf("$share/%d/jobs", i) }, false, `256 of 256 shares of the filter "jobs"`},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, 1, nil)
			take := func(id string, first int) int {
				connect := c.persistent
				if !limit.persistent {
					connect = func(t *testing.T, at int, id string) *mqtttest.Client { return c.device(t, at, id) }
				}
				return granted(t, connect(t, 0, id), 300, func(i int) string { return limit.filter(first + i) })
			}
			if got := take("greedy/1", 0); got != 256 {
				t.Errorf("a single user gets %d", got)
			}
			wait.Until(t, "the health warns", func() bool {
				status, err := c.api.ClusterStatus(t.Context())
				return err == nil && slices.ContainsFunc(status.Hints, func(hint string) bool { return strings.Contains(hint, limit.hint) })
			})
			if got := take("greedy/2", 1000); got != 0 {
				t.Errorf("another device of that user gets %d", got)
			}
			if got := take("other", 2000); got != 26 {
				t.Errorf("another user gets %d", got)
			}
		})
	}
}

func TestSessionReturnsWithoutRoom(t *testing.T) {
	for name, limit := range map[string]struct {
		change func(*node.Config)
		filter func(int) string
	}{
		"shapes":          {nil, shapeNumber},
		"--tenant-groups": {func(cfg *node.Config) { cfg.Limits.TenantGroups = 3 }, func(i int) string { return fmt.Sprint("g", i) }},
	} {
		t.Run(name, func(t *testing.T) {
			tier.Long(t, "waits for rows to go")
			t.Parallel()
			c := start(t, 1, limit.change)
			billing := c.persistent(t, 0, "billing")
			billing.Subscribe("orders/+", 1)
			billing.Disconnect()

			wait.Until(t, "the table has given up the absent session's filter", func() bool {
				page, err := c.api.Filters(t.Context(), admin.GroupQuery{})
				return err == nil && len(page.Filters) == 0
			})
			var crowd []*mqtttest.Client
			for taken, got := 0, 1; got > 0; taken += got { // until a new user gets nothing
				crowd = append(crowd, c.device(t, 0, fmt.Sprint("greedy", len(crowd))))
				got = granted(t, crowd[len(crowd)-1], 300, func(i int) string { return limit.filter(taken + i) })
			}

			source := c.device(t, 0, "source")
			source.Publish("orders/1", "queued", 1)
			billing = c.persistent(t, 0, "billing")
			billing.Take("orders/1", "queued")
			billing.Subscribe("orders/+", 1) // as many clients do at each start
			source.Publish("orders/2", "queued too", 1)
			billing.Take("orders/2", "queued too")

			for _, d := range crowd {
				d.Disconnect()
			}
			wait.Until(t, "live messages come again", func() bool {
				source.Publish("orders/3", "live", 0)
				billing.Ping()
				return slices.ContainsFunc(billing.Pending(), func(p packet.Packet) bool { return p.Type() == packet.PUBLISH })
			})
		})
	}
}
