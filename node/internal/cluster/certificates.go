package cluster

import (
	"context"
	"crypto"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// secretsRequest asks a voter for a certificate or for the CA key.
type secretsRequest struct {
	SignNode  wire.NodeID `cbor:"1,keyasint,omitempty"` // the member that the certificate is for
	SignKey   []byte      `cbor:"2,keyasint,omitempty"` // its public key, PKIX
	CAKey     bool        `cbor:"3,keyasint,omitempty"` // the CA key instead; only voters get it
	SignNames []string    `cbor:"4,keyasint,omitempty"` // makes it a server certificate for these names
	CA        wire.Key    `cbor:"5,keyasint,omitzero"`  // that signs it; zero: any
}

type secretsReply struct {
	Cert  []byte `cbor:"1,keyasint,omitempty"` // PEM
	CAKey []byte `cbor:"2,keyasint,omitempty"` // PEM, one block for each CA
}

// handleSecrets answers another member. Voters hold the CA key, other nodes refuse.
func (m *Member) handleSecrets(ctx context.Context, from wire.NodeID, q *secretsRequest) (*secretsReply, error) {
	ca := m.self.ca(q.CA)
	if ca == nil {
		return nil, wire.Errorf(wire.NotReady, "this node does not hold the CA key")
	}
	if q.CAKey {
		// An old snapshot may list a voter that was removed since.
		if err := m.Quorum.Refresh(ctx); err != nil {
			return nil, wire.Errorf(wire.NotReady, "this node cannot confirm who is a voter: %v", err)
		}
		if !m.isVoter(from) {
			return nil, wire.Errorf(wire.Refused, "only voters hold the CA key")
		}
		m.log.Info("gave the CA key to a new voter", "peer", from)
		return &secretsReply{CAKey: keysOf(m.self.cas.Load())}, nil // the file may be damaged
	}
	pub, err := m.maySign(from, q)
	if err != nil {
		return nil, err
	}
	cert, err := m.issue(from, ca, q, pub)
	if err != nil {
		return nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	return &secretsReply{Cert: cert}, nil
}

// maySign returns the key to certify. A node gets certificates for itself alone, and only for the
// key that the cluster agreed on for it. Until a joiner has come up, the member that admits it
// asks in its place.
func (m *Member) maySign(from wire.NodeID, q *secretsRequest) (crypto.PublicKey, error) {
	node, member := m.Table.Node(q.SignNode)
	if !member {
		return nil, wire.Errorf(wire.NotMember, "node %s is not a member", q.SignNode)
	}
	if from != node.ID && node.Incarnation > 0 {
		return nil, wire.Errorf(wire.Refused, "only node %s itself may ask for its certificate", node.Name)
	}
	pub, err := x509.ParsePKIXPublicKey(q.SignKey)
	if err != nil {
		return nil, wire.Errorf(wire.BadRequest, "public key: %v", err)
	}
	// Below TrustFeatureLevel there is no agreed key.
	if key, err := identity.KeyHash(pub); err != nil || node.Keys.Mesh != (wire.Key{}) && key != node.Keys.Mesh {
		// This table may be behind. Joiners ask again after NotMember.
		return nil, wire.Errorf(wire.NotMember, "node %s is a member with another key", node.Name)
	}
	return pub, nil
}

// issue signs a certificate that the node from asked for.
func (m *Member) issue(from wire.NodeID, ca *identity.CA, q *secretsRequest, pub crypto.PublicKey) ([]byte, error) {
	m.log.Info("signed a certificate", "peer", q.SignNode, "names", q.SignNames, "asked_by", from)
	ca = ca.At(m.Clock.Actual())
	if len(q.SignNames) > 0 {
		return ca.IssueServer(q.SignNames, pub, m.self.cfg.CertValidity)
	}
	return ca.IssueNode(q.SignNode, pub, m.self.cfg.CertValidity)
}

// sign makes a certificate here, or has a voter make it.
func (m *Member) sign(ctx context.Context, q secretsRequest, pub crypto.PublicKey) (cert []byte, err error) {
	now := m.succession()
	q.CA = now.signer()
	if ca := m.self.ca(q.CA); ca != nil {
		return m.issue(m.self.ID, ca, &q, pub)
	}
	if q.SignKey, err = x509.MarshalPKIXPublicKey(pub); err != nil {
		return nil, err
	}
	reply, err := m.askVoters(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("no voter signed a certificate: %w", err)
	}
	return reply.Cert, nil
}

// askVoters asks the voters one after the other until one answers, and then the other members. Of
// those, a former voter may be the only one that still holds the CA key.
func (m *Member) askVoters(ctx context.Context, q secretsRequest) (*secretsReply, error) {
	reply, err := m.askEach(ctx, q, true)
	if err != nil && ctx.Err() == nil {
		if reply, e := m.askEach(ctx, q, false); e == nil {
			return reply, nil
		}
	}
	return reply, err
}

func (m *Member) askEach(ctx context.Context, q secretsRequest, voters bool) (*secretsReply, error) {
	config, _, err := m.Store.Members()
	if err != nil {
		return nil, err
	}
	// In a fixed order, a voter that fails would delay every call.
	rand.Shuffle(len(config), func(i, j int) { config[i], config[j] = config[j], config[i] })
	last := error(wire.Errorf(wire.Unavailable, "there is no other voter"))
	for _, peer := range config {
		if peer.Voter != voters || peer.ID == m.self.ID {
			continue
		}
		reply := &secretsReply{}
		try, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := m.Quorum.Ask(try, peer.ID, wire.CallSecrets, q, reply)
		cancel()
		if err == nil {
			return reply, nil
		}
		last = err
	}
	return nil, last
}

// keepSecrets keeps this node's secrets in step with the table and with the node's role, and
// renews its certificate before that expires.
func (m *Member) keepSecrets(ctx context.Context) {
	said := ""
	for wait := m.secretsPeriod(); clock.Tick(ctx, wait); {
		wait = m.secretsPeriod()
		for _, work := range []func(context.Context) error{m.commitFormat, m.followCA, m.holdCAs, m.agreeKeys} {
			if err := work(ctx); err != nil && ctx.Err() == nil && err.Error() != said {
				said = err.Error()
				m.log.Warn("this node's secrets are not in step with the cluster yet", "err", err)
			}
		}
		id := m.self.Identity()
		if id.NeedsRenewal(m.Clock.Actual()) {
			if err := m.renewCertificate(ctx, id); err != nil {
				m.log.Warn("renewing the certificate failed, it is tried again", "err", err, "expires", id.NotAfter())
				// That leaves time for three tries, however short the certificate is valid.
				wait = min(time.Minute, max(time.Second, id.NotAfter().Sub(m.Clock.Actual())/3))
			}
		}
	}
}

func (m *Member) secretsPeriod() time.Duration {
	if m.self.Keyless() { // the node may become a voter at any moment, and then needs the CA's key soon
		return time.Second / 5
	}
	return time.Second
}

// agreeKeys keeps the table in step with the public sides of this node's secrets. It makes a new
// secret if the old one was ended with `imctl cluster rotate`, or is from the time in which all
// nodes had the same ones. The table still accepts those: see raftfsm.Inherited. The shared admin
// token also stays in the folder, because only the token there opens a node without a quorum.
func (m *Member) agreeKeys(ctx context.Context) error {
	me, member := m.Table.Node(m.self.ID)
	keys := m.self.Keys()
	if !member || me.Keys == keys || m.Table.FeatureLevel() < raftfsm.TrustFeatureLevel {
		return nil
	}
	was := m.self.Secrets()
	next := *was
	common := me.Keys.Mesh == (wire.Key{})
	if common && m.Inherited().Admin == (wire.Key{}) || me.Ended.Admin == keys.Admin {
		next.AdminToken = newAdminToken()
	}
	if common || me.Ended.Login == keys.Login {
		next.ClientKeys = newClientKey()
	}
	if next != *was {
		if err := next.store(m.self.cfg.Dir); err != nil {
			return m.Fail(fmt.Errorf("keeping this node's new secrets: %w", err))
		}
		m.self.secrets.Store(&next)
	}
	return m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeKeys, Node: m.self.ID, Keys: m.self.Keys()})
}

