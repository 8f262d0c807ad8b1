package bench

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// What each client of a crowd does on average. docs/operate/sizing.md assumes the same.
const (
	liveEvery    = time.Minute
	storedEvery  = 5 * time.Minute
	loginEvery   = 30 * time.Minute
	crowdPayload = 300
)

// crowd is the clients of one generator. They are spread over all nodes and talk among themselves,
// so the generator sees both ends of every message.
type crowd struct {
	*fleet // while they talk, mu guards its clients
	share  crowdShare
	quiet  atomic.Bool    // ends talk
	busy   sync.WaitGroup // talk, and the messages and logins that it began

	mu       sync.Mutex // never held while calling a client
	members  []crowdMember
	messages []crowdMessage // by number
	victim   string
	tally    crowdReport // since the last stepTally
	verdict  crowdReport // of the whole run
}

type crowdMember struct {
	node     string // of its last session; empty after it has logged out
	addr     string // of its last session, where it logs in again
	up       bool
	returned bool // from the victim
	logouts  int
}

func newCrowd(share crowdShare) *crowd {
	return &crowd{
		fleet: newFleet(share.Clients, "c"), share: share, members: make([]crowdMember, share.Clients),
		tally: newCrowdReport(), verdict: newCrowdReport(),
	}
}

func (c *crowd) endTalk() {
	c.quiet.Store(true)
	c.busy.Wait()
}

func (c *crowd) close() {
	c.endTalk()
	c.fleet.close()
}

func (c *crowd) configure(i int, cfg *client.Config) {
	addrs, number := c.share.Addrs, c.share.First+i
	home := number % len(addrs)
	c.mu.Lock()
	logouts := c.members[i].logouts
	if last := slices.Index(addrs, c.members[i].addr); last >= 0 {
		home = last
	}
	c.mu.Unlock()
	*cfg = client.Config{
		Client: c.id(i), Addrs: slices.Concat(addrs[home:], addrs[:home]),
		DialContext: sourceDialer(addrs[home], number), Timeout: sendTimeout,
		BackoffMin: c.share.Backoff, BackoffMax: c.share.Backoff,
		OnMessage: func(m client.Message) { c.received(i, logouts, m.Payload) },
		OnState:   func(s client.State) { c.changed(i, logouts, s) },
	}
}

// changed follows the state of the client that member i got after that many logouts.
func (c *crowd) changed(i, logouts int, s client.State) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := &c.members[i]
	switch {
	case m.logouts != logouts:
	case s.Kind == client.Connected:
		if c.ofVictimLocked(m) && s.Node != c.victim {
			m.returned = true
			c.tally.Back = append(c.tally.Back, time.Now())
		}
		m.node, m.addr, m.up = s.Node, s.Addr, true
	case s.Kind == client.Closed && m.up:
		m.up = false
		switch {
		case c.ofVictimLocked(m):
		case s.Code == wire.Superseded, s.Code == wire.IdleTimeout && s.Retrying && s.After == 0: // by the client's own spare login
			c.verdict.Switched++
		default:
			c.verdict.Faults["sessions of running nodes ended ("+s.Code.String()+")"]++
		}
	}
}

func (c *crowd) ofVictimLocked(m *crowdMember) bool { return c.victim != "" && m.node == c.victim }

// talkTick is the time between two looks at what is due.
const talkTick = 5 * time.Millisecond

// talk is an open loop: it keeps its rates however slowly the cluster answers.
func (c *crowd) talk(ctx context.Context) {
	random := rand.New(rand.NewPCG(1, uint64(c.share.First)))
	began, n := time.Now(), c.share.Clients
	due := func(every time.Duration) int {
		return int(time.Since(began).Seconds() / every.Seconds() * float64(n) * c.share.Activity)
	}
	send := func(keep bool) {
		from := random.IntN(n)
		c.send(from, (from+1+random.IntN(n-1))%n, keep)
	}
	var live, stored, logins int
	for !c.quiet.Load() && kit.Pause(ctx, talkTick) == nil {
		for end := due(liveEvery); live < end; live++ {
			send(false)
		}
		for end := due(storedEvery); stored < end; stored++ {
			send(true)
		}
		for end := due(loginEvery); logins < end; logins++ {
			i := random.IntN(n)
			c.busy.Go(func() { c.loginAgain(ctx, i) })
		}
	}
}

// send skips a message if one of the two members has logged out.
func (c *crowd) send(from, to int, keep bool) {
	c.mu.Lock()
	sender, number := c.clients[from], len(c.messages)
	if sender == nil || c.clients[to] == nil {
		c.mu.Unlock()
		return
	}
	c.messages = append(c.messages, crowdMessage{from: from, to: to})
	c.mu.Unlock()

	address, ack, opts := client.ToClient(c.id(to)), wire.AckClient, []client.SendOption(nil)
	if keep {
		address, ack, opts = client.ToUser(c.id(to)), wire.AckOwner, []client.SendOption{client.Keep()}
	}
	c.busy.Add(1)
	done := func(r client.Result) {
		c.answered(number, r)
		c.busy.Done()
	}
	if _, err := sender.SendToAsync(address, crowdText(number), ack, 0, done, opts...); err != nil {
		done(client.Result{Code: wire.Unavailable}) // it never left
	}
}

// loginAgain replaces the client of a member, unless that is busy with a login already.
func (c *crowd) loginAgain(ctx context.Context, i int) {
	c.mu.Lock()
	m, old := &c.members[i], c.clients[i]
	if old == nil || !m.up || c.ofVictimLocked(m) {
		c.mu.Unlock()
		return
	}
	*m = crowdMember{addr: m.addr, logouts: m.logouts + 1}
	c.clients[i] = nil
	c.mu.Unlock()

	closing, cancel := context.WithTimeout(ctx, closeMost)
	_ = old.Close(closing) // its messages report their own failures
	cancel()
	var cfg client.Config
	c.configure(i, &cfg)
	began := time.Now()
	next, err := login(ctx, &Target{}, cfg, max(c.share.Most, time.Minute+2*c.share.Backoff))

	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.verdict.Faults["logins failed ("+codeOf(err)+")"]++
		return
	}
	c.clients[i] = next
	c.tally.Logins = append(c.tally.Logins, time.Since(began))
}

func (c *crowd) takeTally(victim string) crowdReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.tally
	r.Away = c.awayLocked()
	c.tally, c.victim = newCrowdReport(), cmp.Or(victim, c.victim)
	return r
}

// awayLocked counts the members whose last session was at the victim.
func (c *crowd) awayLocked() (n int64) {
	for i := range c.members {
		if c.ofVictimLocked(&c.members[i]) {
			n++
		}
	}
	return n
}

func (c *crowd) awaitReturns(ctx context.Context, most time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	for back := 0; back < len(c.members) && kit.Pause(ctx, 100*time.Millisecond) == nil; {
		c.mu.Lock()
		for back < len(c.members) && !c.ofVictimLocked(&c.members[back]) {
			back++
		}
		c.mu.Unlock()
	}
}
