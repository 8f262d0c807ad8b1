package faults

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

// deletions are the part of a workload about recalls, deleted users, and members who leave. One
// episode follows another, each with users and a group of its own.
type deletions struct {
	running atomic.Bool
	changes atomic.Int64 // that the episodes may have made, at most

	mu       sync.Mutex // also guards the episodes
	episodes []*episode
}

// story plays one episode. Each step is repeated until it succeeds or the workload ends.
type story struct {
	w      *Workload
	d      *deletions
	e      *episode
	random *rand.Rand

	author, reader, group string
}

// deleteAndLeave plays episodes until the senders of stored messages end.
func (w *Workload) deleteAndLeave() {
	d, random := &w.deletions, rand.New(rand.NewPCG(w.c.Seed, 5000))
	defer d.running.Store(false)
	for i := 0; w.conversations.talking.Err() == nil; i++ {
		s := &story{
			w: w, d: d, random: random, author: fmt.Sprint("author", i), reader: fmt.Sprint("member", i), group: fmt.Sprint("club", i),
			e: &episode{Removed: map[string]time.Duration{}, Devices: map[string][]heard{}},
		}
		s.note(func() { d.episodes = append(d.episodes, s.e) })
		s.play()
		w.rest(random, 500*time.Millisecond)
	}
}

func (s *story) note(change func()) {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	change()
}

func (s *story) play() {
	ctx, cancel := context.WithCancel(s.w.ctx)
	var probes sync.WaitGroup
	defer probes.Wait()
	defer cancel()
	for _, n := range s.w.c.Nodes {
		probes.Go(func() { s.probe(ctx, n) })
	}
	archive, published := s.openArchive(), ""
	if archive != nil {
		published = s.retain(s.author, "state")
	}
	s.setMember(true)
	closeStays := s.connect("stays", 0)
	defer closeStays()
	closeAway := s.connect("away", 0)
	first, direct := s.say(s.author, true, true), s.say(s.author, false, true)
	position := s.say(s.author, false, true)
	s.awaitDevices(position.text)
	closeAway()

	s.recall(direct)
	s.recall(first)
	second := s.say("host", true, true)
	s.say("host", true, true)
	s.setMember(false)
	s.say("host", true, false)
	if s.random.IntN(2) == 0 {
		s.setMember(true)
		s.say("host", true, true)
		s.setMember(false)
	}
	s.recall(second) // no device of the reader is in the group any more
	if s.random.IntN(2) == 0 {
		s.repeat(8, func(ctx context.Context, n *Node) error {
			_, err := n.admin.ForgetUser(ctx, wire.ClientID{ID: s.author})
			return err
		})
		s.removed(position.text)
		s.removed(published)
	}
	if archive != nil {
		s.readArchive(archive)
	}
	last := s.say("host", false, true)
	closeAway = s.connect("away", position.at)
	defer closeAway()
	s.awaitDevices(last.text)
	s.note(func() { s.e.Finished = s.w.ctx.Err() == nil })
}

func (s *story) repeat(changes int64, call func(context.Context, *Node) error) (failures int) {
	return s.w.repeat(s.random, changes, call)
}

func (s *story) setMember(member bool) {
	change := (*admin.Client).RemoveMember
	if member {
		change = (*admin.Client).AddMember
	}
	failures := s.repeat(1, func(ctx context.Context, n *Node) error {
		return change(n.admin, ctx, s.group, wire.ClientID{ID: s.reader})
	})
	s.note(func() {
		s.e.Doubtful = s.e.Doubtful || failures > 0
		if !member {
			s.e.Leaves++
		}
	})
}

// line is a message of a story.
type line struct {
	text    string
	in      admin.ConversationRef // as its author sees it
	seq, at uint64
}

// unique ends a text with a mark that compression leaves as it is. markOf finds that.
func unique(text string) string {
	sum := sha256.Sum256([]byte(text))
	return text + " " + base64.RawURLEncoding.EncodeToString(sum[:12])
}

func markOf(text string) string { return text[len(text)-16:] }

func (s *story) say(from string, inGroup, forReader bool) (l line) {
	s.note(func() {
		l.text = unique(fmt.Sprintf("text %d of %s", len(s.e.Said), s.group))
		s.e.Said = append(s.e.Said, said{l.text, inGroup, forReader})
	})
	to := client.ToClient(s.reader)
	l.in = admin.ConversationRef{User: from, Kind: wire.ToUser, With: s.reader}
	if inGroup {
		to, l.in.Kind, l.in.With = client.ToGroup(s.group), wire.ToGroup, s.group
	}
	s.d.changes.Add(1)
	s.repeat(0, func(ctx context.Context, _ *Node) error {
		c, err := client.Dial(ctx, s.config(from))
		if err != nil {
			return err
		}
		defer closeNow(c)
		r, err := c.SendTo(ctx, to, []byte(l.text), client.KeepOnce(l.text))
		l.seq, l.at = r.Seq, r.At
		return err
	})
	return l
}

