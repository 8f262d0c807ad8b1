package chattest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
)

func TestEdit(t *testing.T) {
	inEachStore(t, 2, nil, stories{
		"reaches every device": editReachesEveryDevice,
		"former text is gone":  formerTextIsGone,
		"during a move":        editDuringAMove,
		"refusals":             editRefusals,
		"only for its readers": editIsForItsReaders,
	})
}

func (d *device) edit(with string, seq uint64, text string) error {
	return d.Edit(d.w.ctx(), address(with), seq, []byte(text))
}

func editReachesEveryDevice(w *world) {
	ann, tablet, bob, away := w.device("ann/phone"), w.device("ann/tablet"), w.device("bob/phone"), w.device("bob/laptop")
	old := (&device{w: w, name: "bob/old", old: true}).connect()
	seq := ann.say("bob", "helo")
	away.shows("helo")
	away.leave()
	w.check(ann.edit("bob", seq, "hallo"))
	w.check(w.Admin.Edit(w.ctx(), w.ref("ann", "bob"), seq, []byte("hello")))
	w.check(ann.edit("bob", seq, "hello")) // a repeat
	for _, d := range []*device{tablet, bob, away.connect(), w.device("bob/new")} {
		d.shows("hello(edited)")
	}
	ann.say("bob", "bye")
	old.shows("helo | bye")
	w.same("the history of an older client", old.history("ann"), "hello(edited) | bye")
	w.same("revisions for the device that was away", away.heard(), "1")
	list, err := bob.Conversations(w.ctx(), client.ListPage{})
	w.check(err)
	w.same("unread", list.Conversations[0].Unread, "2")
}

// A client that moves sends its sync while the former session still delivers. So it may get a message
// twice, and keeps the first copy.
func editDuringAMove(w *world) {
	ann, bob := w.device("ann"), w.device("bob")
	ann.say("bob", "hi")
	seq := ann.say("bob", "helo")
	bob.shows("hi | helo")
	bob.leave()
	w.check(ann.edit("bob", seq, "hello"))

	moved := (&device{w: w, name: "bob", at: bob.messages[seq-1].At}).connect()
	ann.say("bob", "bye")
	moved.shows("hello(edited) | bye")
	moved.leave()
	for _, r := range moved.revisions {
		bob.revised(r)
	}
	w.same("the first copy", string(bob.messages[seq].Payload), "hello")
}

func formerTextIsGone(w *world) {
	ann := w.device("ann")
	seq := ann.say("bob", "first secret")
	w.check(ann.edit("bob", seq, "second secret"))
	w.check(ann.edit("bob", seq, "public"))
	w.same("the feed", w.feed(), "message:public edit:public")
	w.same("usage", w.usage(), "106")
	if m := w.stored("bob", "ann")[0]; *m.Payload != "public" || m.Edited.Before(m.Time) {
		w.t.Errorf("the HTTP API has %+v", m)
	}
	w.check(ann.Recall(w.ctx(), address("bob"), seq))
	w.same("the feed after a recall", w.feed(), "message recall")
	w.same("the history", ann.history("bob"), "(recalled)")
	w.same("usage", w.usage(), "100")
}

func editRefusals(w *world) {
	ann, bob := w.device("ann"), w.device("bob")
	seq, recalled := ann.say("bob", "hello"), ann.say("bob", "oops")
	w.check(ann.Recall(w.ctx(), address("bob"), recalled))
	w.refused("another user's message", bob.edit("ann", seq, "x"), wire.Forbidden)
	w.refused("a recalled message", ann.edit("bob", recalled, "x"), wire.Gone)
	w.refused("no message", ann.edit("bob", 1<<63+5, "x"), wire.Gone)
	w.refused("too large", ann.edit("bob", seq, string(make([]byte, wire.MaxPayload+1))), wire.TooLarge)
	w.same("over HTTP", statusOf(w.Admin.Edit(w.ctx(), w.ref("bob", "ann"), seq, nil)), "forbidden")

	w.check(w.Admin.SetStoreQuota(w.ctx(), w.tenant, 210))
	w.refused("over the quota", ann.edit("bob", seq, "a much longer text"), wire.Full)
	w.check(w.Admin.RemoveStoreQuota(w.ctx(), w.tenant))

	w.check(w.Admin.Block(w.ctx(), w.id("bob"), "ann"))
	w.refused("while blocked", ann.edit("bob", seq, "x"), wire.Forbidden)
	w.check(ann.edit("bob", ann.say("bob", "withheld"), "still withheld"))
	w.same("the blocker's history", bob.history("ann"), "hello | (recalled)")
	w.same("revisions for the blocker", bob.heard(), "0")
}

// editIsForItsReaders: an edit has a text, which neither later nor former members may read.
func editIsForItsReaders(w *world) {
	w.addMembers("room", "ann", "former")
	ann, former, late, lateAway := w.device("ann"), w.device("former"), w.device("late/on"), w.device("late/off")
	early := ann.say("#room", "early")
	former.shows("early")
	lateAway.leave()
	w.check(w.Admin.RemoveMember(w.ctx(), "room", w.id("former")))
	w.addMembers("room", "late")
	w.check(ann.edit("#room", early, "secret"))
	seq := ann.say("#room", "later")
	late.shows("later")
	w.check(ann.edit("#room", seq, "latest"))
	late.shows("latest(edited)")
	lateAway.connect().shows("latest(edited)")
	former.leave()
	former.connect().shows("early")
	for _, d := range []*device{former, late, lateAway} {
		d.mu.Lock()
		for _, r := range d.revisions {
			if r.Seq == early {
				w.t.Errorf("%s has got %+v", d.name, r)
			}
		}
		d.mu.Unlock()
	}
}
