package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/work"
)

// DefaultWait is how long a node listens before it founds a cluster.
const DefaultWait = 3 * time.Second

// Conn sends packets to all nodes that may belong to the cluster, including the sender, and
// receives them. Packets may be lost, repeated or reordered. Only one goroutine calls Send, and
// only one calls Receive and Heard. Close makes Send and Receive return net.ErrClosed.
type Conn interface {
	Send(packet []byte) error
	// Receive returns a packet's length, and the sender's address.
	Receive(buf []byte) (n int, from string, err error)
	// Heard says that a packet came from that address. If it was not valid, the sender gets the
	// next announcement, and no more.
	Heard(from string, valid bool)
	Close() error
}

// Config configures an Agent.
type Config struct {
	Key    *Key        // required
	Node   wire.NodeID // required
	Name   string      // the node's label
	Dev    bool        // development mode; nodes of the other mode cannot be joined
	Expect int         // found a cluster only when this many nodes are there; 0: as soon as Wait is over
	Known  bool        // the operator named the nodes, so a member with another secret is no stranger
	Wait   time.Duration
	Host   AnnouncedNode // required
	Conn   Conn          // required; the agent closes it
	Logger *slog.Logger

	Mesh     string // the address that the node advertises
	AwaitAll bool   // found no cluster before every node of a Hosts has answered
	JoinOnly bool   // take no part in a founding
	SeenAt   string // what AnnouncedNode.KeepSeenCluster received in an earlier process
}

// AnnouncedNode is the node that an Agent speaks for. *cluster.Self implements it.
type AnnouncedNode interface {
	// KeepSeenCluster persists that a member was seen, after which the node never founds a cluster.
	KeepSeenCluster(addr string) error
	// Seeking reports a long wait of Seek.
	Seeking(why string)
	// Summary describes the cluster, after Become.
	Summary() Summary
	// IsMember tells whether a node that is up in this node's cluster has this id and address, after Become.
	IsMember(node wire.NodeID, mesh string) bool
	// NewestKey returns a key that a member accepts beside Config.Key, or nil.
	NewestKey() *Key
}

// twoClusters says that the clusters of two members have the same name and secret.
func twoClusters(a, b Announcement) string {
	return fmt.Sprintf("two clusters announce themselves under one name and secret: %016x (node %s, %s) and %016x (node %s, %s); "+
		"`imctl cluster health` on their nodes explains what to do", a.Cluster, a.Name, a.Mesh, b.Cluster, b.Name, b.Mesh)
}

// Agent announces a node and listens to others. Its methods are safe for concurrent use.
type Agent struct {
	cfg   Config
	hosts *Hosts     // cfg.Conn, if the operator listed the nodes
	heard *guard.Log // what others can cause as often as they like
	start time.Time
	kick  chan struct{} // capacity 1: announce soon
	news  chan struct{} // capacity 1: something was heard
	ended chan struct{}
	group sync.WaitGroup
	once  sync.Once

	mu       sync.Mutex
	own      *Key // cfg.Key, that of SetKey, or the spelling that a seeker has adopted
	key      *Key // for announcements: own, or on a member that of the last seeker
	adopted  bool // own has been chosen, so a seeker adopts no further spelling
	book     *book
	rejected map[string]uint64
}

// Open starts an agent. It seeks a cluster until Become is called.
func Open(cfg Config) *Agent {
	cfg.Wait = cmp.Or(cfg.Wait, DefaultWait)
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	a := &Agent{
		cfg: cfg, start: time.Now(), kick: make(chan struct{}, 1), news: make(chan struct{}, 1), ended: make(chan struct{}),
		rejected: map[string]uint64{}, heard: guard.NewLog(cfg.Logger), own: cfg.Key, key: cfg.Key,
	}
	self := Announcement{Node: cfg.Node, Instance: wire.NewID(), Name: cfg.Name, Dev: cfg.Dev, Expect: uint32(cfg.Expect)}
	self.JoinOnly, self.Mesh = cfg.JoinOnly, cfg.Mesh
	a.book = newBook(self, cfg.Wait, 0)
	a.book.known, a.book.seenAt = cfg.Known, cfg.SeenAt
	a.hosts, _ = cfg.Conn.(*Hosts)
	a.group.Go(a.listen)
	a.group.Go(a.announce)
	return a
}

