package gatewaytest

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

// diary is a kind with shared writes whose state has the payloads of its requests. These do more:
//
//	?  only replies
//	!  only refuses
//	b  commits a job for box-1
//	x  commits a job that is refused
//	s  commits, and then sends in the name of the id
//	p  commits, and then sends in the name of the program
//	e  commits an empty state
//	f  commits, and then calls follow
type diary struct {
	*site

	holder  hold.Instance
	handled atomic.Int32
	follow  func(h *node.Held, state []byte)
}

func (d *diary) open(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	return node.Handler{Message: func(m node.Message) {
		d.handled.Add(1)
		var messages []node.Outgoing
		switch string(m.Payload) {
		case "?":
			m.Reply(state)
			return
		case "!":
			m.Refuse(errors.New(string(state)))
			return
		case "e":
			state = nil
			_ = h.Commit(m, state, nil) // the caller gets the error
			return
		case "b":
			messages = append(messages, outgoing(client.ToClient("box-1"), string(state)))
		case "x":
			messages = append(messages, outgoing(client.ToClient("nobody"), "", client.OnlyToKind()))
		}
		state = append(state, m.Payload...)
		_ = h.Commit(m, state, state, messages...) // the caller gets the error
		switch string(m.Payload) {
		case "s":
			_, _ = h.Send(m.Context(), "witness", state) // the test looks at what arrives
		case "p":
			_, _ = d.holder.Send(context.Background(), "witness", state) // likewise
		case "f":
			d.follow(h, state)
		}
	}}, err
}

// withDiary has the id diary-1 with the state "a" at a node that does not write the store. cut keeps that node's writes from
// the store, and its lease outlasts them.
func withDiary(t *testing.T, test func(t *testing.T, d *diary, cut func())) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		s := &site{c, c.Start(3, admitGuests, func(cfg *node.Config) { cfg.Timings = node.Timings{Lease: time.Minute, Quiet: time.Minute} })}
		_, holder, _ := s.aroundWriter()
		d := &diary{site: s, holder: holder}
		s.Must(holder.Declare(s.Ctx, node.Kind{Pattern: "diary-*", ShareWrites: true, Open: d.open}))
		s.wantAnswer(d.ask("a"), "a")
		s.Until("the route in the holder's own table", func() error { // which cannot ask the leader once it is cut off
			if _, found := holder.Parts().Table.Lookup(wire.ClientID{ID: "diary-1"}); !found {
				return errors.New("it is missing")
			}
			return nil
		})
		test(t, d, func() { s.Net.Isolate(s.hostOf(holder)) })
		s.Net.Heal()
	})
}

type diaryAnswer struct {
	text string
	err  error
}

func (d *diary) request(payload string, opts ...client.SendOption) <-chan diaryAnswer {
	answer := make(chan diaryAnswer, 1)
	go func() {
		reply, err := d.holder.Request(d.Ctx, client.ToClient("diary-1"), []byte(payload), append(opts, client.WithTimeout(time.Minute))...)
		answer <- diaryAnswer{string(reply.Payload), err}
	}()
	return answer
}

// ask returns when the handler has begun the request.
func (d *diary) ask(payload string, opts ...client.SendOption) <-chan diaryAnswer {
	d.T.Helper()
	before := int(d.handled.Load())
	answer := d.request(payload, opts...)
	d.Until("the handler", func() error {
		err := isCount(int(d.handled.Load()), before+1)
		if err != nil && len(answer) > 0 {
			d.T.Fatalf("%q is answered without the handler: %v", payload, (<-answer).err)
		}
		return err
	})
	return answer
}

func (s *site) wantAnswer(answer <-chan diaryAnswer, want string) {
	s.T.Helper()
	if got := <-answer; got.text != want || got.err != nil {
		s.T.Errorf("the answer is %q (%v), want %q", got.text, got.err, want)
	}
}

func (d *diary) wantNextHolder(state string) {
	d.T.Helper()
	var next diaryAnswer
	d.Until("the next holder", func() error {
		next = <-d.request("?")
		return next.err
	})
	if next.text != state {
		d.T.Errorf("the next holder has %q, want %q", next.text, state)
	}
}

