package mesh

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
)

// joinPolicy returns a Membership.AdmitJoiner that accepts one token.
func joinPolicy(c *cluster, stored []byte) func(context.Context, *JoinRequest, net.Addr) (*JoinReply, error) {
	return func(_ context.Context, r *JoinRequest, _ net.Addr) (*JoinReply, error) {
		if !r.Token().Check(stored) {
			return nil, wire.Errorf(wire.Refused, "the token is not known here")
		}
		if r.Name == "taken" {
			return nil, wire.Errorf(wire.Refused, "the name %q is taken", r.Name)
		}
		key, err := r.PublicKey()
		if err != nil {
			return nil, err
		}
		cert, err := c.ca.IssueNode(r.Node, key, time.Hour)
		if err != nil {
			return nil, err
		}
		c.dir.set(r.Node, r.Addrs.Mesh)
		return &JoinReply{
			Code: wire.OK, Cluster: c.ca.Cluster(), CertPEM: cert, CAPEM: c.ca.CertPEM(), Secrets: []byte("secret"),
			Members: []Member{{ID: 1, Name: "n1", Mesh: "somewhere:1"}},
		}, nil
	}
}

func TestJoin(t *testing.T) {
	c := newCluster(t)
	tok := identity.NewToken(c.ca.Hash())
	a := c.start(1, configure(func(cfg *Config) { stubOf(cfg).join = joinPolicy(c, tok.Hash()) }))
	key := identity.NewKey()
	base := JoinConfig{Addrs: []string{a.Addr().String()}, Token: tok, Request: JoinRequest{Node: 5, Name: "n5", Addrs: wire.Addrs{Mesh: "127.0.0.1:9"}}, Key: key, Timeout: 3 * time.Second}

	wrongSecret := identity.NewToken(c.ca.Hash())
	foreign, _ := identity.NewCA(0xc1)
	dead := deadPort(t)
	for _, tc := range []struct {
		name   string
		change func(*JoinConfig)
		is     error
		code   wire.Code
		text   string
	}{
		{"wrong token", func(c *JoinConfig) { c.Token = wrongSecret }, nil, wire.Refused, "not known"},
		{"other CA", func(c *JoinConfig) { c.Token = identity.NewToken(foreign.Hash()) }, identity.ErrWrongCluster, 0, "another CA"},
		{"name", func(c *JoinConfig) { c.Request.Name = "taken" }, nil, wire.Refused, "taken"},
		{"unreachable", func(c *JoinConfig) { c.Addrs = []string{dead}; c.Timeout = 300 * time.Millisecond }, ErrUnreachable, 0, "is that node running"},
		{"no such address", func(c *JoinConfig) { c.Addrs = []string{"nonsense"} }, ErrUnreachable, 0, "host:port"},
		{"no address", func(c *JoinConfig) { c.Addrs = nil }, nil, 0, "any member"},
	} {
		cfg := base
		tc.change(&cfg)
		_, err := Join(testContext(t), cfg)
		if err == nil || tc.is != nil && !errors.Is(err, tc.is) || !strings.Contains(err.Error(), tc.text) {
			t.Errorf("%s: %v", tc.name, err)
		}
		if e, ok := errors.AsType[*wire.Error](err); ok != (tc.code != 0) || ok && e.Code != tc.code {
			t.Errorf("%s: %v, want code %v", tc.name, err, tc.code)
		}
	}

	// The first address is unreachable; the second one answers.
	cfg := base
	cfg.Addrs = []string{dead, a.Addr().String()}
	cfg.Timeout = time.Second
	reply, err := Join(testContext(t), cfg)
	if err != nil {
		t.Fatal(err)
	}
	keyPEM := identity.KeyPEM(key)
	id, err := identity.Load(reply.CertPEM, keyPEM, reply.CAPEM, identity.NoKeys)
	if err != nil || id.Node != 5 || string(reply.Secrets) != "secret" || len(reply.Members) != 1 {
		t.Fatalf("%+v, %v", reply, err)
	}
	// The new identity must make the node a full member.
	b := c.start(5, configure(func(cfg *Config) { cfg.Identity = id }))
	mustCall(t, b, 1, wire.CallDetail, "joined")
	mustCall(t, a, 5, wire.CallDetail, "welcome")
	// A repeated join has no effect. A mesh that accepts no joins answers with an error.
	cfg.Addrs = []string{b.Addr().String()}
	if _, err := Join(testContext(t), cfg); err == nil || !strings.Contains(err.Error(), "takes no join requests") {
		t.Errorf("got %v", err)
	}
}

