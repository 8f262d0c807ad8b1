package main

import (
	"encoding/json"
	"fmt"
	"imroute/testdata/kit/driver"
	"net/http"
)

// callHTTP carries out a driver's command through the HTTP API.
func (u *actor) callHTTP(verb string, c fields) (driver.Fields, error) {
	conversations := "users/" + u.id + "/conversations"
	to, _ := c["to"].(string)
	switch verb {
	case "history":
		return u.readPage(fmt.Sprintf("%s/user/%s?limit=%d", conversations, to, c["limit"]), "messages")
	case "list":
		return u.readPage(conversations, "conversations")
	case "members":
		return u.readPage("groups/"+to+"/members?lasting=true&limit=1000", "members")
	case "changes":
		return u.readPage(fmt.Sprint("changes?limit=1000&since=", c["since"]), "changes")
	}
	times, _ := c["times"].(int)
	return nil, inParallel(times, callsAtOnce, func(i int) error {
		message := fmt.Sprintf("%s/user/%s/%d", conversations, numbered(to, i), c["seq"])
		switch verb {
		case "send":
			return u.at.call(http.MethodPost, "messages", storedMessage(u.id, to))
		case "markRead":
			return u.at.call(http.MethodPut, message+"/read", nil)
		case "react":
			return u.at.call(http.MethodPut, fmt.Sprint(message, "/reactions/", c["key"]), nil)
		}
		return fmt.Errorf("no command %q", verb)
	})
}

// readPage answers with the length of a list in one page.
func (u *actor) readPage(path, list string) (driver.Fields, error) {
	text, err := u.at.fetch(http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	var page fields
	err = json.Unmarshal(text, &page)
	entries, _ := page[list].([]any)
	return driver.Fields{list: len(entries)}, err
}

func backEndFeatures() []feature {
	return []feature{
		{name: "members of a room", item: "member", needs: offersBackEnd, small: 10, prepare: func(t *trial, size int) func() {
			ann, room := t.user(0).connect(nil), fresh()
			addMembers(t, size, room, freshSeries())
			return func() { ann.read("members", fields{"to": room}, "members", size) }
		}},
		{name: "the feed", item: "change", needs: offersBackEnd, small: 5, prepare: func(t *trial, size int) func() {
			ann, since := t.user(0).connect(nil), endOfFeed(t)
			t.store(size, freshSeries(), ann.id)
			return func() { ann.read("changes", fields{"since": since}, "changes", size) }
		}},
		{name: "one message to many", item: "recipient", needs: offersHTTP, small: 2, prepare: func(t *trial, size int) func() {
			var ids []string
			for range size {
				ids = append(ids, fresh())
				t.check(func() error {
					c, err := loginChat(t.stage.nodes[2], ids[len(ids)-1], false)
					t.atStop(c.close)
					return err
				})
			}
			return request(t, http.MethodPost, "messages/many", fields{"to": ids, "payload": usualText})
		}},
		{name: "an import", item: "message", needs: offersHTTP, small: 10, prepare: func(t *trial, size int) func() {
			return request(t, http.MethodPost, "import", oldMessages(fresh(), size))
		}},
		{name: "an export", item: "conversation", needs: offersHTTP, small: 3, prepare: func(t *trial, size int) func() {
			ann := fresh()
			t.store(size, ann, freshSeries())
			return request(t, http.MethodGet, "users/"+ann+"/export", nil)
		}},
		{name: "deleting a user", item: "room", needs: offersHTTP, small: 2, prepare: func(t *trial, size int) func() {
			ann := fresh()
			addMembers(t, size, freshSeries(), ann)
			return request(t, http.MethodDelete, "users/"+ann+"/history", nil)
		}},
	}
}

// request returns a step that is one call.
func request(t *trial, method, path string, body fields) func() {
	return func() { t.check(func() error { return t.at[1].call(method, path, body) }) }
}

// addMembers makes so many memberships. Either name may be a series.
func addMembers(t *trial, memberships int, room, member string) {
	t.api(memberships, func(i int) (string, string, fields) {
		return http.MethodPut, "groups/" + numbered(room, i) + "/members/" + numbered(member, i), nil
	})
}

func endOfFeed(t *trial) string {
	var page struct{ Next string }
	t.check(func() error {
		text, err := t.stage.nodes[0].fetch(http.MethodGet, "changes?since=now", nil)
		if err != nil {
			return err
		}
		return json.Unmarshal(text, &page)
	})
	return page.Next
}
