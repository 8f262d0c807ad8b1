package mqttstate_test

import (
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// rules is a Judge. It has the private groups, and the clients that may publish nothing.
type rules struct{ private, barred map[string]bool }

func (j rules) ForMembers(_, topic string) bool { return j.private[topic] }

func (j rules) MaySpeak(from wire.ClientID, _ string) *wire.Error {
	if j.barred[from.ID] {
		return wire.Errorf(wire.Forbidden, "barred")
	}
	return nil
}

// withTeam returns a rig in which "team" is private, with the members pub and ann.
func withTeam(t *testing.T) (*rig, rules) {
	r, j := newRig(t), rules{map[string]bool{"team": true}, map[string]bool{}}
	r.judge = j
	r.membership("pub", true)
	r.membership("ann", true)
	return r, j
}

func (r *rig) membership(user string, member bool) {
	r.rows.SetMember(Membership{Group: "team", User: user}, member)
}

func asWill(m mqttmsg.Message, delay uint32) *Will {
	return &Will{Message: m.Append(nil), Delay: delay}
}

func (r *rig) die(id string) { r.t.Helper(); r.do(id, Command{Close: &Close{Unseen: true}}) }

func TestOnlyMembersQueuesTakeAPrivateGroup(t *testing.T) {
	r, _ := withTeam(t)
	r.join("ann/phone", "#")
	r.join("eve", "#", "team")
	r.publish(text("team", "published"), text("park", "open"))
	r.batch(nil, Kept{At: 7, From: "backend", To: "team", ToGroup: true, Payload: []byte("stored")})
	r.open("pub", Open{Will: asWill(text("team", "will"), 0)})
	r.die("pub")
	r.want("the member", r.queue("ann/phone"), "published open stored will")
	r.want("the outsider", r.queue("eve"), "open")
}

func TestOutsidersCostNoSpace(t *testing.T) {
	r, _ := withTeam(t)
	r.join("eve", "#", "$share/w/team")
	before := r.rows.Usage("")
	r.quota = before.Bytes
	c := publishOf(text("team", "x"))
	c.Mixed = []string{filter.Row("", "$share/w/team").Name}
	a := r.do("pub", Command{Publish: c})
	r.want("somebody has it", a.Found, false)
	r.want("the shares that others must serve", a.Vacant, 1)
	r.want("usage", r.rows.Usage(""), before)
	served := must(r.l.HasMembers(&r.rows, []ShareQuestion{{Row: c.Mixed[0], Group: "team"}, {Row: c.Mixed[0]}}))
	r.want("the store serves the share for the private group, and for an open one", served, []bool{false, true})
}

func TestRetainedMessagesOfAPrivateGroupAreQueuedForMembers(t *testing.T) {
	r, _ := withTeam(t)
	r.publish(retain("team", "secret"), retain("park", "open"))
	for id, want := range map[string]string{"ann": "secret open", "eve": ""} {
		r.open(id, Open{Expiry: Never})
		a := r.do(id, Command{Subscribe: &Subscribe{Subscription: sub("#", 1), Retained: true}})
		r.want(id, r.queue(id), want)
		r.want("the node must read them for "+id, a.At != 0, want == "")
	}
}

func TestJobsOfAPrivateGroupMoveOnlyToMembers(t *testing.T) {
	for name, leave := range map[string]*Close{"absent": {Expiry: Never}, "ended": {}} {
		t.Run(name, func(t *testing.T) {
			r, _ := withTeam(t)
			r.join("eve", "$share/w/#")
			r.join("ann/1", "$share/w/#")
			r.publish(text("team", "1"), text("team", "2"), text("team", "3"))
			r.want("the first worker", r.queue("ann/1"), "1 2 3")
			r.join("ann/2", "$share/w/#")
			r.leave("ann/2")
			r.do("ann/1", Command{Close: leave})
			r.pass(time.Minute) // only the outsider is connected
			r.open("ann/2", Open{Expiry: Never})
			r.pass(time.Minute)
			r.want("the second worker", r.queue("ann/2"), "1 2 3")
			r.want("the outsider", r.queue("eve"), "")
		})
	}
}

func TestDeclinedJobsGoToAnotherMember(t *testing.T) {
	r, j := withTeam(t)
	j.private["team"] = false
	r.join("bob", "$share/w/team")
	r.publish(text("team", "1"), text("team", "2"))
	r.join("eve", "$share/w/team")
	r.join("ann", "$share/w/team")
	j.private["team"] = true
	for range 2 { // a node may repeat it
		r.do("bob", Command{Ack: &Ack{Declined: []Declined{{2, "team"}, {1, "team"}, {1, "team"}, {99, "team"}}}})
	}
	r.want("the member", r.queue("ann"), "1 2")
	r.want("the outsiders", r.queue("bob")+r.queue("eve"), "")
	r.discard("bob", "eve", "ann")
	r.wantEmpty()
}

func TestDeclinedJobLeavesItsQueue(t *testing.T) {
	for name, story := range map[string]struct{ withoutDecisions, persistentPeer bool }{
		"no other persistent member":  {},
		"without decisions":           {withoutDecisions: true, persistentPeer: true},
		"alone and without decisions": {withoutDecisions: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.old = story.withoutDecisions
			r.join("a", "$share/w/job")
			r.publish(text("job", "x"))
			if story.persistentPeer {
				r.join("b", "$share/w/job")
			}
			r.do("a", Command{Ack: &Ack{Declined: []Declined{{Place: 1}}}})
			r.want("the member that declined", r.queue("a"), "")
			if story.persistentPeer {
				r.want("the other member", r.queue("b"), "x")
			} else {
				r.want("messages", r.rows.Usage("").Messages, 0)
			}
		})
	}
}