// LoginKey returns the key that verifies the login tokens of a present or former member.
func (m *Member) LoginKey(id string) (auth.Key, bool) {
	find := func() (auth.Key, bool) {
		if in := m.Inherited(); in.LoginID != "" && in.LoginID == id {
			return auth.Key{ID: id, Alg: auth.AlgEdDSA, Key: in.Login[:]}, true
		}
		prefix, _ := hex.DecodeString(strings.TrimPrefix(id, keyPrefix)) // the comparison refuses a malformed id
		if key, ok := m.Table.LoginKey(prefix); ok && keyID(key) == id {
			return auth.Key{ID: id, Alg: auth.AlgEdDSA, Key: key[:]}, true
		}
		return auth.Key{}, false
	}
	key, ok := find()
	if !ok && strings.HasPrefix(id, keyPrefix) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if m.Quorum.CatchUp(ctx) == nil {
			return find()
		}
	}
	return key, ok
}

// giveUpCAKeys deletes the CA keys of a former voter. Before, a voter has to show that it holds
// one: without any copy, the cluster could never sign a certificate again.
func (m *Member) giveUpCAKeys(ctx context.Context) error {
	pub, err := x509.MarshalPKIXPublicKey(m.self.Identity().Cert.Leaf.PublicKey)
	if err != nil {
		return err
	}
	now := m.succession()
	if _, err := m.askEach(ctx, secretsRequest{SignNode: m.self.ID, SignKey: pub, CA: now.signer()}, true); err != nil {
		return err
	}
	m.caFile.Lock()
	defer m.caFile.Unlock()
	m.self.cas.Store(nil)
	return m.self.cfg.Dir.RemoveSecret(datadir.CAKey)
}

func (m *Member) renewCertificate(ctx context.Context, old *identity.Identity) error {
	cert, err := m.sign(ctx, secretsRequest{SignNode: m.self.ID}, old.Key.Public())
	if err != nil {
		return err
	}
	if err := m.become(cert, old.CAPEM); err != nil {
		return err
	}
	m.log.Info("certificate renewed", "expires", m.self.Identity().NotAfter())
	return nil
}

func (m *Member) isVoter(id wire.NodeID) bool {
	voters, err := m.Store.Voters()
	return err == nil && slices.Contains(voters, id)
}
