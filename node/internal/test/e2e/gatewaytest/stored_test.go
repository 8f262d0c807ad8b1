package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

var storeTimeout = client.WithTimeout(30 * time.Second)

// commandLog is what the successive holders of an id have handled.
type commandLog struct {
	site *site

	mu    sync.Mutex
	texts []string
	ids   []wire.MessageID
}

// handler returns a handler with Sync, which logs a message and then calls after, unless that is nil.
func (l *commandLog) handler(after func(node.Message)) node.Handler {
	return node.Handler{Sync: &node.Sync{}, Message: func(m node.Message) {
		l.mu.Lock()
		l.texts, l.ids = append(l.texts, string(m.Payload)), append(l.ids, m.ID)
		l.mu.Unlock()
		if after != nil {
			after(m)
		}
		if _, isRequest := m.Deadline(); isRequest {
			m.Reply(nil)
		}
	}}
}

// await returns the texts once there are at least so many.
func (l *commandLog) await(count int) (texts []string) {
	l.site.T.Helper()
	l.site.Until("the handler's messages", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if texts = slices.Clone(l.texts); len(texts) < count {
			return fmt.Errorf("it has %d of %d: %.20q", len(texts), count, texts[max(len(texts)-10, 0):])
		}
		return nil
	})
	return texts
}

func (l *commandLog) wants(want ...string) {
	l.site.T.Helper()
	got := l.await(len(want))
	for i := range got {
		if i == len(want) || got[i] != want[i] {
			l.site.T.Fatalf("from message %d on, the handler got %.20q, want %.20q", i, got[i:min(i+5, len(got))], want[i:min(i+5, len(want))])
		}
	}
}

func (s *site) store(from hold.IDs, to string, texts ...string) {
	s.T.Helper()
	for _, text := range texts {
		_, err := from.Send(s.Ctx, to, []byte(text), client.Keep(), storeTimeout)
		s.Must(err)
	}
}

// storeNumbers stores the numbers from first on, many at a time, and returns them in the order of their positions.
func (s *site) storeNumbers(to string, first, count int, senders ...*client.Client) []string {
	s.T.Helper()
	results := make([]client.Result, count)
	var sending sync.WaitGroup
	for i := range count {
		sending.Add(1)
		_, err := senders[i%len(senders)].SendToAsync(client.ToClient(to), []byte(strconv.Itoa(first+i)), wire.AckOwner, 30*time.Second,
			func(r client.Result) {
				results[i] = r
				sending.Done()
			}, client.Keep())
		s.Must(err)
		if i%20 == 19 { // so that the senders alternate
			sending.Wait()
		}
	}
	sending.Wait()
	texts, at := make([]string, count), map[string]uint64{}
	for i, r := range results {
		s.Must(r.Err())
		texts[i] = strconv.Itoa(first + i)
		at[texts[i]] = r.At
	}
	slices.SortFunc(texts, func(a, b string) int { return int(at[a] - at[b]) })
	return texts
}

func (s *site) ask(id, text string) {
	s.T.Helper()
	_, err := s.nodes[2].Request(s.Ctx, client.ToClient(id), []byte(text), storeTimeout)
	s.Must(err)
}

func (s *site) shops() []*client.Client {
	return []*client.Client{s.hold(s.nodes[0], "shop", node.Handler{}).Client, s.hold(s.nodes[2], "garage", node.Handler{}).Client}
}

func TestStoredMessagesComeFirstAndOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		shops := s.shops()
		s.placements(func(id string, holder hold.IDs) {
			log := &commandLog{site: s}
			want := s.storeNumbers(id, 0, 2500, shops...)
			held := s.hold(holder, id, log.handler(nil))
			s.ask(id, "request")
			s.store(s.nodes[0], id, "while held")
			want = append(want, "request", "while held")
			log.wants(want...)

			s.Must(held.Release())
			s.store(s.nodes[0], id, "while away")
			s.hold(s.nodes[2], id, log.handler(nil))
			s.ask(id, "last")
			log.wants(append(want, "while away", "last")...)
		})
	})
}