// Close ends the agent and its Conn, and waits for its goroutines. It may be repeated.
func (a *Agent) Close() error {
	var err error
	a.once.Do(func() {
		close(a.ended)
		err = a.cfg.Conn.Close()
	})
	a.group.Wait()
	return err
}

func (a *Agent) now() time.Duration { return time.Since(a.start) }

// announceGap is the shortest time between two announcements.
const announceGap = 50 * time.Millisecond

// announce sends this node's announcements until Close.
func (a *Agent) announce() {
	for {
		a.mu.Lock()
		every := a.book.every()
		msg, key := a.book.compose(a.now()), a.key
		a.mu.Unlock()
		err := a.send(msg, key)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			a.heard.Write(slog.LevelWarn, "send", "this node cannot announce itself on the LAN", "err", err)
		}
		// The random part keeps nodes from sending at the same moment.
		select {
		case <-a.ended:
			return
		case <-time.After(every - time.Duration(rand.Int64N(int64(every)/4+1))):
		case <-a.kick:
			time.Sleep(announceGap)
		}
	}
}

func (a *Agent) send(msg *Announcement, key *Key) error {
	if msg.State == Member {
		msg.Summary = a.cfg.Host.Summary()
		msg.View = msg.View[:min(len(msg.View), maxView-summaryViews)]
	}
	packet, err := key.seal(msg)
	if err != nil {
		return err
	}
	err = a.cfg.Conn.Send(packet)
	if a.hosts != nil && msg.State == Seeking && msg.Expect != expectNever {
		a.hosts.probe()
	}
	return err
}

// listen handles the announcements of others until Close.
func (a *Agent) listen() {
	buf := make([]byte, MaxPacket+1)
	for {
		n, from, err := a.cfg.Conn.Receive(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			a.heard.Write(slog.LevelWarn, "receive", "this node cannot receive announcements on the LAN", "err", err)
			time.Sleep(announceGap)
			continue
		}
		a.take(buf[:n], from)
	}
}

func (a *Agent) isMember() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.book.state == Member
}

// openOther opens a packet that the agent's own key has not sealed. A member tries the key of a new secret. A seeker
// keeps the secret that it started with, and tries its other spellings.
func (a *Agent) openOther(packet []byte) (msg *Announcement, key *Key, err error) {
	if a.isMember() {
		key = cmp.Or(a.cfg.Host.NewestKey(), a.Key())
		msg, err = key.open(packet)
		return msg, key, err
	}
	a.mu.Lock() // the sender may be a member, so Seek must not decide during the derivations
	defer a.mu.Unlock()
	for key = range a.own.Spellings() {
		if msg, err = key.open(packet); !errors.Is(err, errSecret) {
			break
		}
	}
	// Nodes of 0.10.0 know only their own spelling. A seeker changes over once, so that all seekers come to agree.
	if err == nil && a.book.state == Seeking && !a.adopted {
		a.own, a.key, a.adopted = key, key, true
	}
	return msg, key, err
}

// Key returns the key with which this node bootstraps a cluster, or announces itself as a member.
func (a *Agent) Key() *Key {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.own
}

func (a *Agent) take(packet []byte, from string) {
	key := a.Key()
	msg, err := key.open(packet)
	if errors.Is(err, errSecret) {
		msg, key, err = a.openOther(packet)
	}
	if err == nil && (msg.Summary.Serving || msg.Summary.Superseded || msg.Summary.Offer != 0) && a.isMember() {
		msg.stranger = msg.Node == a.cfg.Node || !a.cfg.Host.IsMember(msg.Node, msg.Mesh)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.rejected[err.Error()]++
		if errors.Is(err, errSecret) || errors.Is(err, errVersion) {
			a.book.hearAlien(msg.State, from, err, a.now())
			a.heard.Write(slog.LevelWarn, err.Error(), "an announcement was ignored", "reason", alienError(a.book.alien))
			if msg.State == Seeking && a.book.state != Seeking {
				a.cfg.Conn.Heard(from, false)
				work.Wake(a.kick) // the sender might found another cluster
			}
		}
		return
	}
	msg.key = key
	if msg.State == Seeking && a.book.state == Member {
		a.key = key
	}
	a.cfg.Conn.Heard(from, true)
	if msg.Introduces != "" && a.hosts != nil && a.book.state == Seeking {
		a.hosts.greet(msg.Introduces)
	}
	answer := a.book.hear(msg, from, a.now())
	for _, p := range a.book.foreign(a.now()) {
		ours := Announcement{Name: a.cfg.Name, Mesh: a.book.mesh, Cluster: a.book.cluster}
		a.heard.Write(slog.LevelError, "two clusters", twoClusters(ours, p))
	}
	if answer {
		work.Wake(a.kick)
	}
	work.Wake(a.news)
}

