package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"imroute/node/client"
	"imroute/node/internal/test/kit/lossy"
)

// This file checks that no repeat undoes a later change. A user's phone makes a change and loses the
// answer. Her laptop sees the change and replaces it. Then the phone comes back, and its SDK repeats the call.

const repeater = "dora"

var repeatersFriend = client.ToUser("eli")

// contested is a kind of change that both devices make. value is new in each round.
type contested struct {
	name         string
	set, replace func(ctx context.Context, c *client.Client, seq uint64, value string) error
	shows        func(s *client.Summary, value string) bool
}

var contests = []contested{
	{
		name: "edit",
		set: func(ctx context.Context, c *client.Client, seq uint64, value string) error {
			return c.Edit(ctx, repeatersFriend, seq, []byte(value))
		},
		replace: func(ctx context.Context, c *client.Client, seq uint64, _ string) error {
			return c.Edit(ctx, repeatersFriend, seq, []byte("from the laptop"))
		},
		shows: func(s *client.Summary, value string) bool { return string(s.LastMessage.Payload) == value },
	},
	{
		name: "reaction",
		set: func(ctx context.Context, c *client.Client, seq uint64, value string) error {
			return c.React(ctx, repeatersFriend, seq, value)
		},
		replace: func(ctx context.Context, c *client.Client, seq uint64, value string) error {
			return c.Unreact(ctx, repeatersFriend, seq, value)
		},
		shows: func(s *client.Summary, _ string) bool { return len(s.LastMessage.Reactions) > 0 },
	},
	{
		name: "preference",
		set: func(ctx context.Context, c *client.Client, _ uint64, value string) error {
			return c.SetOwnData(ctx, repeatersFriend, value)
		},
		replace: func(ctx context.Context, c *client.Client, _ uint64, _ string) error {
			return c.SetOwnData(ctx, repeatersFriend, "")
		},
		shows: func(s *client.Summary, value string) bool { return s.Preferences.OwnData == value },
	},
}

// roundWait bounds a round. One that a fault interrupts proves nothing, and is dropped.
const roundWait = 15 * time.Second

// startRepeats plays rounds for as long as the chatters talk.
func (w *Workload) startRepeats() {
	random := rand.New(rand.NewPCG(w.c.Seed, 8200))
	w.chat.working.Add(1)
	w.wg.Go(func() {
		defer w.chat.working.Add(-1)
		for round := 0; w.conversations.talking.Err() == nil; round++ {
			r := repeatRound{w: w, random: random, contested: contests[round%len(contests)], value: fmt.Sprint("v", round)}
			undone, err := r.play()
			w.chat.note(func() {
				if err == nil {
					w.chat.repeats++
				}
				if undone {
					w.chat.undone = append(w.chat.undone, fmt.Sprintf("the repeated %s %q has undone a later change", r.name, r.value))
				}
			})
			w.rest(random, time.Second)
		}
	})
}

type repeatRound struct {
	contested
	w      *Workload
	random *rand.Rand
	value  string
	seq    uint64
}

func (r *repeatRound) dial(ctx context.Context, device string) (*client.Client, *lossy.Network, error) {
	network := &lossy.Network{Dial: r.w.c.dial}
	cfg := r.w.c.clientConfig(repeater+"/"+device, r.w.nodesFrom(r.random))
	cfg.DialContext = network.DialContext
	c, err := client.Dial(ctx, cfg)
	return c, network, err
}

func (r *repeatRound) play() (undone bool, _ error) {
	ctx, cancel := context.WithTimeout(r.w.ctx, roundWait)
	defer cancel()
	laptop, _, err := r.dial(ctx, "laptop")
	if err != nil {
		return false, err
	}
	defer closeNow(laptop)
	phone, network, err := r.dial(ctx, "phone")
	if err != nil {
		return false, err
	}
	defer closeNow(phone)

	r.w.c.changes.Add(3) // the message, and a change from each device
	sent, err := laptop.SendTo(ctx, repeatersFriend, []byte("hello"), client.Keep())
	if err != nil {
		return false, err
	}
	r.seq = sent.Seq
	network.LoseAnswers()
	repeated := make(chan error, 1)
	go func() { repeated <- r.set(ctx, phone, r.seq, r.value) }()
	err = r.replaceOnceSeen(ctx, laptop)
	network.Recover()
	if err := errors.Join(err, <-repeated); err != nil {
		return false, err
	}
	return r.seenBy(ctx, laptop)
}

func (r *repeatRound) replaceOnceSeen(ctx context.Context, laptop *client.Client) error {
	for {
		switch seen, err := r.seenBy(ctx, laptop); {
		case err != nil:
			return err
		case seen:
			return r.replace(ctx, laptop, r.seq, r.value)
		}
		r.w.rest(r.random, 100*time.Millisecond)
	}
}

// seenBy tells whether the store shows the phone's change.
func (r *repeatRound) seenBy(ctx context.Context, laptop *client.Client) (bool, error) {
	list, err := laptop.Conversations(ctx, client.ListPage{})
	if err != nil {
		return false, err
	}
	for _, s := range list.Conversations {
		if s.LastMessage != nil && s.LastMessage.Seq == r.seq {
			return r.shows(&s, r.value), nil
		}
	}
	return false, errors.New("the message of an earlier round has come late")
}
