package mqttclienttest

import (
	"fmt"
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
)

func TestMembersThatLeave(t *testing.T) {
	c := start(t, 2, nil)
	t.Run("QoS 1", func(t *testing.T) { quitterLeavesJobs(t, c, 1, hello("worker1"), "0", "1", "2") })
	t.Run("QoS 2", func(t *testing.T) { quitterLeavesJobs(t, c, 2, hello("worker2"), "1", "2") })
	t.Run("to the store", func(t *testing.T) { quitterLeavesJobs(t, c, 1, persistent("absent"), "0", "1", "2") })
	t.Run("closed group", func(t *testing.T) {
		device := c.device(t, 1, hello("guest"))
		device.Subscribe("party", 0)
		must(c.admin.CloseGroup(patient(t), "", "party", "late"))(t)
		device.ExpectClose(packet.AdministrativeAction)
	})
	t.Run("group that becomes private", func(t *testing.T) {
		device := c.device(t, 1, hello("guest"))
		device.Subscribe("club", 0)
		must(c.admin.SetGroup(patient(t), "club", admin.GroupChange{Access: "members"}))(t)
		device.ExpectClose(packet.NotAuthorized)
		expect(t, "subscribing again", subscribeReason(c.device(t, 1, hello("guest")), "club"), packet.NotAuthorized)
	})
}

// quitterLeavesJobs lets a member of a share take three jobs, and leave in the middle of the first. A
// persistent successor is away at that moment.
func quitterLeavesJobs(t *testing.T, c *cluster, qos byte, successor packet.Connect, want ...string) {
	topic := "jobs/" + successor.ClientID
	h := hello("quitter")
	h.ReceiveMaximum = 1
	quitter, boss := c.device(t, 0, h), c.device(t, 1, hello("boss"))
	quitter.Subscribe("$share/g/"+topic, qos)
	boss.Subscribe(topic, 0)
	for i := range 3 {
		boss.Publish(topic, fmt.Sprint(i), qos)
		boss.Take(topic, fmt.Sprint(i))
	}
	quitter.Receive()
	worker := c.device(t, 1, successor)
	worker.Subscribe("$share/g/"+topic, qos)
	if !successor.CleanStart {
		worker.Disconnect()
	}
	quitter.Disconnect()
	if !successor.CleanStart {
		worker = c.device(t, 1, successor)
	}
	got := map[string]bool{}
	for range want {
		p := worker.Receive()
		worker.Acknowledge(p)
		got[string(p.Payload)] = true
	}
	for _, job := range want {
		expect(t, "job "+job, got[job], true)
	}
	boss.Publish(topic, "next", qos)
	boss.Take(topic, "next") // and no job a second time
	worker.Take(topic, "next")
}
