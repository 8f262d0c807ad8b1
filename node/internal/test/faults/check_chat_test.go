package faults

import (
	"strings"
	"testing"
)

// soundChat has an edited message with a reaction, and a stream whose author fell silent.
func soundChat() *chatEvidence {
	view := func(own string, unread int) shown {
		return shown{Unread: unread, Messages: map[uint64]shownText{
			1: {Text: "new", Edited: true, Reactions: "ok:1:" + own + " "},
			2: {Text: "the be", Open: true},
		}}
	}
	return &chatEvidence{
		Posts: []*post{
			{Author: "ann", To: "ben", Seq: 1, Text: "new", Edited: true, Reactions: map[reaction]bool{{"ben", "ok"}: true, {"ann", "ok"}: false}},
			{Author: "ann", To: "ben", Seq: 2, Text: "the beginning", Unfinished: true},
		},
		Marks:   map[seat]uint64{},
		Store:   map[seat]shown{{"ann", "ben"}: view("false", 0), {"ben", "ann"}: view("true", 2)},
		Devices: map[string]map[seat]shown{"ben/phone": {{"ben", "ann"}: view("true", 2)}},
	}
}

func TestCheckChat(t *testing.T) {
	if wrong := checkChat(soundChat()); len(wrong) > 0 {
		t.Fatalf("a sound chat: %q", wrong)
	}
	in := seat{"ben", "ann"}
	phone := func(e *chatEvidence) map[uint64]shownText { return e.Devices["ben/phone"][in].Messages }
	for name, c := range map[string]struct {
		spoil   func(*chatEvidence)
		culprit string
	}{
		"an edit is lost":           {func(e *chatEvidence) { e.Posts[0].Text = "newer" }, "the store"},
		"a reaction is lost":        {func(e *chatEvidence) { e.Posts[0].Reactions[reaction{"ann", "ok"}] = true }, "the store"},
		"a recall is lost":          {func(e *chatEvidence) { e.Posts[0].Recalled = true }, "the store"},
		"a mark is lost":            {func(e *chatEvidence) { e.Marks[in] = 1 }, "the store"},
		"an end is lost":            {func(e *chatEvidence) { e.Posts[1].Unfinished = false }, "the store"},
		"a stream has another text": {func(e *chatEvidence) { e.Posts[1].Text = "the end" }, "the store"},
		"silence ends nothing":      {func(e *chatEvidence) { e.SilenceOver = true }, "the store"},
		"nobody sent a message":     {func(e *chatEvidence) { e.Posts = e.Posts[:1] }, "the store"},
		"a device lacks a message":  {func(e *chatEvidence) { delete(phone(e), 1) }, "ben/phone"},
		"a device lacks a piece":    {func(e *chatEvidence) { phone(e)[2] = shownText{Text: "the", Open: true} }, "ben/phone"},
		"a device lacks a reaction": {func(e *chatEvidence) { phone(e)[1] = shownText{Text: "new", Edited: true} }, "ben/phone"},
		"a device miscounts":        {func(e *chatEvidence) { e.Devices["ben/phone"][in] = shown{Messages: phone(e), Unread: 3} }, "ben/phone"},
	} {
		e := soundChat()
		c.spoil(e)
		if wrong := checkChat(e); len(wrong) == 0 || !strings.HasPrefix(wrong[0], c.culprit) {
			t.Errorf("%s: got %q, want a violation by %s", name, wrong, c.culprit)
		}
	}
}
