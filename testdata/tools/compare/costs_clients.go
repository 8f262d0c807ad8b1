package main

import "strings"

// The features of this file are commands of testdata/scenarios/README.md, so each runs through every
// driver. A client with "every" reports one event after that many.

// fewCalls is the number of calls in features whose size is something else.
const fewCalls = 10

func always(items int) func(int) int { return func(int) int { return items } }

func liveFeatures() []feature {
	return []feature{
		{name: "live messages", item: "message", needs: offersClients, small: 10, prepare: func(t *trial, size int) func() {
			return exchange(t, fields{}, fields{"text": usualText}, size)
		}},
		{
			name: "long texts", item: "KiB", needs: offersClients, small: 2, items: func(size int) int { return size * fewCalls },
			prepare: func(t *trial, size int) func() {
				return exchange(t, fields{}, fields{"text": strings.Repeat(usualText, size<<10/len(usualText))}, fewCalls)
			},
		},
		{name: "requests", item: "request", needs: offersClients, small: 5, prepare: func(t *trial, size int) func() {
			ann, bob := t.user(0).connect(nil), t.user(1).connect(fields{"every": size})
			bob.do("serve", fields{"to": bob.id, "every": size})
			return func() { ann.do("request", fields{"to": bob.id, "kind": "service", "text": usualText, "times": size}) }
		}},
		{name: "joining groups", item: "group", needs: offersClients, small: 5, prepare: func(t *trial, size int) func() {
			ann := t.user(0).connect(nil)
			return func() { ann.do("join", fields{"to": freshSeries(), "times": size}) }
		}},
		{name: "watching ids", item: "id", needs: offersClients, small: 5, prepare: func(t *trial, size int) func() {
			ann := t.user(0).connect(fields{"every": size})
			return func() {
				ann.do("watch", fields{"to": freshSeries(), "times": size, "every": size})
				ann.await("presence", nil)
			}
		}},
		{name: "logins", item: "login", needs: offersCrowds, small: 1, prepare: func(t *trial, size int) func() {
			for i := range size {
				t.user(i)
			}
			return func() {
				t.check(func() error { return inParallel(size, size, func(i int) error { return t.users[i].login(nil) }) })
			}
		}},
		{name: "holding ids", item: "id", needs: offersHolders, small: 10, prepare: func(t *trial, size int) func() {
			holder := t.user(0).connect(fields{"holder": true})
			return func() { holder.do("hold", fields{"as": freshSeries(), "times": size}) }
		}},
		{name: "messages to held ids", item: "message", needs: offersHolders, small: 10, prepare: func(t *trial, size int) func() {
			ann, holder, ids := t.user(0).connect(nil), t.user(1).connect(fields{"holder": true, "every": size}), freshSeries()
			holder.do("hold", fields{"as": ids, "times": size})
			return func() {
				ann.do("send", fields{"to": ids, "text": usualText, "times": size})
				holder.await("message", nil)
			}
		}},
	}
}

// exchange sends messages to a client at another node, which connects with these arguments.
func exchange(t *trial, connect, send fields, messages int) func() {
	connect["every"] = messages
	ann, bob := t.user(0).connect(nil), t.user(1).connect(connect)
	send["to"], send["times"] = bob.id, messages
	return func() {
		ann.do("send", send)
		bob.await("message", nil)
	}
}

func storedFeatures() []feature {
	return []feature{
		{name: "stored messages", item: "message", needs: offersStore, small: 5, prepare: func(t *trial, size int) func() {
			ann := t.user(0).connect(nil)
			return func() { ann.do("send", fields{"to": fresh(), "text": usualText, "keep": true, "times": size}) }
		}},
		{name: "history", item: "message", needs: offersStore, small: 5, prepare: func(t *trial, size int) func() {
			ann, bob := t.user(0), fresh()
			t.store(size, bob, ann.id)
			ann.connect(nil)
			return func() { ann.read("history", fields{"to": bob, "limit": size}, "messages", size) }
		}},
		{name: "list of conversations", item: "conversation", needs: offersStore, small: 5, prepare: func(t *trial, size int) func() {
			ann := t.user(0)
			t.store(size, freshSeries(), ann.id)
			ann.connect(nil)
			return func() { ann.read("list", fields{"limit": 100}, "conversations", size) }
		}},
		changeFeature("read marks", "mark", "markRead", fields{}),
		changeFeature("reactions", "reaction", "react", fields{"key": "like"}),
		{name: "streamed text", item: "piece", needs: offersClients, small: 10, prepare: func(t *trial, size int) func() {
			ann := t.user(0).connect(nil)
			ann.do("stream", fields{"to": fresh()})
			return func() {
				ann.do("write", fields{"text": "a word ", "times": size})
				ann.do("end", nil)
			}
		}},
		syncFeature("sync of one conversation", fresh),
		syncFeature("sync of many conversations", freshSeries),
	}
}

