package contracttest

import (
	"fmt"
	"strings"

	"imroute/node/internal/store"
)

// list shows all pages of a user's list, each conversation as "name unread last".
func (u *user) list(q store.Question) string {
	u.t.Helper()
	q.List = true
	var pages []string
	for {
		r := u.ask(q)
		var page []string
		for _, h := range r.Heads {
			last := "-"
			if len(r.Changes) > 0 && r.Changes[0].At == h.At {
				last = fmt.Sprintf("%.8s", r.Changes[0].Payload)
				if r.Changes[0].Gone {
					last = "(recalled)"
				}
				r.Changes = r.Changes[1:]
			}
			page = append(page, fmt.Sprint(h.To.Name, " ", h.Unread, " ", last))
		}
		u.want("messages without a head", len(r.Changes), "0")
		pages = append(pages, strings.Join(page, ", "))
		if !r.More {
			return strings.Join(pages, " | ")
		}
		q.Until = r.Heads[len(r.Heads)-1].At
	}
}

func testList(lea, mia, ned *user) {
	all := store.Question{Most: 10}
	lea.want("a new user", lea.list(all), "")
	mia.say("#club", "earlier")
	mia.say("lea", "one")
	two := mia.say("lea", "two")
	lea.do(store.Op{Kind: store.Join, To: to("#club")})
	lea.say("ned", "three")
	lea.want("the latest first", lea.list(all), "ned 0 three, club 0 -, mia 2 two")
	lea.want("by pages", lea.list(store.Question{Most: 2}), "ned 0 three, club 0 - | mia 2 two")
	lea.want("a full last page", lea.list(store.Question{Most: 1}), "ned 0 three | club 0 - | mia 2 two")
	lea.want("only one", lea.list(store.Question{Most: 1, With: to("mia")}), "mia 2 two")
	lea.want("none of hers", lea.list(store.Question{Most: 1, With: to("#other")}), "")

	mia.say("#club", "four")
	mia.do(store.Op{Kind: store.Recall, To: to("lea"), Seq: two})
	lea.want("a recall keeps the place", lea.list(all), "club 1 four, ned 0 three, mia 1 (recalled)")
	lea.do(store.Op{Kind: store.Read, To: to("mia"), Seq: two})
	lea.want("so does a mark", lea.list(all), "club 1 four, ned 0 three, mia 0 (recalled)")
	lea.do(store.Op{Kind: store.Leave, To: to("#club")})
	mia.do(store.Op{Kind: store.Forget, To: to("lea"), Seq: two})
	lea.want("left, and deleted", lea.list(all), "ned 0 three")

	large := strings.Repeat("x", store.MaxReply*2/3)
	for _, name := range []string{"large1", "large2", "large3"} {
		ned.say(name, large)
	}
	// The stores cut a page before or after the message that fills it.
	got := ned.list(all)
	ned.want("large messages cut the page", strings.Contains(got, "|"), "true")
	ned.want("and none is lost", strings.ReplaceAll(got, " |", ","), "large3 0 xxxxxxxx, large2 0 xxxxxxxx, large1 0 xxxxxxxx, lea 1 three")

	mia.sayWithheld("lea", "secret")
	lea.say("olga", "five")
	ned.sayWithheld("lea", "secret")
	lea.want("withheld messages leave no trace", lea.list(all), "olga 0 five, ned 0 three")
	mia.want("but for their sender", mia.list(all), "lea 0 secret")
}