// Seek waits until this node can join a cluster, and returns members of that cluster. If there are
// none, this node has to found the cluster, and announces that it does. So the caller must found it
// and then call Become, or call Close. Only one goroutine may seek.
//
// Errors tell a person what is wrong: another secret or version, or a copied data
// folder. Seek also ends with ctx.
func (a *Agent) Seek(ctx context.Context) (members []Announcement, err error) {
	const tellEvery = 10 * time.Second
	told := time.Now().Add(a.cfg.Wait - tellEvery) // the first message comes when the usual time is over
	tick := time.NewTicker(max(a.cfg.Wait/50, 5*time.Millisecond))
	defer tick.Stop()
	for {
		v := a.decide()
		switch {
		case v.err != nil:
			return nil, v.err
		case v.found:
			work.Wake(a.kick) // all nodes should know at once
			return nil, nil
		case len(v.members) > 0:
			return v.members, nil
		}
		if time.Since(told) >= tellEvery {
			told = time.Now()
			a.report(v.why)
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("looking for cluster %q: %w; last: %s", a.cfg.Key.Cluster(), context.Cause(ctx), v.why)
		case <-a.ended:
			return nil, net.ErrClosed
		case <-tick.C:
		case <-a.news:
		}
	}
}

// decide takes note of any sign that the cluster exists, and returns the next step.
func (a *Agent) decide() decision {
	probed := ""
	if a.hosts != nil {
		probed = a.hosts.member()
	}
	unanswered := a.cfg.AwaitAll && a.silence() != ""
	a.mu.Lock()
	before := a.book.seenAt
	seenAt := cmp.Or(before, a.book.sighting())
	a.book.seenAt, a.book.probed, a.book.unanswered = seenAt, probed, unanswered
	v := a.book.decide(a.now())
	a.mu.Unlock()
	if seenAt != before {
		v.err = errors.Join(v.err, a.cfg.Host.KeepSeenCluster(seenAt))
	}
	return v
}

// silence names the listed nodes that have not answered, or is empty.
func (a *Agent) silence() string {
	if a.hosts == nil {
		return ""
	}
	a.mu.Lock()
	advertised := []string{a.cfg.Mesh}
	for _, p := range a.book.peers {
		advertised = append(advertised, p.Mesh)
	}
	a.mu.Unlock()
	return a.hosts.silence(advertised)
}

func (a *Agent) report(why string) {
	if silence := a.silence(); silence != "" {
		why += "; " + silence
	}
	a.cfg.Host.Seeking(why)
}

// Become announces this node as a member that can be joined at that mesh address.
func (a *Agent) Become(cluster uint64, caHash [32]byte, mesh string) {
	a.mu.Lock()
	a.book.become(cluster, caHash, mesh)
	a.mu.Unlock()
	work.Wake(a.kick)
}

// SetKey replaces Config.Key. The new key must be for the same cluster name.
func (a *Agent) SetKey(key *Key) {
	a.mu.Lock()
	a.own, a.key, a.adopted = key, key, true
	a.mu.Unlock()
	work.Wake(a.kick)
}

// Members lists the other known members of this node's cluster.
func (a *Agent) Members() []Announcement {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.book.expire(a.now())
	var out []Announcement
	for _, p := range a.book.peers {
		if p.State == Member && p.Cluster == a.book.cluster {
			out = append(out, p.Announcement)
		}
	}
	return out
}

// Foreign lists the running members of other clusters with the same name and secret, and of copies of this one.
func (a *Agent) Foreign() []Announcement {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.book.foreign(a.now())
}

// AnnounceSoon sends the next announcement early, because the summary has changed.
func (a *Agent) AnnounceSoon() { work.Wake(a.kick) }

// Rejected counts the announcements that were not accepted, by reason.
func (a *Agent) Rejected() map[string]uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.rejected)
}
