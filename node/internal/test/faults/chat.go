package faults

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/client"
)

// chatters write to each other and to chatGroup, and revise what was said.
var chatters = []string{"ann", "ben", "cyd"}

const chatGroup = "kitchen"

// chat is the part of a workload about revisions: edits, reactions and streams, with recalls and read marks.
type chat struct {
	working atomic.Int32 // chatters and streams that have not ended
	screens []*screen

	mu    sync.Mutex // also guards the posts
	posts []*post
	marks map[seat]uint64 // the highest acknowledged read marks

	repeats int      // rounds that were played to their end, see repeats.go
	undone  []string // what went wrong in them
}

func (c *chat) note(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
}

// partners returns the names of a chatter's conversations.
func partners(user string) []string {
	return append(slices.DeleteFunc(slices.Clone(chatters), func(other string) bool { return other == user }), chatGroup)
}

func chatAddress(with string) client.Address {
	if with == chatGroup {
		return client.ToGroup(with)
	}
	return client.ToUser(with)
}

// startChat lets the chatters join their group, and starts them and their devices.
func (w *Workload) startChat(t testing.TB) {
	t.Helper()
	w.chat.marks = map[seat]uint64{}
	defer w.startRepeats()
	for i, user := range chatters {
		c := &chatter{w: w, user: user, random: rand.New(rand.NewPCG(w.c.Seed, uint64(i)+8000))}
		c.sdk = w.c.Dial(t, user+"/hand", w.nodesFrom(c.random)...)
		w.c.changes.Add(1)
		w.c.Await(t, user+" to join the chat", startWait, func(ctx context.Context) error { return c.sdk.JoinForGood(ctx, chatGroup) })
		w.chat.working.Add(1)
		defer w.wg.Go(c.run) // once all are members
		for _, habit := range []habit{staying, leaving, reloading, dawdling} {
			w.addScreen(user, habit)
		}
	}
	if w.o.rivals {
		w.chat.working.Add(1)
		w.wg.Go(w.compete)
	}
}

// chatter makes the changes of one user, one after another. Only its streams run beside them.
type chatter struct {
	w      *Workload
	user   string
	random *rand.Rand
	sdk    *client.Client
	texts  int // so far
}

func (c *chatter) run() {
	c.talk()
	c.w.chat.working.Add(-1)
	<-c.w.ctx.Done() // its streams may still need the Client
	closeNow(c.sdk)
}

func (c *chatter) talk() {
	for c.w.conversations.talking.Err() == nil {
		switch k := c.random.IntN(100); {
		case k < 15:
			c.say()
		case k < 25:
			c.stream()
		case k < 45:
			c.edit()
		case k < 85:
			c.react()
		case k < 89:
			c.recall()
		default:
			c.markRead()
		}
		c.w.rest(c.random, 150*time.Millisecond)
	}
}

// text returns a text that no other message has.
func (c *chatter) text() string {
	c.texts++
	return fmt.Sprintf("%s says %d%s", c.user, c.texts, strings.Repeat("é", c.random.IntN(200)))
}

// pick returns one of the latest posts that fit and that the user can read, or nil.
func (c *chatter) pick(fits func(*post) bool) (picked *post) {
	c.w.chat.note(func() {
		var recent []*post
		for _, p := range slices.Backward(c.w.chat.posts) {
			if p.seatOf(c.user).With != "" && !p.Recalled && fits(p) && len(recent) < 6 {
				recent = append(recent, p)
			}
		}
		if len(recent) > 0 {
			picked = recent[c.random.IntN(len(recent))]
		}
	})
	return picked
}

func anyPost(*post) bool { return true }

// repeat calls until the cluster has acknowledged the change, or has refused it because p was recalled.
// p may be nil.
func (c *chatter) repeat(p *post, call func(context.Context) error) (acknowledged bool) {
	c.w.repeat(c.random, 1, func(ctx context.Context, _ *Node) error {
		if c.sdk.Err() != nil {
			next, err := c.w.c.TryDial(c.user+"/hand", dialWait, c.w.nodesFrom(c.random)...)
			if err != nil {
				return err
			}
			c.sdk = next
		}
		err := call(ctx)
		acknowledged = err == nil
		c.w.chat.note(func() {
			if p != nil && p.Recalled {
				err = nil
			}
		})
		return err
	})
	return acknowledged
}

func (c *chatter) newPost(text string) *post {
	with := partners(c.user)
	return &post{Author: c.user, To: with[c.random.IntN(len(with))], Text: text, Reactions: map[reaction]bool{}}
}

func (c *chatter) publish(p *post) {
	c.w.chat.note(func() { c.w.chat.posts = append(c.w.chat.posts, p) })
}

func (c *chatter) say() {
	p := c.newPost(c.text())
	if c.repeat(nil, func(ctx context.Context) error {
		r, err := c.sdk.SendTo(ctx, chatAddress(p.To), []byte(p.Text), client.KeepOnce(p.Text))
		p.Seq = r.Seq
		return err
	}) {
		c.publish(p)
	}
}

