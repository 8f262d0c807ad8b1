package mqttstate_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

func by(from string, m mqttmsg.Message) mqttmsg.Message {
	m.From = from
	return m
}

// purge deletes the messages of a user as a node does. between follows each page, and may be nil.
func (r *rig) purge(user string, between func(next *Search)) (pages int) {
	r.t.Helper()
	for q := (&Search{User: user}); q != nil; pages++ {
		found := must(r.l.Search(&r.rows, *q))
		r.do(user, Command{Purge: &found.Purge})
		if q = found.Next; between != nil {
			between(q)
		}
	}
	return pages
}

func (r *rig) rowsWith(text string) (n int) {
	for _, value := range r.rows.All() {
		n += strings.Count(string(value), text)
	}
	return n
}

func TestPurge(t *testing.T) {
	r := newRig(t)
	r.join("a", "#")
	r.join("b", "t", "$share/g/t")
	r.join("ended", "only/ended")
	r.publish(by("eve/phone", text("t", "secret1")), by("evelyn", text("t", "stays")), by("eve", retain("r/1", "secret2")),
		by("eve", retain("r/2", "secret3")), by("ann", retain("r/2", "newer")))
	r.do("a", Command{Unsubscribe: new(sub("#", 0))})
	r.publish(by("eve", text("only/ended", "secret4")))
	r.discard("ended") // its queue waits for a sweep

	r.purge("eve", nil)
	r.want("rows with a text of eve", r.rowsWith("secret"), 0)
	r.want("a", r.queue("a"), "(gone) stays (gone) (gone) newer")
	r.want("b", r.queue("b"), "(gone) (gone) stays stays")
	r.want("retained", r.retained("#"), "newer")

	r.publish(retain("r/2", ""))
	r.discard("a", "b")
	r.wantEmpty()
}

func TestPurgeSparesOtherTenantsAndNewerValues(t *testing.T) {
	r := newRig(t)
	inOther := func(id string, c Command) Op {
		return Op{Client: wire.ClientID{Tenant: "other", ID: id}, Command: c.Encode()}
	}
	r.batch([]Op{
		inOther("a", Command{Epoch: 1, Open: &Open{Owner: node1, Expiry: Never, QueueBytes: 1 << 20}}),
		inOther("a", Command{Epoch: 1, Subscribe: &Subscribe{Subscription: sub("t", 1)}}),
		inOther("eve", Command{Publish: publishOf(by("eve", retain("t", "namesake")))}),
	})
	r.publish(by("eve", retain("t", "secret")))
	late := must(r.l.Search(&r.rows, Search{User: "eve"}))
	r.publish(retain("t", "newer"))
	r.do("eve", Command{Purge: &late.Purge})
	r.purge("eve", nil)
	r.want("retained", r.retained("t"), "newer")
	r.want("rows of the other tenant's eve", r.rowsWith("namesake"), 1)
}

// TestPurgeFollowsAHandOver moves a message from a queue that the search has not reached into one that
// it has passed.
func TestPurgeFollowsAHandOver(t *testing.T) {
	r := newRig(t)
	r.once = true
	r.join("first")
	r.join("busy", "filler")
	r.join("last", "$share/g/t")
	r.leave("last")
	r.publish(by("eve", text("t", "secret")))
	for range 80 {
		var many []mqttmsg.Message
		for i := range 64 {
			many = append(many, text("filler", fmt.Sprint(i)))
		}
		r.publish(many...)
	}
	moved := false
	r.purge("eve", func(next *Search) {
		if !moved && next != nil && next.After != nil {
			r.do("first", Command{Subscribe: &Subscribe{Subscription: sub("$share/g/t", 1)}})
			r.pass(time.Minute)
			r.want("before", r.queue("first"), "secret")
			moved = true
		}
	})
	r.want("after", r.queue("first"), "(gone)")
}
