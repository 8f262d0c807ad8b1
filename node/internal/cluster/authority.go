package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// A new CA replaces the old one in steps, so that no connection breaks:
//
//  1. The table lists both. Each node trusts both, and voters fetch the new key. Their rows say so.
//  2. Once all members do, each one gets a certificate of the new CA, and says so in its row.
//  3. Once all members have one, the leader strikes the old CA off the list.
type succession struct {
	cas     []wire.Key // the CAs that the table lists, newest first; usually one
	trusted bool       // by all members
	signed  bool       // all members have a certificate of the newest one
	waits   []string   // members that are down and hold up the next step
}

func (m *Member) succession() (s succession) {
	list := m.Table.CACert()
	s.cas, _ = identity.CAHashes(list) // none before the table is there
	if len(s.cas) == 0 {
		return s
	}
	s.trusted, s.signed = true, true
	all := wire.Key(sha256.Sum256(list))
	for _, n := range m.Table.Nodes() {
		trusts, signed := n.Keys.Trusts == all, n.Keys.CA == s.cas[0]
		s.trusted, s.signed = s.trusted && trusts, s.signed && signed
		if n.State == raftfsm.Down && !(trusts && signed) {
			s.waits = append(s.waits, n.Name)
		}
	}
	return s
}

// signer returns the CA that signs certificates now. Zero means any.
func (s *succession) signer() wire.Key {
	switch {
	case len(s.cas) == 0:
		return wire.Key{}
	case s.trusted:
		return s.cas[0]
	}
	return s.cas[len(s.cas)-1]
}

// Keyless tells whether this node lacks the key of the cluster's CA. Only voters have it.
func (s *Self) Keyless() bool { return s.cas.Load() == nil }

// Problems says what is wrong with the cluster's CA, and with this node's data folder.
func (m *Member) Problems() (out []string) {
	if damage := m.damage.Load(); damage != nil {
		out = append(out, *damage)
	}
	if s := m.succession(); len(s.cas) > 1 && len(s.waits) > 0 {
		out = append(out, "the new CA waits for "+strings.Join(s.waits, ", ")+": start that node, or remove it")
	}
	if m.misdatedCA() {
		out = append(out, "the cluster's CA is not valid at this time, so HTTPS clients refuse the admin API's certificate. "+
			"If the clocks are right, run `imctl cluster rotate ca`")
	}
	if m.outdated.Load() {
		out = append(out, "most other members have certificates of a CA that this node does not know. Either it was removed while it was away, "+
			"or its data folder is an old copy: move the folder aside, and let the node join again")
	}
	if since := m.keyless.Load(); since != 0 && m.self.cas.Load() == nil && clock.Now()-time.Duration(since) > orphanedAfter {
		out = append(out, "no voter has the key of the cluster's CA: nobody can join, and certificates cannot be renewed. "+
			"Remove the nodes that are lost, and run `imctl cluster rotate ca` for a new one")
	}
	return out
}

// misdatedCA reports whether the CA of this node's certificate has expired, or is not valid yet.
func (m *Member) misdatedCA() bool {
	chain, now := m.self.Identity().Cert.Certificate, m.Clock.Actual()
	ca, err := x509.ParseCertificate(chain[len(chain)-1])
	return err == nil && (now.Before(ca.NotBefore) || now.After(ca.NotAfter))
}

// RotateCA makes a new CA and lists it in the table. followCA does the rest on every node. None of
// that needs the key of the old CA, so a cluster that has lost it gets a new one in the same way.
func (m *Member) RotateCA(ctx context.Context) error {
	if s := m.succession(); len(s.cas) != 1 {
		return wire.Errorf(wire.Refused, "the last new CA is not in force everywhere yet: try again in a minute. `imctl cluster health` shows if it waits for a node")
	}
	ca, err := identity.NewCA(m.self.Identity().Cluster)
	if err != nil {
		return err
	}
	if err := m.addCAKey(ca); err != nil { // before anybody trusts it
		return err
	}
	return m.agree(ctx, &raftfsm.Command{
		Kind: raftfsm.KindRotate, Secret: raftfsm.CAKey, CACert: slices.Concat(ca.CertPEM(), m.Table.CACert()),
	})
}

func (m *Member) addCAKey(ca *identity.CA) error {
	m.caFile.Lock()
	defer m.caFile.Unlock()
	if m.self.Keyless() && !m.isVoter(m.self.ID) {
		return wire.Errorf(wire.Refused, "this node holds no CA key: ask a voter, with --addr")
	}
	keys, _ := m.self.cfg.Dir.Secret(datadir.CAKey) // may have the key of a concurrent call
	if err := m.self.cfg.Dir.SetSecret(datadir.CAKey, slices.Concat(ca.KeyPEM(), keysOf(m.self.cas.Load()), keys)); err != nil {
		return m.Fail(fmt.Errorf("keeping the new CA key: %w", err))
	}
	return nil
}

