package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh"
	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/cluster/discover"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
)

// Values of Discover.Mode.
const (
	DiscoverLAN  = "lan"  // by multicast on the local network
	DiscoverJoin = "join" // at the addresses of Config.Join
	DiscoverOff  = "off"
)

// Discover says how a node finds its cluster by a name and a secret; see package discover. A member
// remembers both in its data folder, and announces itself so that other nodes find it.
type Discover struct {
	Mode       string        // DiscoverLAN, DiscoverJoin, DiscoverOff, or empty: as the data folder says, else off
	Cluster    string        // the cluster's name; required unless the data folder has it
	Secret     string        // shared by all nodes, at least 16 characters; required like Cluster. White space at its ends is ignored
	Expect     int           // found a cluster only when this many nodes are there; 0: all of Config.Join, or any on a LAN
	Wait       time.Duration // how long to listen before founding; default 3 s
	Interfaces []string      // by name; default: all
	Port       int           // UDP; default discover.DefaultPort

	// Founders says which nodes with this setting may found the cluster: "any" (the default),
	// "listed" for those whose advertised mesh address is among the addresses to join, or "none".
	Founders string

	// Listen opens the network; default discover.ListenLAN.
	Listen func(discover.LANConfig) (discover.Conn, error)

	// SecretFile is the file from which the caller has read Secret, if any. Once it has another secret,
	// nodes can join with either.
	SecretFile string
}

// Validate fills in the defaults and names the field at fault.
func (d *Discover) Validate() error {
	switch {
	case d.Mode != "" && d.Mode != DiscoverOff && !d.Seeks():
		return fmt.Errorf("discover is %q: want %s, %s or %s", d.Mode, DiscoverLAN, DiscoverJoin, DiscoverOff)
	case d.Expect < 0 || d.Expect > 1000:
		return fmt.Errorf("bootstrap-expect is %d: want 0 to 1000", d.Expect)
	case !slices.Contains([]string{"", "any", "listed", "none"}, d.Founders):
		return fmt.Errorf("founders is %q: want any, listed or none", d.Founders)
	case d.Founders == "listed" && d.Mode == DiscoverLAN:
		return errors.New("founders is listed, but --discover lan has no list: use --join")
	case d.Port < 0 || d.Port > 65535:
		return fmt.Errorf("discover-port is %d: want 1 to 65535", d.Port)
	}
	d.Wait = cmp.Or(d.Wait, discover.DefaultWait)
	if d.Wait < 100*time.Millisecond || d.Wait > 10*time.Minute {
		return fmt.Errorf("discover-wait is %v: want 100ms to 10m", d.Wait)
	}
	if d.Listen == nil {
		d.Listen = func(c discover.LANConfig) (discover.Conn, error) { return discover.ListenLAN(c) }
	}
	if !d.Seeks() {
		return nil
	}
	if d.Cluster != "" {
		if err := discover.CheckCluster(d.Cluster); err != nil {
			return err
		}
	}
	if d.Secret != "" {
		return discover.CheckSecret(d.Secret)
	}
	return nil
}

// Choose selects DiscoverJoin if there are addresses and a secret, and no mode.
func (d *Discover) Choose(join []string) {
	if d.Mode == "" && len(join) > 0 && d.Cluster+d.Secret != "" {
		d.Mode = DiscoverJoin
	}
}

// Seeks tells whether a new node looks for its cluster, and may found it.
func (d *Discover) Seeks() bool { return d.Mode == DiscoverLAN || d.Mode == DiscoverJoin }

// awaitsAll tells whether a founding needs an answer from every address to join. Any silent one may be a member that
// restarts.
func (d *Discover) awaitsAll() bool {
	return d.Expect == 0 && d.Mode == DiscoverJoin && d.Founders != "none"
}

// expect is the number of nodes that found a cluster together. On a LAN, those that are there after Wait suffice. With
// known addresses it takes two, so that a node which lists only itself founds nothing after the loss of its disk.
func (d *Discover) expect() int {
	if d.awaitsAll() {
		return 2
	}
	return d.Expect
}

// joinsByName tells whether an address to join is a dns: entry, which may stand for any nodes.
func (c *Config) joinsByName() bool {
	return slices.ContainsFunc(c.Join, func(entry string) bool { return strings.HasPrefix(entry, discover.DNSPrefix) })
}