// The backlog exceeds all buffers between the store and the handler.
func TestRequestWaitsForLargeBacklog(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		var want []string
		for i := range 60 {
			want = append(want, fmt.Sprintf("%d%200000s", i, ""))
		}
		s.store(s.nodes[0], "tracker", want...)
		s.hold(s.guestAt(s.nodes[1]), "tracker", log.handler(func(node.Message) { time.Sleep(50 * time.Millisecond) }))
		s.ask("tracker", "request")
		log.wants(append(want, "request")...)
	})
}

func TestSyncWithoutStore(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		s.hold(s.nodes[1], "tracker", log.handler(nil))
		s.ask("tracker", "request")
		want := append([]string{"request"}, s.storeNumbers("tracker", 0, 150, s.shops()...)...)
		log.wants(want...)
	})
}

func TestConnectionLeavesUndoneMessagesToNextHolder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for id, fail := range map[string]func(node.Message){
			"refuses": func(m node.Message) { m.Refuse(errors.New("broken pipe")) },
			"faults":  func(m node.Message) { m.ReplyFault(&client.Fault{Code: 502}) },
			"panics":  func(node.Message) { panic("on purpose") },
		} {
			log := &commandLog{site: s}
			s.store(s.nodes[0], id, "1", "2", "3")
			failing, next := log.handler(func(m node.Message) {
				if string(m.Payload) == "2" {
					fail(m)
				}
			}), log.handler(nil)
			failing.Conn, next.Conn = newHalfOpen(), newHalfOpen()
			first := s.hold(s.nodes[0], id, failing)
			log.wants("1", "2")
			s.store(s.nodes[0], id, "4")
			time.Sleep(3 * time.Second) // virtual: longer than the first pauses of an id without a connection
			s.Must(first.Release())
			s.hold(s.nodes[1], id, next)
			s.ask(id, "last")
			log.wants("1", "2", "2", "3", "4", "last")
			if log.ids[1] != log.ids[2] {
				t.Errorf("%s: the message came as %v, and again as %v", id, log.ids[1], log.ids[2])
			}
		}
	})
}

func TestMovesLeaveBacklogAndRepeatNothing(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		want := s.storeNumbers("tracker", 0, 600, s.shops()...)
		slow := log.handler(func(node.Message) { time.Sleep(20 * time.Millisecond) })
		held := s.hold(s.nodes[0], "tracker", slow)
		for i, next := range []hold.IDs{s.nodes[1], s.guestAt(s.nodes[2]), s.nodes[0], s.nodes[2]} {
			log.await(20 * (i + 1))
			began := time.Now()
			if i%2 == 0 {
				s.Must(held.Release())
			}
			held = s.hold(next, "tracker", slow)
			if took := time.Since(began); took > time.Second {
				t.Errorf("move %d took %v", i, took)
			}
		}
		s.ask("tracker", "last")
		log.wants(append(want, "last")...)
	})
}

func TestCrashRepeatsOnlyLastMessages(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		want := s.storeNumbers("tracker", 0, 400, s.shops()...)
		s.AwaitRedundancy(t)
		before, after := &commandLog{site: s}, &commandLog{site: s}
		s.hold(s.nodes[1], "tracker", before.handler(func(node.Message) { time.Sleep(20 * time.Millisecond) }))
		before.await(50)
		s.Kill(s.nodes[1])
		s.hold(s.nodes[0], "tracker", after.handler(nil))
		s.ask("tracker", "last")
		first, second := before.await(0), after.await(1)
		from := slices.Index(want, second[0])
		if from < 40 || from > len(first) {
			t.Fatalf("the first holder got %d messages, and the next one began at %d", len(first), from)
		}
		before.wants(want[:len(first)]...)
		after.wants(append(want[from:], "last")...)
	})
}

