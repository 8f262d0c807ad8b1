package replaytest

import (
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

func (r *rig) plainApp(name string, at int) *app {
	return r.app(client.Config{Client: name, Addrs: []string{r.Nodes[at].Addrs().ClientTCP}, DialContext: r.DialContext})
}

func TestDeadLineIsNotDelivered(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.plainApp("ann", 0), r.plainApp("bob", 1)
		bob.Deafen()
		if got := ann.say(client.ToClient("bob"), "lost"); got.Code != wire.Timeout {
			t.Errorf("an SDK gets %+v", got)
		}
		got, _ := r.API(r.Nodes[0]).Send(r.Ctx, admin.SendRequest{To: "bob", Payload: new("lost")})
		if got.Code != wire.Timeout {
			t.Errorf("a back end gets %+v", got)
		}
		time.AfterFunc(time.Second, bob.Cut)
		if got := ann.say(client.ToClient("bob"), "lost"); got.Code != wire.Unknown {
			t.Errorf("after the connection's end, an SDK gets %+v", got)
		}
	})
}

func TestMessageWithoutReceiptFollowsItsClient(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.plainApp("ann", 0), r.plainApp("bob", 1)
		bob.Deafen()
		bob.Restore()
		results := make(chan client.Result, 3)
		for _, text := range []string{"one", "two", "three"} {
			_, err := ann.SendAsync("bob", []byte(text), wire.AckOwner, time.Minute, func(got client.Result) { results <- got })
			r.Must(err)
		}
		for range 3 {
			wantResult(t, <-results, wire.Delivered, 0, 0)
		}
		bob.ignoreReturns()
		bob.sees("one", "two", "three")
	})
}

// ignoreReturns forgets the events "back", whose place among direct messages is not fixed.
func (a *app) ignoreReturns() {
	time.Sleep(time.Second)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events = slices.DeleteFunc(a.events, func(event string) bool { return event == "back" })
}

func TestSilentDeviceDelaysItsUserForASecond(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, phone := r.plainApp("ann", 0), r.plainApp("bob/phone", 1)
		desk := r.plainApp("bob/desk", 2)
		phone.Deafen()
		began := time.Now()
		got := ann.say(client.ToClient("bob"), "hello")
		wantResult(t, got, wire.Delivered, 1, 1)
		if took := time.Since(began); took > 2*time.Second || got.MissedIDs[0] != "bob/phone" {
			t.Errorf("%+v after %v", got, took)
		}
		desk.sees("hello")
	})
}

func TestHandlersSendToEachOther(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		results := make(chan error, 2)
		clients := map[string]*client.Client{}
		for i, pair := range [][2]string{{"ann", "bob"}, {"bob", "ann"}} {
			c, err := client.Dial(r.Ctx, client.Config{
				Client: pair[0], Addrs: []string{r.Nodes[i].Addrs().ClientTCP}, DialContext: r.DialContext,
				OnMessage: func(m client.Message) {
					if m.From == "carol" {
						time.Sleep(time.Second) // until both handlers run
						_, err := clients[pair[0]].Send(r.Ctx, pair[1], []byte("from a handler"))
						results <- err
					}
				},
			})
			r.Must(err)
			r.closeLater(c)
			clients[pair[0]] = c
		}
		carol := r.plainApp("carol", 2)
		carol.say(client.ToClient("ann"), "go")
		carol.say(client.ToClient("bob"), "go")
		r.Must(<-results)
		r.Must(<-results)
	})
}
