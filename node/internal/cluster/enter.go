package cluster

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/cluster/discover"
	"imroute/node/internal/routing/ownership"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// Config says how a data folder becomes a member. Fields are required unless their comments say
// otherwise.
type Config struct {
	Dir   *datadir.Dir
	Table *raftfsm.FSM
	Log   *slog.Logger

	Name      string        // of this node; optional once the data folder has one
	Bootstrap bool          // found a cluster
	Join      []string      // addresses of members; see discover.Expand
	JoinWait  time.Duration // joining is tried for this long while no member answers
	Token     string        // join token
	Discover  Discover
	NonVoter  bool
	Dev       bool    // development mode
	Timings   Timings // of a cluster that this node founds

	Version      string // of this program
	FeatureLevel uint32 // the highest that this program knows
	CertValidity time.Duration
	Mesh         string                                    // the address that peers will dial, as far as it is known
	Bind         string                                    // the address of the mesh on this machine
	ListenPacket func(bind string) (net.PacketConn, error) // opens the mesh's socket; may be nil

	// TryListeners tells whether this node can listen where it was told to. Enter calls it before
	// it founds or joins: a node that cannot start must leave neither a founded folder nor a member
	// behind.
	TryListeners func() error
}

// Self is what this node is in its cluster: its name, its certificate, the cluster's secrets, and
// the peers it knows. Its methods are safe for concurrent use.
type Self struct {
	ID     wire.NodeID
	Name   string
	Shared *Shared
	Peers  *Peers

	cfg      Config
	addr     string // at which peers reach the mesh; set by Announce
	lan      lan
	unnamed  bool        // cfg.Name is a default that this start has chosen
	listened bool        // this process has founded the cluster after listening for another one
	leased   atomic.Bool // see Member.Leased
	identity atomic.Pointer[identity.Identity]
	secrets  atomic.Pointer[Secrets]
	cas      atomic.Pointer[[]*identity.CA] // whose keys this node holds; nil on a node that is no voter

	superseded atomic.Pointer[supersession]            // nil while this node may serve
	probed     atomic.Pointer[[]discover.Announcement] // see probeForCopies

	laterLineage   atomic.Pointer[stranger] // the last contact with a cluster that was recovered from this one
	earlierLineage atomic.Pointer[stranger] // likewise with a working cluster from which this one was recovered
}

