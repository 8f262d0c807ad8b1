package faults

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"imroute/node/client"
)

// habit is how a device of the chat behaves.
type habit string

const (
	staying   habit = "stays"   // it keeps one Client
	leaving   habit = "leaves"  // it goes away, and continues after its last message
	reloading habit = "reloads" // it forgets everything, and begins again with History
	dawdling  habit = "dawdles" // it takes its messages with Receive, and often pauses
)

// screen is a device of a chatter. It builds its view as the manual tells applications to.
type screen struct {
	w        *Workload
	user, id string
	habit    habit
	random   *rand.Rand

	mu       sync.Mutex
	run      int // number of the present Client: an earlier one may still report something
	position uint64
	threads  map[string]*thread // by partner; nil while History loads them
	held     []func()           // the news that came meanwhile
}

// thread is what a device knows of a conversation.
type thread struct {
	head     client.Conversation // as the cluster last reported it
	read     uint64
	messages map[uint64]*client.Message
}

func newThreads(user string) map[string]*thread {
	threads := map[string]*thread{}
	for _, with := range partners(user) {
		threads[with] = &thread{messages: map[uint64]*client.Message{}}
	}
	return threads
}

// loadThreads reads all conversations of a chatter from the store.
func loadThreads(ctx context.Context, c *client.Client, user string) (map[string]*thread, error) {
	threads := newThreads(user)
	list, err := c.Conversations(ctx, client.ListPage{})
	if err != nil {
		return nil, err
	}
	for _, s := range list.Conversations {
		threads[s.With.Name()].setHead(s.Conversation)
	}
	for with, th := range threads {
		const limit = 100
		for before, more := uint64(0), true; more; {
			page, err := c.History(ctx, chatAddress(with), client.Page{Before: before, Limit: limit})
			if err != nil {
				return nil, err
			}
			for _, m := range page {
				th.add(m)
			}
			if more = len(page) > 0 && page[0].Seq > 1; more {
				before = page[0].Seq
			}
		}
	}
	return threads, nil
}

func (th *thread) setHead(head client.Conversation) {
	th.head, th.read = head, max(th.read, head.Read)
}

// add takes a message, unless the thread has it from History.
func (th *thread) add(m client.Message) {
	if th.messages[m.Seq] == nil || m.Recalled {
		th.messages[m.Seq] = &m
	}
}

// unread counts the messages of others after the read mark.
func (th *thread) unread(user string) (count int) {
	for seq, m := range th.messages {
		if seq > th.read && !m.Recalled && userOf(m.From) != user {
			count++
		}
	}
	return count
}

func (th *thread) texts() map[uint64]shownText {
	texts := map[uint64]shownText{}
	for seq, m := range th.messages {
		texts[seq] = textOf(m)
	}
	return texts
}

func (w *Workload) addScreen(user string, h habit) {
	random := rand.New(rand.NewPCG(w.c.Seed, uint64(len(w.chat.screens))+8200))
	s := &screen{w: w, user: user, id: user + "/" + string(h), habit: h, random: random, threads: newThreads(user)}
	w.chat.screens = append(w.chat.screens, s)
	w.wg.Go(func() {
		for w.ctx.Err() == nil {
			s.visit()
			w.rest(random, time.Second)
		}
	})
}

// visit is the life of one Client. Once the chatters have stopped, the device stays, so that a reload
// cannot hide what it has missed.
func (s *screen) visit() {
	cfg, run := s.config()
	ctx, cancel := context.WithTimeout(s.w.ctx, dialWait)
	defer cancel()
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return
	}
	defer closeNow(c)
	switch s.habit {
	case dawdling:
		s.receive(c, run)
		return
	case reloading:
		if !s.load(ctx, c) {
			return
		}
	}
	for c.Err() == nil && s.w.ctx.Err() == nil {
		s.w.rest(s.random, 3*time.Second)
		if s.habit != staying && s.w.conversations.talking.Err() == nil {
			return
		}
	}
}

// config begins a new run.
func (s *screen) config() (_ client.Config, run int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.run++
	run = s.run
	if s.habit == reloading {
		s.threads, s.held, s.position = nil, nil, 0
	}
	cfg := s.w.config(s.id, s.random)
	cfg.Sync = &client.Sync{
		Since: s.position, FromNow: s.habit == reloading, Limit: 1000,
		OnChange:   func(c client.Change) { s.handle(run, func() { s.change(c) }) },
		OnRevision: func(r client.Revision) { s.handle(run, func() { s.revise(r) }) },
	}
	if s.habit == dawdling {
		cfg.ReceiveBuffer = 1024
	} else {
		cfg.OnMessage = func(m client.Message) { s.handle(run, func() { s.message(m) }) }
	}
	return cfg, run
}

func (s *screen) receive(c *client.Client, run int) {
	for {
		m, err := c.Receive(s.w.ctx)
		if err != nil {
			return
		}
		s.handle(run, func() { s.message(m) })
		if s.random.IntN(8) == 0 {
			s.w.rest(s.random, 2*time.Second)
		}
	}
}

func (s *screen) load(ctx context.Context, c *client.Client) (loaded bool) {
	threads, err := loadThreads(ctx, c, s.user)
	if err != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.threads = threads
	for _, news := range s.held {
		news()
	}
	s.held = nil
	return true
}

// handle calls news with the lock, as soon as the device has its threads.
func (s *screen) handle(run int, news func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case run != s.run:
	case s.threads == nil:
		s.held = append(s.held, news)
	default:
		news()
	}
}

func (s *screen) message(m client.Message) {
	s.position = m.At
	s.threads[partnerOf(&m, s.user)].add(m)
}

func (s *screen) revise(r client.Revision) {
	if m := s.threads[r.With.Name()].messages[r.Seq]; m != nil {
		m.Apply(&r)
	}
}

func (s *screen) change(c client.Change) {
	switch {
	case c.Conversation != nil:
		s.threads[c.Conversation.With.Name()].setHead(*c.Conversation)
	case c.Read != nil && userOf(c.Read.From) == s.user:
		th := s.threads[c.Read.With.Name()]
		th.read = max(th.read, c.Read.Seq)
	case c.Recalled != nil:
		if m := s.threads[c.Recalled.With.Name()].messages[c.Recalled.Seq]; m != nil {
			*m = client.Message{From: m.From, Seq: m.Seq, Recalled: true}
		}
	}
}

func (s *screen) shows() map[seat]shown {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[seat]shown{}
	for with, th := range s.threads {
		all[seat{s.user, with}] = shown{Messages: th.texts(), Read: th.read, Unread: th.unread(s.user)}
	}
	return all
}
