package accesstest

import (
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/issuertest"
	"imroute/node/internal/test/kit/testcluster"
)

// TestRecallsAfterRenewal: a device has texts of a present and of a former group. Its token lets it
// read these groups only after a renewal. From then on it learns of their recalls.
func TestRecallsAfterRenewal(t *testing.T) {
	c := testcluster.Parallel(t)
	n, token := issuing(c)
	c.Must(c.API(n).SetGroupDefault(c.Ctx, admin.EveryTenant, admin.AccessOpen))
	ivo := mustDialWith(c, n, "ivo", token("ivo", time.Hour, nil))
	laptop := mustDialWith(c, n, "mara/laptop", token("mara", time.Hour, nil))
	groups, said := []string{"present", "former"}, map[string]client.Result{}
	for _, group := range groups {
		c.Must(laptop.JoinForGood(c.Ctx, group))
		said[group] = ivo.Stores(client.ToGroup(group), "secret")
	}
	c.Must(laptop.LeaveForGood(c.Ctx, "former"))

	cfg, phone := testcluster.DialConfig("mara/phone", n)
	recalls := make(chan string, 16)
	cfg.Token = token("mara", time.Hour, issuertest.Object{"join": []string{}})
	cfg.Sync = &client.Sync{Since: said["former"].At, OnChange: func(change client.Change) {
		if change.Recalled != nil {
			recalls <- change.Recalled.With.Name()
		}
	}}
	c.Must(c.TryDial(cfg, phone))
	ivo.Stores(client.ToClient("mara"), "hello")
	phone.Hears("hello") // so its sync is over

	c.Must(phone.Renew(c.Ctx, token("mara", time.Hour, nil)))
	for _, group := range groups {
		c.Must(ivo.Recall(c.Ctx, client.ToGroup(group), said[group].Seq))
		if got := nextOf(t, "the recall in "+group, recalls); got != group {
			t.Errorf("a recall in %s, want one in %s", got, group)
		}
	}
}
