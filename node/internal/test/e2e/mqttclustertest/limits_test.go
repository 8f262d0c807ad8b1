package mqttclustertest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// granted subscribes to n filters with one packet, and returns how many are granted. All others
// must be refused for the quota.
func granted(t *testing.T, d *mqtttest.Client, n int, filter func(i int) string) (count int) {
	t.Helper()
	var p packet.Subscribe
	for i := range n {
		p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: filter(i)})
	}
	for _, r := range d.TrySubscribe(p).Reasons {
		if r == packet.Success {
			count++
		} else if r != packet.QuotaExceeded {
			t.Fatal(r)
		}
	}
	return count
}

func TestLimitsOfFilters(t *testing.T) {
	c := start(t, 1, nil)
	d := c.device(t, 0, "greedy")
	for levels, want := range map[int]int{128: 1, 129: 0, 25_000: 0} {
		if got := granted(t, d, 1, func(int) string { return strings.Repeat("+/", levels-1) + "#" }); got != want {
			t.Errorf("%d levels: %d granted", levels, got)
		}
	}
	if got := granted(t, d, 1000, func(i int) string { return fmt.Sprintf("$share/%d/a/#", i) }); got != 256 {
		t.Errorf("%d shares", got)
	}
	shape := func(i int) string { return strings.NewReplacer("0", "a/", "1", "+/").Replace(fmt.Sprintf("%010b#", i)) }
	if got := granted(t, d, 1000, shape); got != 256-2 { // two are in use
		t.Errorf("%d shapes", got)
	}
	d.Subscribe("b/#", 0) // a shape in use
}

func TestFiltersCountAsGroups(t *testing.T) {
	c := start(t, 1, func(cfg *node.Config) { cfg.Limits.TenantGroups = 3 })
	d := c.device(t, 0, "greedy", "a", "b/+", "$share/g/c")
	if got := granted(t, d, 600, func(i int) string { return fmt.Sprint([]string{"", "+/", "$share/g/"}[i%3], i) }); got != 0 {
		t.Errorf("%d more are granted", got)
	}
	c.device(t, 0, "modest", "a", "b/+", "$share/g/c")
}

func TestLimitOfSubscriptions(t *testing.T) {
	tier.Long(t, "100,000 filters")
	c := start(t, 1, nil)
	d, count := c.device(t, 0, "greedy"), 0
	for part := range 22 {
		count += granted(t, d, 5000, func(i int) string { return fmt.Sprintf("%d/%d/+", part, i) })
	}
	if count != 100_000 {
		t.Errorf("%d subscriptions", count)
	}
	d.Publish("19/4999/a", "the last one", 0)
	d.Take("19/4999/a", "the last one")
	d.Drop()
	wait.Until(t, "the end of the session", func() bool { // a node that closes would wait only 5 s for it
		p, err := c.api.Presence(t.Context(), wire.ClientID{ID: "greedy"})
		check(t, err)
		return !p.Online
	})
}