func TestJoinIsRateLimited(t *testing.T) {
	c := newCluster(t)
	tok := identity.NewToken(c.ca.Hash())
	a := c.start(1, configure(func(cfg *Config) { stubOf(cfg).join = joinPolicy(c, nil) }))
	a.joins.SetLimit(0.001)
	key := identity.NewKey()
	for i := range 25 {
		_, err := Join(testContext(t), JoinConfig{Addrs: []string{a.Addr().String()}, Token: tok, Request: JoinRequest{Node: 5}, Key: key})
		e, ok := errors.AsType[*wire.Error](err)
		if !ok || i < 20 && e.Code != wire.Refused || i >= 20 && e.Code != wire.Busy {
			t.Fatalf("request %d: %v", i, err)
		}
	}
}

// One address has a share of the places for join requests. Connections without a request free
// theirs after a second.
func TestSilentJoiners(t *testing.T) {
	c := newCluster(t)
	a := c.start(1, configure(func(cfg *Config) { stubOf(cfg).join = joinPolicy(c, nil) }))
	var leave []func()
	for i := range joinSlots {
		free, ok := a.joinFrom("192.0.2.1:1000")
		leave = append(leave, free)
		if ok != (i < joinSlots/4) {
			t.Errorf("request %d: %v", i, ok)
		}
	}
	if free, ok := a.joinFrom("192.0.2.2:1000"); !ok {
		t.Error("another address is refused")
	} else {
		free()
	}
	for _, free := range leave {
		free()
	}
	if len(a.joiners) != 0 {
		t.Errorf("left: %v", a.joiners)
	}
}

func TestJoinerDoesNotTrustTheAnswer(t *testing.T) {
	c := newCluster(t)
	tok := identity.NewToken(c.ca.Hash())
	key := identity.NewKey()
	other := identity.NewKey()
	a := c.start(1, configure(func(cfg *Config) {
		stubOf(cfg).join = func(_ context.Context, r *JoinRequest, _ net.Addr) (*JoinReply, error) {
			cert, err := c.ca.IssueNode(r.Node, other.Public(), time.Hour)
			return &JoinReply{Code: wire.OK, Cluster: c.ca.Cluster(), CertPEM: cert, CAPEM: c.ca.CertPEM()}, err
		}
	}))
	_, err := Join(testContext(t), JoinConfig{Addrs: []string{a.Addr().String()}, Token: tok, Request: JoinRequest{Node: 5}, Key: key})
	if !errors.Is(err, identity.ErrRefused) {
		t.Errorf("a certificate for another key: %v", err)
	}
}

func joinRequestBytes(tb testing.TB, key crypto.Signer, change func(*JoinRequest)) []byte {
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		tb.Fatal(err)
	}
	token := identity.NewToken([32]byte{})
	req := &JoinRequest{TokenID: token.ID, Secret: token.Secret, Node: 5, CSR: csr}
	change(req)
	b, err := wire.Marshal(req)
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func TestJoinRequestProvesItsKey(t *testing.T) {
	key := identity.NewKey()
	good := joinRequestBytes(t, key, func(*JoinRequest) {})
	req, err := parseJoinRequest(good)
	if err != nil {
		t.Fatal(err)
	}
	if pub, err := req.PublicKey(); err != nil || !reflect.DeepEqual(key.Public(), pub) {
		t.Fatalf("%v, %v", pub, err)
	}
	// Only the owner of a token makes a node check a signature. So that is no part of the parsing.
	req, err = parseJoinRequest(joinRequestBytes(t, key, func(r *JoinRequest) { r.CSR[len(r.CSR)-1] ^= 1 }))
	if err != nil {
		t.Fatal(err)
	}
	if pub, err := req.PublicKey(); err == nil {
		t.Errorf("a wrong signature passed for %v", pub)
	}
	for name, change := range map[string]func(*JoinRequest){
		"node":    func(r *JoinRequest) { r.Node = 0 },
		"secret":  func(r *JoinRequest) { r.Secret = r.Secret[1:] },
		"name":    func(r *JoinRequest) { r.Name = strings.Repeat("x", 300) },
		"address": func(r *JoinRequest) { r.Addrs.Mesh = strings.Repeat("x", 300) },
	} {
		if _, err := parseJoinRequest(joinRequestBytes(t, key, change)); err == nil {
			t.Errorf("%s: passed", name)
		}
	}
}

func FuzzJoinRequest(f *testing.F) {
	key := identity.NewKey()
	f.Add(joinRequestBytes(f, key, func(*JoinRequest) {}))
	f.Add([]byte{0xa1, 1, 0x60})
	f.Fuzz(func(t *testing.T, b []byte) {
		req, err := parseJoinRequest(b)
		if err == nil && (req.Node == 0 || !req.Token().WellFormed()) {
			t.Fatalf("%+v", req)
		}
	})
}