// Enter makes a data folder a member's: it founds a cluster, joins one, or loads what an earlier
// start left. It returns when that is done or ctx ends.
func Enter(ctx context.Context, cfg Config) (_ *Self, err error) {
	s := &Self{ID: cfg.Dir.ID(), cfg: cfg}
	if hint := s.loopbackHint(); hint != "" {
		cfg.Log.Warn(hint)
	}
	defer s.doneWaiting()
	defer func() {
		if err != nil {
			_ = s.Close()
		}
	}()
	if err := s.checkRemoved(); err != nil {
		return nil, err
	}
	switch {
	case cfg.Dir.HasSecret(datadir.NodeCert), cfg.Dir.LastBoot() > 0: // founding again would overwrite a member's keys
		if err = s.load(); err == nil {
			s.superseded.Store(loadSupersession(cfg.Dir))
			err = s.loadDiscovery()
		}
	case !cfg.Bootstrap && len(cfg.Join) == 0 && !cfg.Discover.Seeks():
		err = fmt.Errorf("data folder %s is new: specify whether this node bootstraps a cluster (--bootstrap), enters one "+
			"(--join HOST:PORT --token-file FILE), or looks for one (--discover lan --cluster NAME --secret-file FILE)", cfg.Dir.Path())
	case cfg.Name == "" && (cfg.Bootstrap || !cfg.Discover.Seeks()):
		err = errors.New("a name is missing: give --name NAME")
	default:
		if err = cfg.TryListeners(); err != nil {
			break
		}
		switch {
		case cfg.Bootstrap:
			err = s.bootstrap(ctx)
		case cfg.Discover.Seeks():
			err = s.discover(ctx)
		default:
			err = s.join(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	if s.Peers, err = newPeers(cfg.Dir, cfg.Table); err != nil {
		return s, err
	}
	return s, s.protectFolder()
}

// Close ends the announcements on the LAN.
func (s *Self) Close() error {
	if s.lan.agent == nil {
		return nil
	}
	return s.lan.agent.Close()
}

// Identity returns this node's certificate with the cluster's CA.
func (s *Self) Identity() *identity.Identity { return s.identity.Load() }

func (s *Self) keyOf(node wire.NodeID) wire.Key { return s.Peers.keys(node).Mesh }

// Secrets returns what this node alone knows.
func (s *Self) Secrets() *Secrets { return s.secrets.Load() }

// Keys returns the public side of this node's secrets.
func (s *Self) Keys() wire.NodeKeys {
	keys, _ := s.Secrets().public()
	id := s.Identity()
	keys.Mesh, _ = identity.KeyHash(id.Cert.Leaf.PublicKey) // it was read from a certificate
	keys.CA = id.CA()
	if held := s.cas.Load(); held == nil || (*held)[0].Hash() == id.CAs()[0] {
		keys.Trusts = sha256.Sum256(id.CAPEM)
	}
	return keys
}

// load reads what an earlier start left. --bootstrap and --join do nothing then, so a service can
// be started with the same flags every time.
func (s *Self) load() error {
	dir := s.cfg.Dir
	s.restoreSecrets()
	id, err := s.loadIdentity(s.keyOf)
	if err != nil {
		return err
	}
	if id.Node != s.ID {
		return fmt.Errorf("identity in %s is node %s's, but the folder is node %s's: was a file copied from another node?", dir.Path(), id.Node, s.ID)
	}
	s.identity.Store(id)
	if err := s.checkToken(); err != nil {
		return err
	}
	if err := s.loadName(); err != nil {
		return err
	}
	if cas := loadCAs(dir, id.CAPEM); cas != nil {
		s.cas.Store(&cas)
	} else if dir.HasSecret(datadir.CAKey) {
		s.cfg.Log.Warn("the CA key is damaged; a voter fetches it from another one", "file", dir.SecretPath(datadir.CAKey), "hint", "check the disk")
	}
	if err := s.migrateFolder(id.CAPEM); err != nil {
		return fmt.Errorf("migrate the data folder %s: %w", dir.Path(), err)
	}
	if s.Shared, err = loadShared(dir); err != nil {
		return incomplete(err)
	}
	secrets, err := loadSecrets(dir)
	if err != nil {
		return incomplete(err)
	}
	if _, err := secrets.public(); err != nil {
		return fmt.Errorf("%s: %w; %s", dir.SecretPath(datadir.ClientKey), err, restoreFile)
	}
	s.secrets.Store(secrets)
	return s.cfg.flags().fit(s.Shared)
}

func (s *Self) loadIdentity(keyOf func(wire.NodeID) wire.Key) (*identity.Identity, error) {
	dir := s.cfg.Dir
	cert, err1 := dir.Secret(datadir.NodeCert)
	key, err2 := dir.Secret(datadir.NodeKey)
	ca, err3 := dir.Secret(datadir.CACert)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return nil, incomplete(err)
	}
	id, err := identity.Load(cert, key, ca, keyOf)
	if err != nil {
		return nil, fmt.Errorf("identity in %s: %w; %s", dir.Path(), err, restoreFile)
	}
	return id, nil
}

// loadCAs returns those of the CAs in certs whose sound key is in the folder, or in more.
func loadCAs(dir *datadir.Dir, certs []byte, more ...byte) []*identity.CA {
	keys, _ := dir.Secret(datadir.CAKey)                         // an unreadable file has none
	cas, _ := identity.LoadCAs(certs, slices.Concat(more, keys)) // nil without any
	return cas
}

const restoreFile = "restore the file from a copy. Otherwise " + raftgroup.Advice

// incomplete says what to do about a member's folder in which a file is missing.
func incomplete(err error) error {
	if !errors.Is(err, datadir.ErrMissing) {
		return err
	}
	return fmt.Errorf("the data folder is incomplete: %w; %s", err, restoreFile)
}

// checkRemoved refuses the folder of a node that is no longer a member: Peers.leave took it off
// the list.
func (s *Self) checkRemoved() error {
	dir := s.cfg.Dir
	members, err := dir.Members()
	if err != nil || dir.LostMembers() || slices.ContainsFunc(members, func(m datadir.Member) bool { return m.ID == s.ID }) {
		return err
	}
	why := ownership.ErrRemoved
	if _, mayReturn := loadFormer(dir); mayReturn {
		why = ErrStartOver
	}
	return errors.Join(fmt.Errorf("data folder %s: %w", dir.Path(), why), dir.RemoveSecrets())
}

func (s *Self) loadName() error {
	dir, given := s.cfg.Dir, s.cfg.Name
	members, err := dir.Members()
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(members, func(m datadir.Member) bool { return m.ID == s.ID }); i >= 0 {
		s.Name = members[i].Name
	}
	switch {
	case s.Name == "" && (given == "" || len(s.cfg.Join) == 0):
		return fmt.Errorf("data folder %s: the list of members is missing (members.json): "+
			"start the node with --name, as it was called, and --join with the address of any member (its own, if it is the only one)", dir.Path())
	case s.Name == "":
		s.Name = given
	case given != "" && given != s.Name:
		return fmt.Errorf("name %s is given, but the data folder %s belongs to node %s: leave --name out, or use another folder", given, dir.Path(), s.Name)
	}
	return nil
}

// checkToken refuses the token of another cluster. A token of this one is harmless.
func (s *Self) checkToken() error {
	if s.cfg.Token == "" {
		return nil
	}
	token, err := identity.ParseToken(s.cfg.Token)
	if err != nil {
		return fmt.Errorf("--token: %w", err)
	}
	joined, err := s.cfg.Dir.Secret(datadir.JoinedCA) // the CA may have been replaced since
	if err != nil {
		joined = s.Identity().CAPEM
	}
	ours, err := identity.CAHashes(joined)
	if err != nil {
		return err
	}
	if !slices.Contains(ours, token.CAHash) {
		return fmt.Errorf("--token is for another cluster than the one that the data folder %s belongs to: use another folder to join that one", s.cfg.Dir.Path())
	}
	return nil
}

// found makes a new cluster of one node.
func (s *Self) found() error {
	timings := s.cfg.Timings.OrDefaults()
	if err := timings.Validate(); err != nil {
		return err
	}
	ca, err := identity.NewCA(wire.NewID())
	if err != nil {
		return err
	}
	key := identity.NewKey()
	cert, err := ca.IssueNode(s.ID, key.Public(), s.cfg.CertValidity)
	if err != nil {
		return err
	}
	s.Shared = &Shared{Dev: s.cfg.Dev, Timings: timings}
	s.secrets.Store(newSecrets())
	return s.store(cert, key, ca.CertPEM(), ca.KeyPEM(), nil)
}

// store writes down what this node is from now on. caKey is nil for a joiner.
func (s *Self) store(cert []byte, key crypto.Signer, caCert, caKey []byte, members []datadir.Member) error {
	keyPEM := identity.KeyPEM(key)
	id, err := identity.Load(cert, keyPEM, caCert, s.keyOf)
	if err != nil {
		return err
	}
	s.identity.Store(id)
	s.Name = s.cfg.Name
	if caKey != nil {
		cas, err := identity.LoadCAs(caCert, caKey)
		if err != nil {
			return err
		}
		s.cas.Store(&cas)
	}
	dir := s.cfg.Dir
	if err := errors.Join(s.Shared.store(dir), s.Secrets().store(dir)); err != nil {
		return err
	}
	if err := dir.SetMembers(append(members, datadir.Member{ID: s.ID, Name: s.Name})); err != nil {
		return err
	}
	for _, f := range []struct {
		which   datadir.Secret
		content []byte
	}{
		{datadir.CACert, caCert},
		{datadir.JoinedCA, caCert},
		{datadir.CAKey, caKey},
		{datadir.NodeKey, keyPEM},
		{datadir.NodeCert, cert}, // last: a folder without a certificate still counts as new
	} {
		if f.content == nil {
			continue
		}
		if err := dir.SetSecret(f.which, f.content); err != nil {
			return err
		}
	}
	return nil
}

// BootstrapRaft makes a founder the only voter of its cluster. A founder is a node that holds the
// CA key and knows no other member. So an interrupted start continues, and no other node ever
// founds anything.
func (s *Self) BootstrapRaft(st *raftgroup.Store) error {
	if st.HasState() || s.cas.Load() == nil || len(s.Peers.Others()) > 0 {
		return nil
	}
	if s.listened { // a named voter stands for election at once, which makes up for that time
		return st.Bootstrap(s.ID)
	}
	return st.Bootstrap()
}
