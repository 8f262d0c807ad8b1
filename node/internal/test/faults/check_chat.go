package faults

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"imroute/node/client"
)

// chatEvidence is what checkChat compares.
type chatEvidence struct {
	Posts       []*post
	Marks       map[seat]uint64           // the highest acknowledged read marks
	Store       map[seat]shown            // by History and Conversations
	Devices     map[string]map[seat]shown // by client id
	SilenceOver bool                      // the store has had the time to end all streams
}

// seat is a conversation as one user sees it. With is the other user, or chatGroup.
type seat struct{ User, With string }

// post is a message of the chat, as the acknowledged changes have left it.
type post struct {
	Author, To string
	Seq        uint64

	Text       string
	Edited     bool
	Recalled   bool
	Unfinished bool // a stream whose end was not acknowledged: the store may have any beginning of Text
	Reactions  map[reaction]bool
}

type reaction struct{ User, Key string }

// seatOf returns where a user reads the post. With is empty if the user cannot.
func (p *post) seatOf(user string) seat {
	switch {
	case p.To == chatGroup, user == p.Author:
		return seat{user, p.To}
	case user == p.To:
		return seat{user, p.Author}
	}
	return seat{User: user}
}

// shown is what a user sees of a conversation.
type shown struct {
	Messages map[uint64]shownText
	Read     uint64
	Unread   int
}

// shownText is what a user sees of a message.
type shownText struct {
	Text, Reactions                    string
	Edited, Recalled, Open, Incomplete bool
}

func (t shownText) String() string {
	return fmt.Sprintf("%.24q (%d bytes, reactions %q, edited %v, recalled %v, open %v, incomplete %v)",
		t.Text, len(t.Text), t.Reactions, t.Edited, t.Recalled, t.Open, t.Incomplete)
}

func textOf(m *client.Message) shownText {
	return shownText{string(m.Payload), listReactions(m.Reactions), !m.Edited.IsZero(), m.Recalled, m.Open, m.Incomplete}
}

func listReactions(all []client.Reaction) string {
	var list strings.Builder
	for _, r := range all {
		fmt.Fprintf(&list, "%s:%d:%v ", r.Key, r.Count, r.Own)
	}
	return list.String()
}

// checkChat: the store has every acknowledged change and nothing else, and every device shows the store's
// texts, reactions and unread counts.
func checkChat(e *chatEvidence) (out []string) {
	out = checkAuthors(e.Posts)
	for _, user := range chatters {
		for _, with := range partners(user) {
			in := seat{user, with}
			out = append(out, e.checkStore(in)...)
			for _, id := range slices.Sorted(maps.Keys(e.Devices)) {
				if userOf(id) == user {
					out = append(out, differences(id+" with "+with, e.Devices[id][in], "the store has", e.Store[in])...)
				}
			}
		}
	}
	return out
}

// checkStore compares a conversation in the store with what was acknowledged.
func (e *chatEvidence) checkStore(in seat) []string {
	stored := e.Store[in]
	want := shown{Messages: map[uint64]shownText{}, Read: e.Marks[in]}
	for _, p := range e.Posts {
		if p.seatOf(in.User) != in {
			continue
		}
		want.Messages[p.Seq] = e.expected(p, in.User, stored.Messages[p.Seq])
		if p.Author != in.User && !p.Recalled && p.Seq > want.Read {
			want.Unread++
		}
	}
	return differences(fmt.Sprintf("the store for %s with %s", in.User, in.With), stored, "acknowledged is", want)
}

// expected returns what a user must see of a post. Where several outcomes are right, it takes the stored one.
func (e *chatEvidence) expected(p *post, user string, stored shownText) shownText {
	if p.Recalled {
		return shownText{Recalled: true}
	}
	want := shownText{Text: p.Text, Reactions: listReactions(p.reactionsFor(user)), Edited: p.Edited}
	endWasStored := stored.Text == p.Text && !stored.Open && !stored.Incomplete
	if p.Unfinished && !endWasStored {
		want.Open = stored.Open && !e.SilenceOver
		want.Incomplete = !want.Open
		if strings.HasPrefix(p.Text, stored.Text) {
			want.Text = stored.Text
		}
	}
	return want
}

func (p *post) reactionsFor(user string) (all []client.Reaction) {
	counts := map[string]uint32{}
	for r, set := range p.Reactions {
		if set {
			counts[r.Key]++
		}
	}
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, client.Reaction{Key: key, Count: counts[key], Own: p.Reactions[reaction{user, key}]})
	}
	return all
}

// differences describes where got is not want.
func differences(who string, got shown, but string, want shown) (out []string) {
	for _, seq := range slices.Sorted(maps.Keys(want.Messages)) {
		switch m, has := got.Messages[seq]; {
		case !has:
			out = append(out, fmt.Sprintf("%s lacks message %d", who, seq))
		case m != want.Messages[seq]:
			out = append(out, fmt.Sprintf("%s shows message %d as %v; %s %v", who, seq, m, but, want.Messages[seq]))
		}
	}
	for _, seq := range slices.Sorted(maps.Keys(got.Messages)) {
		if _, known := want.Messages[seq]; !known {
			out = append(out, fmt.Sprintf("%s shows message %d as %v; %s no such message", who, seq, got.Messages[seq], but))
		}
	}
	if got.Read != want.Read || got.Unread != want.Unread {
		out = append(out, fmt.Sprintf("%s shows %d unread after %d; %s %d after %d", who, got.Unread, got.Read, but, want.Unread, want.Read))
	}
	return out
}