// followCA does this node's part in replacing the CA.
func (m *Member) followCA(ctx context.Context) error {
	id, list := m.self.Identity(), m.Table.CACert()
	if len(list) == 0 {
		return nil
	}
	if !bytes.Equal(id.CAPEM, list) {
		return m.become(id.CertPEM(), list) // agreeKeys tells the others
	}
	s := m.succession()
	switch {
	case s.trusted && id.CA() != s.cas[0]:
		return m.renewCertificate(ctx, id)
	case len(s.cas) == 1 || m.self.ca(s.cas[0]) != nil:
		m.orphaned = 0
	case m.orphaned == 0:
		m.orphaned = clock.Now()
	}
	if len(s.cas) == 1 || !m.Store.IsLeader() {
		return nil
	}
	newest, rest := pem.Decode(list)
	switch {
	case s.signed:
		list = pem.EncodeToMemory(newest)
	case !s.trusted && m.orphaned != 0 && clock.Now()-m.orphaned > orphanedAfter:
		m.log.Warn("the new CA is given up, because the node that made it is gone")
		list = rest
	default:
		return nil
	}
	return m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindRotate, Secret: raftfsm.CAKey, CACert: list})
}

// orphanedAfter is how long the leader looks for the key of a new CA. Until all voters have that
// key, the old CA signs.
const orphanedAfter = 30 * time.Second

// become takes over a certificate, or a list of CAs to trust. At any moment, the certificate on
// disk is signed by a CA of the list on disk.
func (m *Member) become(cert, cas []byte) error {
	id, err := identity.Load(cert, identity.KeyPEM(m.self.Identity().Key), cas, m.self.keyOf)
	if err != nil {
		return err
	}
	if err := errors.Join(m.self.cfg.Dir.SetSecret(datadir.CACert, cas), m.self.cfg.Dir.SetSecret(datadir.NodeCert, cert)); err != nil {
		return m.Fail(fmt.Errorf("keeping this node's certificate: %w", err))
	}
	m.self.identity.Store(id)
	m.self.announce()
	return m.Mesh.UpdateIdentity(id)
}

// ca returns the CA with that hash, or nil if this node does not hold its key. Zero means any.
func (s *Self) ca(hash wire.Key) *identity.CA {
	if held := s.cas.Load(); held != nil {
		for _, ca := range *held {
			if hash == (wire.Key{}) || hash == ca.Hash() {
				return ca
			}
		}
	}
	return nil
}

// keysOf encodes the keys of CAs. cas may be nil.
func keysOf(cas *[]*identity.CA) (keys []byte) {
	if cas != nil {
		for _, ca := range *cas {
			keys = append(keys, ca.KeyPEM()...)
		}
	}
	return keys
}

// holdCAs gives a voter the key of the newest CA that the node trusts, and any other node none.
func (m *Member) holdCAs(ctx context.Context) error {
	held, want := m.self.cas.Load(), m.self.Identity().CAs()
	switch {
	case !m.isVoter(m.self.ID) && held == nil:
		return nil
	case !m.isVoter(m.self.ID):
		return m.giveUpCAKeys(ctx)
	case held != nil && (*held)[0].Hash() == want[0] && len(*held) <= len(want):
		return nil
	}
	if kept, err := m.keepCAKeys(nil); kept || err != nil {
		return err
	}
	reply, err := m.askVoters(ctx, secretsRequest{CAKey: true, CA: want[0]})
	if err != nil {
		m.keyless.CompareAndSwap(0, int64(clock.Now()))
		return err
	}
	_, err = m.keepCAKeys(reply.CAKey)
	return err
}

// keepCAKeys adds keys to those that this node has in memory and on disk, and drops damaged ones and
// those of former CAs. It returns false, and does nothing, if that of the newest CA is missing then.
func (m *Member) keepCAKeys(more []byte) (kept bool, err error) {
	m.caFile.Lock()
	defer m.caFile.Unlock()
	id := m.self.Identity()
	cas := loadCAs(m.self.cfg.Dir, id.CAPEM, append(keysOf(m.self.cas.Load()), more...)...)
	if cas == nil || cas[0].Hash() != id.CAs()[0] {
		return false, nil
	}
	if err := m.self.cfg.Dir.SetSecret(datadir.CAKey, keysOf(&cas)); err != nil {
		return false, m.Fail(fmt.Errorf("keeping the CA key: %w", err))
	}
	m.self.cas.Store(&cas)
	m.keyless.Store(0)
	return true, nil
}
