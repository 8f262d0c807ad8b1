package api

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/cluster"
	"imroute/raftfsm"
)

// An API key is KeyPrefix, its id in hex, "-" and its secret in URL-safe base64. The table keeps
// the SHA-256 of the secret. The secret has 256 random bits, so a slower hash would add nothing.
const (
	keyIDBytes     = 6
	keySecretBytes = 32
)

func newKey() (id, key string, hash []byte) {
	b := make([]byte, keyIDBytes+keySecretBytes)
	_, _ = rand.Read(b) // it never fails: see its documentation
	id = hex.EncodeToString(b[:keyIDBytes])
	secret := base64.RawURLEncoding.EncodeToString(b[keyIDBytes:])
	return id, admin.KeyPrefix + id + "-" + secret, hashSecret(secret)
}

func hashSecret(secret string) []byte {
	h := sha256.Sum256([]byte(secret))
	return h[:]
}

// parseKey splits a key into its parts. It does not check that the key exists.
func parseKey(key string) (id, secret string, ok bool) {
	rest, ok := strings.CutPrefix(key, admin.KeyPrefix)
	if !ok {
		return "", "", false
	}
	id, secret, ok = strings.Cut(rest, "-")
	if !ok || len(id) != hex.EncodedLen(keyIDBytes) || len(secret) != base64.RawURLEncoding.EncodedLen(keySecretBytes) {
		return "", "", false
	}
	return id, secret, true
}

var errUnconfirmed = admin.Errorf(admin.StatusUnavailable, "this node reaches no quorum, so it cannot confirm that the key or token is valid").
	WithHint("the token in its own data folder, secrets/admin.token, opens it at any time; `imctl cluster health` then shows what is missing")

// ConfirmCaller fails if this node's table may be out of date. The node's own token needs no confirmed table,
// because operators must see into a node without a quorum.
func (s *Service) ConfirmCaller(ctx context.Context, secret string) error {
	if wire.Key(sha256.Sum256([]byte(secret))) != s.Secrets.Keys().Admin && s.Owner.ConfirmTable(ctx) != nil {
		return errUnconfirmed
	}
	return nil
}

// CheckKey returns what an API key may do.
func (s *Service) CheckKey(key string) (Key, bool) {
	id, secret, ok := parseKey(key)
	if !ok {
		return Key{}, false
	}
	return matchKey(s.Table.APIKey, id, secret, s.now())
}

func matchKey(find func(string) (raftfsm.APIKey, bool), id, secret string, at time.Time) (Key, bool) {
	k, found := find(id)
	if !found {
		// the time for the comparison must not reveal which ids exist
		k.Hash = make([]byte, sha256.Size)
	}
	same := subtle.ConstantTimeCompare(hashSecret(secret), k.Hash) == 1
	if !found || !same || k.ExpiresUnix != 0 && at.Unix() >= k.ExpiresUnix {
		return Key{}, false
	}
	return Key{ID: k.ID, Name: k.Name, Scopes: k.Scopes, Tenant: k.Tenant, OneTenant: k.OneTenant}, true
}

// KeyCatchUp updates the table after a refusal. Another node may have made the key a moment ago.
func (s *Service) KeyCatchUp(ctx context.Context, key string) error {
	// Known ids cause a read as well. The time of a refusal must not reveal which ids exist.
	if _, _, ok := parseKey(key); !ok && !strings.HasPrefix(key, cluster.TokenPrefix) {
		return nil
	}
	if err := s.Quorum.CatchUp(ctx); err != nil {
		return errUnconfirmed
	}
	return nil
}

// CheckToken accepts the tokens that members have made.
func (s *Service) CheckToken(token string) bool {
	hash := wire.Key(sha256.Sum256([]byte(token)))
	if hash == s.Member.Inherited().Admin {
		return true
	}
	if hash == s.Secrets.Keys().Admin { // it also opens a node whose table is still empty
		self, _ := s.Table.Node(s.Self)
		return hash != self.Ended.Admin
	}
	return slices.ContainsFunc(s.Table.Nodes(), func(n raftfsm.Node) bool { return n.Keys.Admin == hash })
}