// witness returns what an id at the holder's node receives.
func (d *diary) witness() <-chan string {
	got := make(chan string, 1)
	d.hold(d.holder, "witness", node.Handler{Message: func(m node.Message) { got <- string(m.Payload) }})
	return got
}

func TestNothingLeavesBeforeItsSharedWrite(t *testing.T) {
	for _, send := range []string{"s", "p"} {
		t.Run(send, func(t *testing.T) {
			withDiary(t, func(t *testing.T, d *diary, cut func()) {
				boxes, witness := d.declareMailboxes(), d.witness()
				cut()
				answers := []<-chan diaryAnswer{d.ask("1"), d.ask("b"), d.ask("?"), d.ask("!"), d.ask("b"), d.ask(send)}
				time.Sleep(time.Second) // of virtual time, in which nothing may arrive
				for i, answer := range answers {
					if len(answer)+len(witness)+len(boxes) > 0 {
						t.Fatalf("answer %d or a message has left before the write", i)
					}
				}
				d.Net.Heal()
				for i, want := range map[int]string{0: "a1", 1: "a1b", 2: "a1b", 4: "a1bb", 5: "a1bb" + send} {
					d.wantAnswer(answers[i], want)
				}
				d.Must(testcluster.IsError((<-answers[3]).err, "a1b"))
				d.expectText(boxes, "diary-1:a1")
				d.expectText(boxes, "diary-1:a1b")
				d.expectText(witness, "a1bb"+send)
			})
		})
	}
}

func TestRefusedCommitFailsOnlyItselfAndLaterOnes(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, cut func()) {
		witness := d.witness()
		cut()
		first, second, refused, later, read, sending := d.ask("1"), d.ask("2"), d.ask("x"), d.ask("3"), d.ask("?"), d.ask("s")
		d.Net.Heal()
		d.wantAnswer(first, "a1")
		d.wantAnswer(second, "a12")
		d.Must(testcluster.IsError((<-refused).err, `message 1, to "nobody", is refused`))
		for _, answer := range []<-chan diaryAnswer{later, sending} {
			if got := <-answer; !errors.Is(got.err, node.ErrUnavailable) {
				t.Errorf("a later commit is answered %q (%v)", got.text, got.err)
			}
		}
		if got := <-read; got.err == nil || strings.Contains(got.err.Error(), "a12x") {
			t.Errorf("a read of the lost state is answered %q (%v)", got.text, got.err)
		}
		d.wantNextHolder("a12")
		if len(witness) > 0 {
			t.Errorf("the lost state %q was sent", <-witness)
		}
	})
}

// The handler of "f" has a state that is never written, because the commit before it is refused.
func TestLostStateLeavesByNoOtherID(t *testing.T) {
	// Each returns what the handler does, and what must fail then.
	ways := map[string]func(d *diary) (func(*node.Held, []byte), <-chan error){
		"send after the loss": func(d *diary) (func(*node.Held, []byte), <-chan error) {
			result := make(chan error, 1)
			d.witness()
			return func(h *node.Held, state []byte) {
				<-h.Context().Done()
				time.Sleep(time.Second) // of virtual time
				_, err := d.holder.Send(d.Ctx, "witness", state)
				result <- err
			}, result
		},
		"save": func(d *diary) (func(*node.Held, []byte), <-chan error) {
			result := make(chan error, 1)
			other, _ := d.holdLoaded(d.holder, "other", node.Handler{})
			return func(_ *node.Held, state []byte) { result <- other.Save(d.Ctx, state) }, result
		},
		"reply": func(d *diary) (func(*node.Held, []byte), <-chan error) {
			result, requests := make(chan error, 1), make(chan node.Message, 1)
			d.hold(d.holder, "other", node.Handler{Message: func(m node.Message) { requests <- m }})
			go func() {
				_, err := d.holder.Request(d.Ctx, client.ToClient("other"), nil, client.WithTimeout(time.Minute))
				result <- err
			}()
			request := <-requests
			return func(_ *node.Held, state []byte) { request.Reply(state) }, result
		},
	}
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			withDiary(t, func(t *testing.T, d *diary, cut func()) {
				var result <-chan error
				d.follow, result = way(d)
				cut()
				d.ask("1")
				d.ask("x")
				d.ask("f")
				d.Net.Heal()
				if err := <-result; err == nil || errors.Is(err, node.ErrTimeout) {
					t.Errorf("got %v, want the error of the write", err)
				}
			})
		})
	}
}

