package chattest

import (
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

var longAgo = time.Date(2020, 5, 1, 12, 0, 0, 0, time.UTC)

func imported(key, from, to, text string) admin.ImportedMessage {
	m := admin.ImportedMessage{Key: key, From: from, Kind: wire.ToUser, To: address(to).Name(), Time: longAgo, Payload: &text}
	if address(to).IsGroup() {
		m.Kind = wire.ToGroup
	}
	return m
}

func (w *world) imports(messages ...admin.ImportedMessage) string {
	w.t.Helper()
	r, err := w.Admin.Import(w.ctx(), admin.ImportRequest{Tenant: w.tenant, Messages: messages})
	w.check(err)
	return fmt.Sprint(r.Messages)
}

func (w *world) importStatus(messages ...admin.ImportedMessage) admin.Status {
	_, err := w.Admin.Import(w.ctx(), admin.ImportRequest{Tenant: w.tenant, Messages: messages})
	return statusOf(err)
}

func importKeepsTimes(w *world) {
	w.addMembers("room", "bob")
	ann, bob := w.device("ann"), w.device("bob")
	ann.say("bob", "new")
	old := []admin.ImportedMessage{imported("1", "ann", "bob", "a"), imported("1", "bob", "ann", "b")}
	w.same("numbers", w.imports(old...), "[{2} {3}]")
	w.same("those of a repeat", w.imports(old...), "[{2} {3}]")
	bob.shows("new | a | b")
	w.imports(imported("2", "ann", "#room", "c"))
	w.check(ann.edit("bob", 2, "A"))
	w.same("unread", fmt.Sprint(w.unread("ann"), w.unread("bob")), "0 1")
	w.same("the room", bob.history("#room"), "c")

	page, err := bob.History(w.ctx(), address("ann"), client.Page{})
	w.check(err)
	w.same("the history", show(page), "new | A(edited) | b")
	for i, m := range w.stored("bob", "ann") {
		if is := i > 0; m.Imported != is || m.Time.Equal(longAgo) != is || page[i].Imported != is || !page[i].Time.Equal(m.Time) {
			w.t.Errorf("HTTP has %+v, and the SDK %+v", m, page[i])
		}
	}

	w.check(ann.Recall(w.ctx(), address("bob"), 2))
	w.imports(old...)
	w.same("a repeat after a recall", bob.history("ann"), "new | (recalled) | b")
	w.check(w.Admin.Block(w.ctx(), w.id("bob"), "ann"))
	w.imports(imported("3", "ann", "bob", "withheld"))
	w.same("the blocker's history", bob.history("ann"), "new | (recalled) | b")
}

func importRefusals(w *world) {
	good := imported("1", "ann", "bob", "a")
	with := func(change func(*admin.ImportedMessage)) admin.ImportedMessage {
		m := good
		change(&m)
		return m
	}
	for what, m := range map[string]admin.ImportedMessage{
		"no key":     with(func(m *admin.ImportedMessage) { m.Key = "" }),
		"no author":  with(func(m *admin.ImportedMessage) { m.From = "" }),
		"no time":    with(func(m *admin.ImportedMessage) { m.Time = time.Time{} }),
		"the future": with(func(m *admin.ImportedMessage) { m.Time = time.Now().AddDate(1, 0, 0) }),
		"a device":   with(func(m *admin.ImportedMessage) { m.To = "bob/phone" }),
		"no payload": with(func(m *admin.ImportedMessage) { m.Payload = nil }),
	} {
		w.same(what, w.importStatus(good, m), string(admin.StatusBadRequest))
	}
	w.same("stored meanwhile", len(w.stored("bob", "ann")), "0")

	w.imports(good)
	for what, m := range map[string]admin.ImportedMessage{
		"a later time":         with(func(m *admin.ImportedMessage) { m.Time = longAgo.Add(time.Hour) }),
		"an earlier time":      with(func(m *admin.ImportedMessage) { m.Time = longAgo.Add(-time.Hour) }),
		"another conversation": with(func(m *admin.ImportedMessage) { m.To = "eve" }),
	} {
		w.same("the same key with "+what, w.importStatus(m), "conflict")
	}
}