func TestJobThatAllDeclineEnds(t *testing.T) {
	r := newRig(t)
	r.join("a", "$share/w/job")
	r.join("b", "$share/w/job")
	r.publish(text("job", "x"))
	for range 20 {
		for _, id := range []string{"a", "b"} {
			for _, p := range r.places(id) {
				r.do(id, Command{Ack: &Ack{Declined: []Declined{{Place: p.n}}}})
			}
		}
	}
	r.want("messages", r.rows.Usage("").Messages, 0)
}

func TestSendersAreCheckedWhenTheirMessagesAreStored(t *testing.T) {
	for name, exclude := range map[string]func(*rig, rules){
		"barred":  func(_ *rig, j rules) { j.barred["pub"] = true },
		"removed": func(r *rig, _ rules) { r.membership("pub", false) },
	} {
		for due, makeDue := range map[string]func(*rig){
			"delay":       func(r *rig) { r.pass(time.Minute) },
			"clean start": func(r *rig) { r.discard("pub") },
		} {
			t.Run(name+"/"+due, func(t *testing.T) {
				r, j := withTeam(t)
				r.join("ann", "team")
				r.open("pub", Open{Expiry: Never, Will: asWill(retain("team", "will"), 5)})
				exclude(r, j)
				r.want("a publish", r.publish(retain("team", "x"))[0].Code, wire.Forbidden)
				r.die("pub")
				makeDue(r)
				r.want("queued, retained or sent", r.queue("ann")+r.retained("#")+r.wills(), "")
			})
		}
	}
}

func TestWillsStayWithinTheQuota(t *testing.T) {
	for _, size := range []int{500, 6000} {
		r := newRig(t)
		r.quota = 10_000
		r.open("pub", Open{Expiry: Never})
		for i := range 40 {
			a := r.open("pub", Open{Expiry: Never, Will: asWill(retain(strings.Repeat("t", i+1), strings.Repeat("x", size)), 0)})
			r.want("a session that exists connects", a.Code, wire.OK)
			r.want("its will is left out", a.Dropped, size > 1024 && i > 0)
			r.die("pub")
		}
		if used := r.rows.Usage("").Bytes; used > r.quota || used < r.quota/2 {
			t.Errorf("wills of %d bytes take %d bytes of %d", size, used, r.quota)
		}
	}
}

func TestWillsInAFullStore(t *testing.T) {
	r := newRig(t)
	whileFull := func(op Op) { op.StoreFull = true; r.batch([]Op{op}) }
	reconnect := func(will mqttmsg.Message) { whileFull(r.openOp("pub", Open{Expiry: Never, Will: asWill(will, 0)})) }
	r.open("pub", Open{Expiry: Never, Will: asWill(retain("a", "paid"), 0)})
	reconnect(retain("b", "refused"))
	reconnect(text("c", "live"))
	reconnect(retain("d", "later"))
	r.die("pub")
	r.want("retained", r.retained("#"), "paid later")
	r.want("sent", r.wills(), "paid live later")
}

// A log from before the decisions must give the rows that it gave then.
func TestBatchesWithoutDecisionsKnowNoPolicy(t *testing.T) {
	r, j := withTeam(t)
	r.old, r.quota, j.barred["pub"] = true, 500, true
	r.join("eve", "#")
	r.open("pub", Open{Expiry: Never})
	r.open("pub", Open{Expiry: Never, Will: asWill(retain("team", strings.Repeat("x", 2000)), 0)})
	r.die("pub")
	r.want("bytes in the queue", len(r.queue("eve")), 2000)
}
