package replaytest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

func TestClientsResumeByDefault(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.plainApp("ann", 0), r.plainApp("bob", 1)
		r.Must(bob.Join(r.Ctx, "room"))
		bob.leave()
		wantResult(t, ann.say(room, "missed"), wire.Timeout, 0, 1)
		bob.sees("back", "missed")
	})
}

func TestNewerLoginWins(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		older := r.plainApp("bob", 0)
		older.leave()
		newer := r.plainApp("bob", 1)
		older.Restore()
		time.Sleep(10 * time.Second)
		if why, _ := errors.AsType[*wire.Error](older.Err()); why == nil || why.Code != wire.AlreadyOnline || newer.Err() != nil {
			t.Fatalf("the older client has the error %v, and the newer one %v", older.Err(), newer.Err())
		}
	})
}

func TestRepeatThatFindsNobodyIsUnknown(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.plainApp("ann", 0), r.plainApp("bob", 1)
		ann.Deafen()
		result := make(chan client.Result, 1)
		_, err := ann.SendAsync("bob", []byte("once"), wire.AckOwner, time.Minute, func(got client.Result) { result <- got })
		r.Must(err)
		bob.sees("once")
		r.Must(bob.Close(r.Ctx))
		ann.Cut()
		ann.Restore()
		wantResult(t, <-result, wire.Unknown, 0, 0)
	})
}

func TestPositionBringsEverything(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		const missed = 1200 // more than the largest limit
		ann := r.plainApp("ann", 0)
		handled, err := ann.Send(r.Ctx, "bot", []byte("handled"), client.Keep())
		r.Must(err)
		for i := range missed {
			_, err := ann.SendToAsync(client.ToClient("bot"), fmt.Append(nil, i), wire.AckOwner, time.Minute, func(client.Result) {}, client.Keep())
			r.Must(err)
		}
		ann.store("last", client.ToClient("bot"))
		for since, want := range map[uint64]int{handled.At: missed + 1, 0: 100} {
			cfg := r.config(fmt.Sprint("bot/", want), 1, true)
			cfg.Sync = &client.Sync{Since: since}
			bot := r.app(cfg)
			wait.Until(t, "the last message", func() bool { return slices.Contains(bot.seen(), "last") })
			if got := len(bot.seen()); got != want {
				t.Errorf("the position %d has brought %d messages, want %d", since, got, want)
			}
		}
	})
}
