package gatewaytest

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

func TestWriteNeverReplacesAnUnseenState(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			s.Must(s.hold(holder, id, node.Handler{}).Save(s.Ctx, []byte("100")))
			h := s.hold(holder, id, node.Handler{})
			for range 2 {
				s.Must(testcluster.IsError(h.Save(s.Ctx, []byte("1")), "has not loaded"))
			}
			s.wantState(h, []byte("100"))
			s.Must(h.Save(s.Ctx, []byte("101")))
		})
	})
}

func TestHandlerLoadsBeforeItsFirstMessage(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			former := s.hold(holder, id, node.Handler{})
			s.Must(former.Save(s.Ctx, []byte("100")), former.Release())
			var h *node.Held
			var count int
			answered := make(chan string, 1)
			s.hold(holder, id, node.Handler{
				Load: func(held *node.Held, state []byte) (err error) {
					go func() {
						reply, _ := s.nodes[2].Request(s.Ctx, client.ToClient(id), nil, client.KeepOnce("early")) // an error has no payload
						answered <- string(reply.Payload)
					}()
					time.Sleep(time.Second)
					h = held
					count, err = strconv.Atoi(string(state))
					return err
				},
				Message: func(m node.Message) {
					count++
					_ = h.Commit(m, []byte(strconv.Itoa(count)), []byte(strconv.Itoa(count))) // the caller gets the error
				},
			})
			s.expectText(answered, "101")
		})
	})
}

// savingCounter is a kind that ignores the errors of Save, and answers with Reply. A payload makes its state that much longer.
func savingCounter(_ context.Context, h *node.Held) (node.Handler, error) {
	var count byte
	return node.Handler{
		Load: func(_ *node.Held, state []byte) error {
			if len(state) > 0 {
				count = state[0]
			}
			return nil
		},
		Message: func(m node.Message) {
			count++
			if err := h.Save(m.Context(), append([]byte{count}, m.Payload...)); err != nil {
				m.Refuse(err)
				return
			}
			m.Reply([]byte(strconv.Itoa(int(count))))
		},
	}, nil
}

// onNodeAndGuest runs a test twice. Its instance is the second node, and then a guest of that node.
func onNodeAndGuest(t *testing.T, test func(*testing.T, *site, hold.Instance)) {
	t.Run("node", func(t *testing.T) {
		withSite(t, func(t *testing.T, s *site) { test(t, s, s.nodes[1]) })
	})
	t.Run("guest", func(t *testing.T) {
		withSite(t, func(t *testing.T, s *site) { test(t, s, s.guestAt(s.nodes[1])) })
	})
}

func TestRefusedChangeIsNotSavedLater(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, s *site, at hold.Instance) {
		s.Must(at.Declare(s.Ctx, node.Kind{Pattern: "counter-*", Open: savingCounter}))
		s.wantCount(s.nodes[0], "counter-1", "1")
		s.Must(s.nodes[0].Parts().SetStoreQuota(s.Ctx, "", 10<<10))
		_, err := s.nodes[0].Request(s.Ctx, client.ToClient("counter-1"), make([]byte, 20<<10))
		s.Must(testcluster.IsError(err, "quota"))
		s.wantCount(s.nodes[0], "counter-1", "2")
	})
}

func TestKeyCountsOnceAfterSave(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, s *site, at hold.Instance) {
		s.Must(at.Declare(s.Ctx, node.Kind{Pattern: "counter-*", Open: savingCounter}))
		s.wantCount(s.nodes[0], "counter-1", "1", client.KeepOnce("k"))
		_, err := s.nodes[2].Request(s.Ctx, client.ToClient("counter-1"), nil, client.KeepOnce("k"))
		s.Must(testcluster.IsError(err, "already changed the state"))
		s.wantCount(s.nodes[0], "counter-1", "2")
	})
}

func TestCommitAfterSaveGivesTheRetryItsReply(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			var h *node.Held
			var handled atomic.Int32
			h, _ = s.holdLoaded(holder, id, node.Handler{Message: func(m node.Message) {
				handled.Add(1)
				if err := errors.Join(h.Save(m.Context(), []byte("begun")), h.Commit(m, []byte("ended"), []byte("1"))); err != nil {
					t.Error(err)
				}
			}})
			s.wantCount(s.nodes[0], id, "1", client.KeepOnce("k"))
			s.wantCount(s.nodes[2], id, "1", client.KeepOnce("k"))
			s.Must(isCount(int(handled.Load()), 1))
		})
	})
}

func TestRefusalAfterCommitIsReported(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, s *site, at hold.Instance) {
		counter := committing{after: func(m node.Message) {
			if len(m.Payload) > 0 {
				m.Refuse(errors.New("the mail was not sent"))
			}
		}}
		s.Must(at.Declare(s.Ctx, counter.kind()))
		_, err := s.nodes[0].Send(s.Ctx, "counter-1", []byte("job"), client.KeepOnce("k"))
		s.Must(err)
		s.Until("the job has failed", func() error {
			status, err := s.nodes[0].MessageStatus(s.Ctx, "counter-1", "k")
			if err == nil && (status.State != client.MessageFailed || status.Error != "after its commit: the mail was not sent") {
				err = errors.New(string(status.State) + " " + status.Error)
			}
			return err
		})
		s.wantCount(s.nodes[0], "counter-1", "2")
	})
}

func TestWriteOutlastsItsContext(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		writer, other, _ := s.aroundWriter()
		for _, at := range []hold.IDs{other, s.guestAt(other)} {
			h, _ := s.holdLoaded(at, "room", node.Handler{})
			s.Net.Set(s.hostOf(writer), s.hostOf(other), simnet.Path{Delay: 200 * time.Millisecond})
			ctx, cancel := context.WithTimeout(s.Ctx, 100*time.Millisecond)
			defer cancel()
			s.expect("a save whose context ends", resultCode(h.Save(ctx, []byte("first"))), wire.OK)
			if ctx.Err() == nil {
				t.Error("the save was faster than its context")
			}
			s.Net.Heal()
			s.wantState(h, []byte("first"))
			s.Must(h.Save(s.Ctx, nil))
		}
	})
}