// changeFeature changes the first message of each conversation.
func changeFeature(name, item, verb string, arguments fields) feature {
	return feature{name: name, item: item, needs: offersStore, small: 3, prepare: func(t *trial, size int) func() {
		ann, others := t.user(0), freshSeries()
		t.store(size, others, ann.id)
		ann.connect(nil)
		arguments["to"], arguments["seq"], arguments["times"] = others, 1, size
		return func() { ann.do(verb, arguments) }
	}}
}

func syncFeature(name string, senders func() string) feature {
	return feature{name: name, item: "message", needs: offersClients, small: 5, prepare: func(t *trial, size int) func() {
		ann, since := t.user(0), endOfFeed(t)
		t.store(size, senders(), ann.id)
		return func() { ann.connect(fields{"sync": true, "since": since, "every": size}).await("message", nil) }
	}}
}

func viewFeatures() []feature {
	return []feature{
		// An outbox sends each message after the one before, to keep their order.
		{name: "outbox", item: "message", needs: offersViews, small: 2, oneByOne: true, prepare: func(t *trial, size int) func() {
			ann := t.user(0).startApp().observe("thread", fields{"to": fresh()})
			return func() {
				ann.do("enqueue", fields{"text": usualText, "times": size})
				ann.await("thread", fields{"messages": size, "outbox": 0})
			}
		}},
		{
			name: "a message in a long thread", item: "message", needs: offersViews, small: 5, items: always(fewCalls), oneByOne: true,
			prepare: func(t *trial, size int) func() {
				ann, bob := t.user(0), fresh()
				t.store(size, bob, ann.id)
				ann.startApp().observe("thread", fields{"to": bob})
				for range size / threadPage {
					ann.do("loadOlder", nil)
				}
				return oneAfterAnother(t, bob, ann, size)
			},
		},
		{
			name: "a message in a long list", item: "message", needs: offersViews, small: 5, items: always(fewCalls), oneByOne: true,
			prepare: func(t *trial, size int) func() {
				ann, bob := t.user(0), fresh()
				t.store(size, freshSeries(), ann.id)
				ann.startApp().observe("inbox", nil).observe("thread", fields{"to": bob})
				return oneAfterAnother(t, bob, ann, 0)
			},
		},
		{name: "new conversations in the list", item: "conversation", needs: offersViews, small: 3, prepare: func(t *trial, size int) func() {
			ann := t.user(0).startApp().observe("inbox", nil)
			return func() {
				t.store(size, freshSeries(), ann.id)
				ann.await("inbox", fields{"unread": size})
			}
		}},
	}
}

// threadPage is the fewest messages that an SDK loads at a time.
const threadPage = 30

func (u *actor) startApp() *actor {
	return u.connect(fields{"app": true, "storage": fresh(), "saveViews": true})
}

// observe waits until a view is current.
func (u *actor) observe(view string, arguments fields) *actor {
	u.do(view, arguments)
	u.await(view, fields{"loading": false, "stale": false})
	return u
}

// oneAfterAnother takes an app whose thread shows so many messages. The step sends some more, each
// after the thread has shown the one before.
func oneAfterAnother(t *trial, from string, to *actor, shown int) func() {
	to.await("thread", fields{"messages": shown})
	return func() {
		for i := range fewCalls {
			t.store(1, from, to.id)
			to.await("thread", fields{"messages": shown + i + 1})
		}
	}
}