// checkKey returns why no key can be derived from the name and the secret, unless neither was given.
func (d *Discover) checkKey() error {
	switch {
	case d.Cluster == "" && d.Secret == "":
		return nil
	case d.Cluster == "" || d.Secret == "":
		return errors.New("--cluster and --secret belong together: give both")
	}
	return errors.Join(discover.CheckCluster(d.Cluster), discover.CheckSecret(d.Secret))
}

// key derives the key, which is slow. It returns nil if neither name nor secret was given.
func (d *Discover) key() (*discover.Key, error) {
	if err := d.checkKey(); err != nil || d.Secret == "" {
		return nil, err
	}
	return discover.NewKey(d.Cluster, d.Secret)
}

// lan is this node's place in the discovery on the LAN.
type lan struct {
	key   *discover.Key   // that the node starts with; nil on a node that does not discover others
	agent *discover.Agent // nil on a node that neither listens nor announces itself
	addr  string          // at which the node can be joined; empty before Announce

	// given derives the key of this start's secret, once. It is nil unless key comes from the data
	// folder and may belong to a former secret.
	given func() *discover.Key
	file  secretFile

	// Set by Attach.
	storeVersions func() raftfsm.Versions
	lease         *ownership.Lease

	// The ids of the offer that this node has made, and of the one that it has accepted last; 0: none. See give_way.go.
	offer, accepted atomic.Uint64
}

// listen opens the agent, which hears other nodes and announces this one.
func (s *Self) listen() error {
	d := &s.cfg.Discover
	conn, err := s.announceTo()
	if err != nil {
		return err
	}
	name, dev := s.cfg.Name, s.cfg.Dev
	if s.Shared != nil {
		name, dev = s.Name, s.Shared.Dev
	}
	s.lan.agent = discover.Open(discover.Config{
		Key: s.lan.key, Node: s.ID, Name: name, Dev: dev, Expect: d.expect(), Wait: d.Wait,
		Known: d.Mode == DiscoverJoin, Mesh: s.cfg.Mesh, AwaitAll: d.awaitsAll(),
		Host: s, Conn: conn, Logger: s.cfg.Log.With("part", "discovery"),

		JoinOnly: d.Founders == "none" || d.Founders == "listed" && !s.isListed(),
		SeenAt:   s.seenCluster(),
	})
	return nil
}

// isListed tells whether this node is among those to join.
func (s *Self) isListed() bool {
	if s.cfg.joinsByName() {
		return true
	}
	addrs, _ := discover.Expand(context.Background(), nil, s.cfg.Join) // only adds default ports
	return slices.Contains(addrs, s.cfg.Mesh)
}

// announceTo opens the way to the other nodes.
func (s *Self) announceTo() (discover.Conn, error) {
	d := &s.cfg.Discover
	if d.Mode == DiscoverJoin {
		return discover.ListenHosts(s.cfg.Join, s.cfg.Bind, s.cfg.ListenPacket)
	}
	host, _, err := net.SplitHostPort(s.cfg.Mesh)
	if err != nil {
		return nil, err
	}
	ip := net.ParseIP(host)
	return d.Listen(discover.LANConfig{
		Interfaces: d.Interfaces, Port: d.Port, Loopback: host == "localhost" || ip != nil && ip.IsLoopback(),
	})
}

