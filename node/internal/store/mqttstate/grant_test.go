package mqttstate_test

import (
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/node/internal/base/mqttmsg"
)

// withRoom returns a rig in which "team" has no setting, and the members pub and ann.
func withRoom(t *testing.T) *rig {
	r, j := withTeam(t)
	j.private["team"] = false
	r.openGroups = map[string]bool{"park": true}
	return r
}

func (r *rig) joinWith(grant mqttmsg.Grant, id, filter string) {
	r.t.Helper()
	r.open(id, Open{Expiry: Never, Grant: grant})
	r.do(id, Command{Subscribe: &Subscribe{Subscription: sub(filter, 1)}})
}

func TestQueuesOfAGroupWithoutASetting(t *testing.T) {
	r := withRoom(t)
	r.joinWith(mqttmsg.GrantNone, "ann/phone", "#")
	r.joinWith(mqttmsg.GrantNone, "eve", "#")
	r.joinWith(mqttmsg.GrantOfDevices, "lamp", "#")
	r.joinWith(mqttmsg.GrantAll, "archive", "#")
	r.joinWith(mqttmsg.GrantNone, "eve/worker", "$share/w/team")
	r.joinWith(mqttmsg.GrantNone, "ann/worker", "$share/w/team")
	chat := text("team", "chat")
	chat.Restricted = true
	r.publish(chat, text("team", "sensor"), text("park", "open"))
	r.batch(nil, Kept{At: 7, From: "backend", To: "team", ToGroup: true, Payload: []byte("stored")})
	r.membership("eve", true)
	r.publish(text("team", "added"))
	r.want("the member", r.queue("ann/phone"), "chat sensor open stored added")
	r.want("the client with a grant", r.queue("archive"), "chat sensor open stored added")
	r.want("the device", r.queue("lamp"), "sensor open added")
	r.want("the outsider", r.queue("eve"), "open added")
	r.want("the member's worker", r.queue("ann/worker"), "chat sensor stored")

	r.openGroups[""] = true
	r.publish(text("other", "default"))
	r.want("the outsider where groups are open", r.queue("eve"), "open added default")
}

func TestWillOfARemovedMember(t *testing.T) {
	r := withRoom(t)
	r.join("archive", "#")
	leave := func(id, topic string, ofMember bool) {
		will := asWill(text(topic, id), 0)
		will.OfMember = ofMember
		r.open(id, Open{Will: will})
		r.die(id)
	}
	leave("ann/member", "team", true)
	leave("eve/removed", "team", true)
	leave("eve/granted", "team", false)
	leave("eve/open", "park", true)
	r.want("the wills", r.queue("archive"), "ann/member eve/granted eve/open")
	if refused := r.l.TakeRefusedWills(); len(refused) != 1 || refused[0].Limit != 0 {
		t.Errorf("the refused wills are %+v, want one that the policy forbids", refused)
	}
}