func (s *Service) keyInfo(k raftfsm.APIKey) admin.APIKeyInfo {
	info := admin.APIKeyInfo{ID: k.ID, Name: k.Name, Scopes: k.Scopes.Names()}
	if k.OneTenant {
		info.Tenant = &k.Tenant
	}
	if k.ExpiresUnix != 0 {
		expires := time.Unix(k.ExpiresUnix, 0).UTC()
		info.Expires, info.Expired = &expires, !s.now().Before(expires)
	}
	return info
}

// CreateAPIKey makes another key with each call, and chooses its id. With ttl 0 the key never expires.
func (s *Service) CreateAPIKey(ctx context.Context, q Key, ttl time.Duration) (admin.APIKey, error) {
	id, key, hash := newKey()
	k := raftfsm.APIKey{ID: id, Hash: hash, Scopes: q.Scopes, Name: q.Name, Tenant: q.Tenant, OneTenant: q.OneTenant}
	if ttl > 0 {
		k.ExpiresUnix = s.now().Add(ttl).Unix()
	}
	if _, err := s.propose(ctx, newKeyCommand(k)); err != nil {
		return admin.APIKey{}, err
	}
	return admin.APIKey{APIKeyInfo: s.keyInfo(k), Key: key}, nil
}

func newKeyCommand(k raftfsm.APIKey) *raftfsm.Command {
	return &raftfsm.Command{
		Kind: raftfsm.KindKeyCreate, ID: k.ID, Hash: k.Hash, Scopes: k.Scopes, Name: k.Name,
		Tenant: k.Tenant, OneTenant: k.OneTenant, ExpiresUnix: k.ExpiresUnix,
	}
}

func (s *Service) APIKeys(context.Context) ([]admin.APIKeyInfo, error) {
	var out []admin.APIKeyInfo
	for _, k := range s.Table.APIKeys() {
		out = append(out, s.keyInfo(k))
	}
	return out, nil
}

// RevokeAPIKey returns once every node refuses the key. Otherwise the result names the nodes that did not confirm
// the refusal.
func (s *Service) RevokeAPIKey(ctx context.Context, id string) (admin.APIKeyRevoked, error) {
	out := admin.APIKeyRevoked{ID: id, Revoked: true}
	if err := s.Quorum.Refresh(ctx); err != nil {
		return out, err
	}
	if _, ok := s.Table.APIKey(id); !ok {
		return out, admin.Errorf(admin.StatusNotFound, "there is no API key %q", id).WithHint("`imctl api key list` shows them")
	}
	if _, err := s.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindKeyRevoke, ID: id}); err != nil {
		return out, err
	}
	// A node that is cut off accepts the key until its lease ends.
	ctx, cancel := context.WithTimeout(ctx, s.Timings.Lease+answerWait)
	defer cancel()
	// The key is revoked. If Refresh fails, the list of nodes may be slightly out of date.
	if err := s.Quorum.Refresh(ctx); err != nil {
		s.Log.Debug("the list of nodes may be a moment old", "err", err)
	}
	silent := allnodes.Await(ctx, s.Table, func(ctx context.Context, node wire.NodeID) error {
		return s.ask(ctx, node, wire.CallKeyRevoked, keyCall{ID: id}, &nothing{})
	})
	for _, node := range silent {
		s.Log.Warn("a node did not confirm that an API key was revoked", "peer", node.Node.ID, "key", id, "err", node.Err)
		out.Unconfirmed = append(out.Unconfirmed, node.Node.Name)
	}
	return out, nil
}

// keyRevoked confirms that this node refuses a key.
func (s *Service) keyRevoked(ctx context.Context, _ wire.NodeID, q *keyCall) (*nothing, error) {
	if _, ok := s.Table.APIKey(q.ID); !ok {
		return &nothing{}, nil
	}
	if err := s.Quorum.Refresh(ctx); err != nil {
		return nil, err
	}
	if _, ok := s.Table.APIKey(q.ID); ok {
		return nil, wire.Errorf(wire.Refused, "API key %q still exists", q.ID)
	}
	return &nothing{}, nil
}