// discover finds the cluster and joins it, or founds it. That can take until ctx ends.
func (s *Self) discover(ctx context.Context) (err error) {
	d := &s.cfg.Discover
	if s.lan.key, err = d.key(); err != nil {
		return err
	}
	if s.lan.key == nil {
		return errors.New("to be found, a cluster needs --cluster NAME and --secret-file FILE, the same on every node")
	}
	if d.awaitsAll() && s.cfg.joinsByName() {
		return errors.New("a name stands for any number of nodes: specify with --bootstrap-expect how many bootstrap the cluster, more than half of all")
	}
	if s.cfg.Name == "" {
		s.unnamed = true
		// A node that lost its disk gets the same name again, so that it replaces its former self. See nameFor.
		s.cfg.Name = strings.NewReplacer(":", "-", "[", "", "]", "").Replace(s.cfg.Mesh)
		if d.Mode != DiscoverJoin || raftfsm.CheckName(s.cfg.Name) != nil {
			s.cfg.Name = defaultName(s.ID)
		}
	}
	if d.Mode == DiscoverJoin && !s.isListed() {
		s.cfg.Log.Info("this node's own mesh address is not among those to join, so other nodes may not find it", "mesh", s.cfg.Mesh)
	}
	if err := s.listen(); err != nil {
		return err
	}
	// This comes before the certificate, which makes the folder a member's.
	if err := s.keepDiscovery(s.lan.key); err != nil {
		return err
	}
	s.cfg.Log.Info("looking for the cluster", "cluster", d.Cluster, "name", s.cfg.Name, "wait", d.Wait, "expect", d.Expect)
	for began := time.Now(); ; {
		members, err := s.lan.agent.Seek(ctx)
		if err != nil {
			return err
		}
		if err := s.adoptSpelling(members); err != nil {
			return err
		}
		if len(members) == 0 {
			s.cfg.Log.Info("no cluster was found; bootstrapping one", "cluster", d.Cluster)
			return s.found()
		}
		err = s.joinDiscovered(ctx, members)
		// The name may still belong to this node's former self, which lost its disk and is not
		// counted as dead yet.
		refused, _ := errors.AsType[*wire.Error](err)
		namesake := refused != nil && refused.Code == wire.AlreadyOnline && time.Since(began) < s.cfg.JoinWait
		if err == nil || isFinal(err) && !namesake {
			return err
		}
		s.cfg.Log.Warn("the cluster was found but could not be joined yet; trying again", "err", err)
		s.noteWaiting(err.Error())
		if !clock.Sleep(ctx, joinPause) {
			return context.Cause(ctx)
		}
	}
}

// adoptSpelling takes the key that the members have for this node's secret. Without members, it takes the one that the
// founding nodes have agreed on.
func (s *Self) adoptSpelling(members []discover.Announcement) error {
	key := s.lan.agent.Key()
	if len(members) > 0 {
		key = members[0].Key()
		s.lan.agent.SetKey(key)
	}
	if key.Equal(s.lan.key) {
		return nil
	}
	s.lan.key = key
	return s.keepDiscovery(key)
}

// joinDiscovered joins the cluster of the members that were found.
func (s *Self) joinDiscovered(ctx context.Context, members []discover.Announcement) error {
	id, secret := s.lan.key.Token()
	token := identity.Token{ID: id, Secret: secret, CAHash: members[0].CAHash}
	var addrs []string
	for _, m := range members {
		if m.CAHash != token.CAHash || !m.Key().Equal(s.lan.key) {
			continue // an old announcement: otherwise Seek would have reported two clusters
		}
		if s.cfg.Dev != m.Dev {
			is, start := "not in", "without"
			if m.Dev {
				is, start = "in", "with"
			}
			return wire.Errorf(wire.Refused, "the cluster %q (node %s) is %s development mode: start this node %s --dev, or take another --cluster name",
				s.cfg.Discover.Cluster, m.Name, is, start)
		}
		addrs = append(addrs, m.Mesh)
	}
	err := s.joinAt(ctx, addrs, token)
	if errors.Is(err, identity.ErrWrongCluster) {
		// Another node took over the address of a member that is gone. Its announcements end soon.
		return fmt.Errorf("%w: %s", mesh.ErrUnreachable, err)
	}
	return err
}

// keepDiscovery writes down how this node announces itself. A later start needs no flags for that.
func (s *Self) keepDiscovery(key *discover.Key) error {
	dir := s.cfg.Dir
	if s.cfg.Discover.Mode == DiscoverJoin {
		if err := dir.SetSecret(datadir.FoundAt, []byte(strings.Join(s.cfg.Join, "\n")+"\n")); err != nil {
			return err
		}
	} else if err := dir.RemoveSecret(datadir.FoundAt); err != nil {
		return err
	}
	return dir.SetSecret(datadir.Discovery, key.Marshal())
}