// stream opens a message, and writes its pieces in the background. Some authors fall silent.
func (c *chatter) stream() {
	p, silent := c.newPost(c.text()), c.random.IntN(5) == 0
	p.Unfinished = true
	ctx, fallSilent := context.WithCancel(c.w.ctx)
	var s *client.Stream
	if !c.repeat(nil, func(context.Context) (err error) {
		s, err = c.sdk.Stream(ctx, chatAddress(p.To), client.KeepOnce(p.Text))
		return err
	}) {
		fallSilent()
		return
	}
	p.Seq = s.Seq()
	text, random := []byte(p.Text), rand.New(rand.NewPCG(c.random.Uint64(), 1))
	c.publish(p)
	c.w.chat.working.Add(1)
	c.w.wg.Go(func() {
		defer c.w.chat.working.Add(-1)
		defer fallSilent()
		for piece := range slices.Chunk(text, 15+random.IntN(50)) {
			c.w.c.changes.Add(1)
			_, _ = s.Write(piece) // Close returns the error too
			c.w.rest(random, 150*time.Millisecond)
		}
		if silent {
			fallSilent()
		}
		err := s.Close()
		c.w.chat.note(func() { p.Unfinished = err != nil })
	})
}

func (c *chatter) edit() {
	p, text := c.pick(func(p *post) bool { return p.Author == c.user && !p.Unfinished }), c.text()
	if p != nil && c.repeat(p, func(ctx context.Context) error { return c.sdk.Edit(ctx, chatAddress(p.To), p.Seq, []byte(text)) }) {
		c.w.chat.note(func() { p.Text, p.Edited = text, true })
	}
}

func (c *chatter) react() {
	p := c.pick(anyPost)
	if p == nil {
		return
	}
	r, set := reaction{c.user, []string{"👍", "ok"}[c.random.IntN(2)]}, c.random.IntN(3) > 0
	change := (*client.Client).Unreact
	if set {
		change = (*client.Client).React
	}
	with := chatAddress(p.seatOf(c.user).With)
	if c.repeat(p, func(ctx context.Context) error { return change(c.sdk, ctx, with, p.Seq, r.Key) }) {
		c.w.chat.note(func() { p.Reactions[r] = set })
	}
}

func (c *chatter) recall() {
	if p := c.pick(func(p *post) bool { return p.Author == c.user }); p != nil {
		c.w.chat.note(func() { p.Recalled = true }) // first, because others are refused before the answer is here
		c.repeat(nil, func(ctx context.Context) error { return c.sdk.Recall(ctx, chatAddress(p.To), p.Seq) })
	}
}

func (c *chatter) markRead() {
	p := c.pick(anyPost)
	if p == nil {
		return
	}
	in := p.seatOf(c.user)
	if c.repeat(nil, func(ctx context.Context) error { return c.sdk.MarkRead(ctx, chatAddress(in.With), p.Seq) }) {
		c.w.chat.note(func() { c.w.chat.marks[in] = max(c.w.chat.marks[in], p.Seq) })
	}
}

const (
	// catchUpWait is how long the devices may differ from the store once nothing changes.
	catchUpWait = 30 * time.Second
	// silenceWait is long enough for the store to end the streams of silent authors.
	silenceWait = 40 * time.Second
)

// judgeChat waits for the chatters to end, and for the devices to catch up.
func (w *Workload) judgeChat(t testing.TB) []Violation {
	t.Helper()
	if len(w.chat.screens) == 0 {
		return nil
	}
	w.c.Await(t, "the chatters to end", recoverWait, func(context.Context) error {
		if n := w.chat.working.Load(); n > 0 {
			return fmt.Errorf("%d chatters and streams still work", n)
		}
		return nil
	})
	e := chatEvidence{Posts: w.chat.posts, Marks: w.chat.marks, SilenceOver: w.o.awaitSilence}
	patience := catchUpWait
	if e.SilenceOver {
		patience += silenceWait
	}
	var wrong []string
	random := rand.New(rand.NewPCG(w.c.Seed, 8100))
	for end := w.c.history.now() + patience; ; w.c.Wait(time.Second) {
		if err := w.collectChat(&e, random); err != nil {
			wrong = []string{"the store cannot be read: " + err.Error()}
		} else {
			wrong = checkChat(&e)
		}
		if len(wrong) == 0 || w.c.history.now() > end {
			break
		}
	}
	t.Logf("messages of the chat: %d, on %d devices", len(e.Posts), len(e.Devices))
	t.Logf("changes that were repeated after a later one: %d", w.chat.repeats)
	return violations("chat", append(wrong, w.chat.undone...))
}

// collectChat notes what the store and the devices show now.
func (w *Workload) collectChat(e *chatEvidence, random *rand.Rand) error {
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	e.Store, e.Devices = map[seat]shown{}, map[string]map[seat]shown{}
	for _, user := range chatters {
		c, err := w.c.TryDial(user+"/history", dialWait, w.nodesFrom(random)...)
		if err != nil {
			return err
		}
		threads, err := loadThreads(ctx, c, user)
		if closeNow(c); err != nil {
			return err
		}
		for with, th := range threads {
			e.Store[seat{user, with}] = shown{Messages: th.texts(), Read: th.head.Read, Unread: th.head.Unread}
		}
	}
	for _, s := range w.chat.screens {
		e.Devices[s.id] = s.shows()
	}
	return nil
}

// partnerOf returns the name of a message's conversation, as user sees it.
func partnerOf(m *client.Message, user string) string {
	if from := userOf(m.From); from != user {
		return cmp.Or(m.Group, from)
	}
	return cmp.Or(m.Group, userOf(m.To))
}

func userOf(id string) string {
	user, _, _ := strings.Cut(id, "/")
	return user
}
