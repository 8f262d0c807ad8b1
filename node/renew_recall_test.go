package node

import (
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/internal/testkit/issuertest"
)

// TestRecallsAfterRenewal: a device has texts of a present and of a former group. Its token lets it
// read these groups only after a renewal. From then on it learns of their recalls.
func TestRecallsAfterRenewal(t *testing.T) {
	c := newCluster(t)
	n, token := c.issuing()
	ivo := c.mustDialWith(n, "ivo", token("ivo", time.Hour, nil))
	laptop := c.mustDialWith(n, "mara/laptop", token("mara", time.Hour, nil))
	groups, said := []string{"present", "former"}, map[string]client.Result{}
	for _, group := range groups {
		c.must(laptop.JoinForGood(c.ctx, group))
		said[group] = ivo.kept(client.ToGroup(group), "secret")
	}
	c.must(laptop.LeaveForGood(c.ctx, "former"))

	cfg, phone := dialConfig("mara/phone", n)
	recalls := make(chan string, 16)
	cfg.Token = token("mara", time.Hour, issuertest.Object{"join": []string{}})
	cfg.Sync = &client.Sync{Since: said["former"].At, OnChange: func(change client.Change) {
		if change.Recalled != nil {
			recalls <- change.Recalled.With.Name()
		}
	}}
	c.must(c.dialErr(cfg, phone))
	ivo.kept(client.ToClient("mara"), "hello")
	phone.hears("hello") // so its sync is over

	c.must(phone.Renew(c.ctx, token("mara", time.Hour, nil)))
	for _, group := range groups {
		c.must(ivo.Recall(c.ctx, client.ToGroup(group), said[group].Seq))
		if got := nextOf(t, "the recall in "+group, recalls); got != group {
			t.Errorf("a recall in %s, want one in %s", got, group)
		}
	}
}