// The state is replaced between the write of an empty one and the shared write after it. The holder then loads again, as it does
// when an empty state has expired, and so learns the present version.
func TestSharedCommitsKeepAReplacedState(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, _ func()) {
		writer, holder, _ := d.aroundWriter()
		d.Net.Set(d.hostOf(holder), d.hostOf(writer), simnet.Path{Delay: time.Second})
		emptied, first, second := d.ask("e"), d.ask("1"), d.ask("2")
		replace := store.Replacement{Value: []byte("repaired"), IfVersion: store.NoState, Next: 1}.Op(wire.ClientID{ID: "diary-1"})
		d.Until("the replacement", func() error {
			answers, err := writer.Parts().Coordinator.DoAll(d.Ctx, time.Minute, replace)
			if err == nil && answers[0].Code != wire.OK {
				err = &wire.Error{Code: answers[0].Code}
			}
			return err
		})
		d.wantAnswer(emptied, "")
		for _, answer := range []<-chan diaryAnswer{first, second} {
			if got := <-answer; !errors.Is(got.err, node.ErrUnavailable) {
				t.Errorf("a commit after the replacement is answered %q (%v)", got.text, got.err)
			}
		}
		d.Net.Heal()
		d.wantNextHolder("repaired")
	})
}

func TestSharedWriteInDoubtAnswersNobody(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, cut func()) {
		cut()
		first, second, read := d.ask("1"), d.ask("2"), d.ask("?")
		if got := <-first; !errors.Is(got.err, node.ErrUnknown) {
			t.Errorf("the commit in doubt is answered %q (%v)", got.text, got.err)
		}
		if got := <-second; !errors.Is(got.err, node.ErrUnavailable) {
			t.Errorf("the commit after it is answered %q (%v)", got.text, got.err)
		}
		if got := <-read; got.err == nil {
			t.Errorf("the read is answered %q", got.text)
		}
	})
}

func TestRetryWaitsForItsSharedWrite(t *testing.T) {
	withDiary(t, func(t *testing.T, d *diary, _ func()) {
		var answers []<-chan diaryAnswer
		for range 8 {
			answers = append(answers, d.request("1", client.KeepOnce("k")))
		}
		for _, answer := range answers {
			d.wantAnswer(answer, "a1")
		}
		d.Must(isCount(int(d.handled.Load()), 2))
	})
}

func TestJobWaitsForSharedWrites(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		d := &diary{site: s, holder: s.guestAt(s.nodes[1])}
		s.Must(d.holder.Declare(s.Ctx, node.Kind{Pattern: "diary-*", ShareWrites: true, Open: d.open}))
		const each = 20
		var answers []<-chan diaryAnswer
		for range each {
			answers = append(answers, d.request("1"), d.request("1"))
			s.store(s.nodes[0], "diary-1", "j")
		}
		for _, answer := range answers {
			s.Must((<-answer).err)
		}
		s.Until("all messages", func() error { return isCount(int(d.handled.Load()), 3*each) })
		state := s.loadAfterTakeover("diary-1")
		s.Must(isCount(strings.Count(state, "1"), 2*each), isCount(strings.Count(state, "j"), each))
	})
}

func (s *site) loadAfterTakeover(id string) string {
	s.T.Helper()
	_, state := s.holdLoaded(s.nodes[2], id, node.Handler{})
	return state
}

func TestSharedWritesRefuseStreams(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.Must(s.nodes[0].Declare(s.Ctx, node.Kind{Pattern: "diary-*", ShareWrites: true, Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Stream: func(context.Context, net.Conn) {}}, nil
		}}))
		_, err := s.nodes[1].Dial(s.Ctx, "diary-1")
		s.Must(testcluster.IsError(err, "ShareWrites"))
	})
}