// loadDiscovery lets a member announce itself as its data folder says, or as this start says.
func (s *Self) loadDiscovery() error {
	d, dir := &s.cfg.Discover, s.cfg.Dir
	if d.Mode == DiscoverOff {
		return nil
	}
	if err := d.checkKey(); err != nil {
		return err
	}
	if dir.HasSecret(datadir.Discovery) {
		b, err := dir.Secret(datadir.Discovery)
		if err != nil {
			return err
		}
		if s.lan.key, err = discover.ParseKey(b); err != nil {
			return fmt.Errorf("%s: %w; give --cluster and --secret to have it made anew", dir.SecretPath(datadir.Discovery), err)
		}
	}
	if at, err := dir.Secret(datadir.FoundAt); err == nil && d.Mode == "" && len(s.cfg.Join) == 0 {
		d.Mode, s.cfg.Join = DiscoverJoin, strings.Fields(string(at))
		return nil
	}
	if !d.Seeks() {
		return nil
	}
	if s.lan.key != nil && s.lan.key.Cluster() == d.Cluster {
		// Only the slow derivation shows whether the secret has changed, and the node's clients wait for this start.
		s.lan.given = sync.OnceValue(func() *discover.Key {
			key, _ := d.key() // checkKey has passed
			return key.SpelledAs(s.lan.key)
		})
		return nil
	}
	given, err := d.key()
	switch {
	case err != nil:
		return err
	case given != nil:
		err = s.replaceKey(given)
		s.lan.key = given
	case s.lan.key == nil:
		err = errors.New("to announce itself, this node needs --cluster NAME and --secret-file FILE")
	}
	return err
}

// replaceKey stores a key in place of the one that the data folder had, if any.
func (s *Self) replaceKey(key *discover.Key) error {
	if s.lan.key != nil {
		s.cfg.Log.Warn("--cluster or --secret is not what this node announced itself with so far; "+
			"the new one holds from now on, give it to every node", "cluster", key.Cluster(), "before", s.lan.key.Cluster())
	}
	return s.keepDiscovery(key)
}

// secretCheckDelay keeps the derivation of the key from competing with the election and the logins
// that follow a restart.
const secretCheckDelay = 2 * time.Second

// checkSecret stores and announces the key of this start's secret, if the data folder has another.
func (m *Member) checkSecret(ctx context.Context) {
	s := m.self
	if s.lan.given == nil {
		return
	}
	clock.Sleep(ctx, secretCheckDelay) // a node that stops earlier must store a new key too
	key := s.lan.given()
	if key.Equal(s.lan.key) || m.out.Load() { // a former member has deleted its secrets
		return
	}
	if s.lan.agent != nil {
		s.lan.agent.SetKey(key)
	}
	if err := s.replaceKey(key); err != nil {
		m.stop(fmt.Errorf("storing the key of the new secret: %w", err))
	}
}

// admissionKey returns the key that joiners and guests must know, or nil. It may wait for the
// derivation, because a secret that this start has replaced must admit nobody.
func (s *Self) admissionKey() *discover.Key {
	if s.lan.given != nil {
		return s.lan.given()
	}
	return s.lan.key
}

// NewestKey returns the key that new nodes are expected to have.
func (s *Self) NewestKey() *discover.Key { return cmp.Or(s.currentKey(), s.admissionKey()) }

// Announce tells the LAN that this node can be joined at addr. A node that cannot announce itself
// only logs that. Call Announce once, before other goroutines use s.
func (s *Self) Announce(addr string) error {
	s.addr = addr
	if s.lan.key == nil {
		return nil
	}
	if s.lan.agent == nil {
		if err := s.listen(); err != nil {
			s.cfg.Log.Warn("this node cannot announce itself, so others do not find it; --discover off ends this warning", "err", err)
			return nil
		}
	}
	s.lan.addr = addr
	s.announce()
	return nil
}

func (s *Self) announce() {
	if id := s.Identity(); s.lan.addr != "" {
		s.lan.agent.Become(id.Cluster, id.CA(), s.lan.addr)
	}
}

// GuestKeys yields the key that this node shares with guests, and then those of its secret's other spellings. A node
// without a secret has none. See package guest. Each key may take a tenth of a second the first time.
func (s *Self) GuestKeys(yield func([]byte) bool) {
	key := s.admissionKey()
	if key == nil {
		key, _ = s.cfg.Discover.key() // nil without name and secret
	}
	for spelled := range key.Spellings() {
		if !yield(spelled.Guests()) {
			return
		}
	}
}

// RejectedAnnouncements counts announcements that were not accepted, by reason.
func (s *Self) RejectedAnnouncements() map[string]uint64 {
	if s.lan.agent == nil {
		return nil
	}
	return s.lan.agent.Rejected()
}

// defaultName makes a name from the machine's and from enough of the id to tell apart the nodes
// there.
func defaultName(id wire.NodeID) string {
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	name := fmt.Sprintf("%.200s-%04x", host, uint64(id)&0xffff)
	if raftfsm.CheckName(name) != nil {
		name = fmt.Sprintf("node-%04x", uint64(id)&0xffff)
	}
	return name
}