func TestWhatIsNotHandedOver(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		shop, tracker := s.shops()[0], client.ToClient("tracker")
		store := func(from *client.Client, to client.Address, text string) uint64 {
			r, err := from.SendTo(s.Ctx, to, []byte(text), client.Keep(), storeTimeout)
			s.Must(err)
			return r.Seq
		}
		former := s.hold(s.nodes[0], "tracker", node.Handler{})
		s.store(s.nodes[0], "tracker", "oldest")
		s.Must(former.MarkRead(s.Ctx, client.ToClient("shop"), store(shop, tracker, "read")))
		store(former.Client, client.ToClient("shop"), "own")
		s.Must(former.Release(), shop.Recall(s.Ctx, tracker, store(shop, tracker, "recalled")))
		late := store(shop, tracker, "recalled in the inbox")
		store(shop, tracker, "newest")

		log, recalled := &commandLog{site: s}, make(chan struct{})
		held := s.hold(s.nodes[1], "tracker", log.handler(func(node.Message) { <-recalled }))
		log.wants("oldest")
		s.Must(shop.Recall(s.Ctx, tracker, late))
		time.Sleep(time.Second) // virtual: the recall reaches the holder
		synctest.Wait()
		close(recalled)
		_, err := held.Send(s.Ctx, "shop", []byte("own, with a key"), client.KeepOnce("key"))
		s.Must(err)
		store(shop, tracker, "last")
		log.wants("oldest", "newest", "last")
	})
}

func TestMaxAge(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.store(s.nodes[0], "tracker", "stop the engine")
		time.Sleep(20 * time.Second)
		s.store(s.nodes[0], "tracker", "report")
		time.Sleep(5 * time.Second)
		log, ages := &commandLog{site: s}, make(chan time.Duration, 2)
		handler := log.handler(func(m node.Message) { ages <- m.Age() })
		handler.Sync.MaxAge = 15 * time.Second
		held := s.hold(s.guestAt(s.nodes[1]), "tracker", handler)
		s.ask("tracker", "request")
		if stored, live := <-ages, <-ages; stored < 5*time.Second || stored > 7*time.Second || live != 0 {
			t.Errorf("the ages are %v and %v", stored, live)
		}
		s.Must(held.Release())
		s.hold(s.nodes[0], "tracker", log.handler(nil))
		s.ask("tracker", "last")
		log.wants("report", "request", "last")

		for _, wrong := range []node.Handler{{Sync: &node.Sync{}}, {Sync: &node.Sync{MaxAge: -1}, Message: handler.Message}} {
			if _, err := s.nodes[0].Hold(s.Ctx, "other", wrong); resultCode(err) != wire.BadRequest {
				t.Errorf("%+v: %v", wrong, err)
			}
		}
	})
}

func TestKindWithSync(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		log := &commandLog{site: s}
		s.Must(s.guestAt(s.nodes[1]).Declare(s.Ctx, node.Kind{Pattern: "room-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
			_, err := s.nodes[0].Send(ctx, h.ID().ID, []byte("while opening"), client.Keep())
			time.Sleep(time.Second) // it reaches the inbox ahead of the earlier ones
			return log.handler(nil), err
		}}))
		s.store(s.nodes[0], "room-1", "1", "2")
		s.ask("room-1", "request")
		log.wants("1", "2", "while opening", "request")
	})
}