func (s *story) recall(l line) {
	s.d.changes.Add(1)
	s.repeat(0, func(ctx context.Context, n *Node) error { return n.admin.Recall(ctx, l.in, l.seq) })
	s.removed(l.text)
}

// removed notes the time, and asks every node at once.
func (s *story) removed(text string) {
	if s.w.ctx.Err() != nil || text == "" {
		return
	}
	s.note(func() { s.e.Removed[text] = s.w.c.history.now() })
	ctx, cancel := context.WithTimeout(s.w.ctx, 300*time.Millisecond)
	defer cancel()
	var asking sync.WaitGroup
	for _, n := range s.w.c.Nodes {
		asking.Go(func() { s.ask(ctx, n) })
	}
	asking.Wait()
}

// probe keeps asking one node, which may be cut off.
func (s *story) probe(ctx context.Context, n *Node) {
	for ctx.Err() == nil {
		s.ask(ctx, n)
		select {
		case <-time.After(300 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// ask notes the texts that a node has of the direct conversation.
func (s *story) ask(ctx context.Context, n *Node) {
	call := s.w.c.history.now()
	page, _ := n.admin.Messages(ctx, admin.ConversationRef{User: s.reader, Kind: wire.ToUser, With: s.author}, admin.MessageQuery{}) // a failure serves nothing
	for _, m := range page.Messages {
		if m.Payload != nil {
			s.note(func() { s.e.Served = append(s.e.Served, servedText{*m.Payload, n.Name, call}) })
		}
	}
}

func (s *story) config(id string) client.Config { return s.w.config(id, s.random) }

// connect logs a device of the reader in.
func (s *story) connect(device string, since uint64) (disconnect func()) {
	id, began := s.reader+"/"+device, s.w.c.history.now()
	hear := func(h heard) {
		h.SessionBegan = began
		s.note(func() { s.e.Devices[id] = append(s.e.Devices[id], h) })
	}
	hear(heard{}) // so that awaitDevices knows the device
	disconnect = func() {}
	s.repeat(0, func(ctx context.Context, _ *Node) error {
		cfg := s.config(id)
		cfg.OnMessage = func(m client.Message) {
			hear(heard{With: cmp.Or(m.Group, m.From), Seq: m.Seq, Message: true, Text: string(m.Payload)})
		}
		cfg.Sync = &client.Sync{Since: since, OnChange: func(c client.Change) {
			if m := c.Recalled; m != nil {
				hear(heard{With: m.With.Name(), Seq: m.Seq, Recall: true, All: m.All})
			}
			if c.Left != nil {
				hear(heard{With: c.Left.With.Name(), Left: true})
			}
		}}
		c, err := client.Dial(ctx, cfg)
		if err == nil {
			disconnect = func() { closeNow(c) }
		}
		return err
	})
	return disconnect
}

// awaitDevices waits until all devices have a text, and so everything before it.
func (s *story) awaitDevices(text string) {
	s.repeat(0, func(context.Context, *Node) (err error) {
		s.note(func() {
			for id, all := range s.e.Devices {
				if !slices.ContainsFunc(all, func(h heard) bool { return h.Text == text }) {
					err = errors.New(id)
				}
			}
		})
		return err
	})
}

// judgeDeletions waits for the last episode, and checks all of them.
func (w *Workload) judgeDeletions(t testing.TB) (wrong []Violation) {
	t.Helper()
	d := &w.deletions
	err := awaitErr(recoverWait, func(context.Context) error {
		if d.running.Load() {
			return errors.New("the last episode does not end")
		}
		return nil
	})
	if err == nil && d.changes.Load() > 0 {
		w.searchBackup(t)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		wrong = append(wrong, Violation{"deleted", fmt.Sprintf("%v: %+v", err, d.episodes[len(d.episodes)-1])})
	}
	for _, e := range d.episodes {
		for _, text := range checkDeleted(e) {
			wrong = append(wrong, Violation{"deleted", text})
		}
	}
	t.Logf("episodes with recalls, leaves and deleted users: %d", len(d.episodes))
	return wrong
}