func TestSyncOfGroupsAndDevices(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		shop, log := s.shops()[0], &commandLog{site: s}
		toGroup := func(group, text string) {
			_, err := shop.SendTo(s.Ctx, client.ToGroup(group), []byte(text), client.Keep(), storeTimeout)
			s.Must(err)
		}
		handler := log.handler(nil)
		handler.Groups = []string{"visited"}
		modem := s.hold(s.nodes[1], "car/modem", handler)
		s.store(s.nodes[0], "car", "1")
		s.Must(modem.JoinForGood(s.Ctx, "fleet"))
		toGroup("fleet", "2")
		toGroup("visited", "3")
		log.wants("1", "2", "3")
		s.Must(modem.Release())

		toGroup("fleet", "4")
		s.store(s.nodes[0], "car", "5")
		toGroup("fleet", "6")
		s.hold(s.nodes[0], "car/radio", handler)
		s.ask("car/radio", "7")
		toGroup("visited", "8")
		log.await(8)
		s.hold(s.nodes[1], "car/radio", handler)
		toGroup("visited", "9")
		toGroup("fleet", "10")
		log.wants("1", "2", "3", "4", "5", "6", "7", "8", "9", "10")
	})
}

func TestCrowdReturns(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const ids = 500
		logs := make([]commandLog, ids)
		each := func(step func(id string, log *commandLog) error) {
			errs := make([]error, ids)
			var all sync.WaitGroup
			for i := range ids {
				all.Go(func() { errs[i] = step(fmt.Sprint("tracker-", i), &logs[i]) })
			}
			all.Wait()
			s.Must(errs...)
		}
		each(func(id string, log *commandLog) error {
			log.site = s
			_, err := s.nodes[0].Send(s.Ctx, id, []byte(id), client.Keep(), storeTimeout)
			return err
		})
		each(func(id string, log *commandLog) error {
			if _, err := s.nodes[1].Hold(s.Ctx, id, log.handler(nil)); err != nil {
				return err
			}
			_, err := s.nodes[2].Request(s.Ctx, client.ToClient(id), []byte("request"))
			return err
		})
		for i := range logs {
			logs[i].wants(fmt.Sprint("tracker-", i), "request")
		}
	})
}

func TestInstancesShareOneSender(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var first client.Result
		for i, from := range []hold.IDs{s.nodes[0], s.nodes[1], s.guestAt(s.nodes[2]), s.guestAt(s.nodes[2])} {
			r, err := from.Send(s.Ctx, "tracker", []byte("unlock"), client.KeepOnce("order-17"), storeTimeout)
			if i == 0 {
				first = r
			}
			if err != nil || r.At != first.At {
				t.Fatalf("instance %d: %+v, %v; the first one got %+v", i, r, err, first)
			}
			s.store(from, "tracker", "without a key")
		}
		if got := s.Route(s.nodes[1], "tracker").Waiting; got == nil || got.Count != 5 || got.More {
			t.Errorf("the route counts %+v", got)
		}
		log := &commandLog{site: s}
		held := s.hold(s.nodes[0], "tracker", log.handler(func(m node.Message) {
			if stored := m.At != 0; stored != (m.From == hold.StoredSender) {
				t.Errorf("%q comes from %s", m.Payload, m.From)
			}
		}))
		s.ask("tracker", "live")
		log.await(6)
		if list, err := held.Conversations(s.Ctx, client.ListPage{}); err != nil || len(list.Conversations) != 1 {
			t.Errorf("%+v, %v", list, err)
		}
		s.Must(held.Release())
		if got := s.Route(s.nodes[1], "tracker").Waiting; got != nil {
			t.Errorf("in the end, the route counts %+v", got)
		}

		for _, id := range []string{hold.StoredSender, hold.StoredSender + "/phone"} {
			if err := s.TryDial(testcluster.DialConfig(id, s.nodes[0])); resultCode(err) != wire.Forbidden {
				t.Errorf("a client logs in as %s: %v", id, err)
			}
		}
	})
}

func TestNodeNamedAllLeavesTheStoredSenderAlone(t *testing.T) {
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("all")}}
		answers := s.hold(s.nodes[0], hold.StoredSender, node.Handler{})
		s.hold(s.nodes[0], "tracker", newHalfOpen().handler())
		s.expect("a request", s.beginRequest(s.Ctx, "tracker", "live")(), wire.OK)
		if cause := context.Cause(answers.Context()); cause != nil {
			t.Errorf("the id is lost: %v", cause)
		}
	})
}
