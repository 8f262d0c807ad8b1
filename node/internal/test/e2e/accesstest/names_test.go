package accesstest

import (
	"context"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/issuertest"
	"imroute/node/internal/test/kit/testcluster"
)

// signers is a node with the tokens of an identity provider, and those of the operator's back end.
type signers struct {
	*testcluster.Cluster
	node     *node.Node
	provider *issuertest.Provider
	key      auth.Key
	keyFile  string
}

func startSigners(t *testing.T, change func(*node.Config)) *signers {
	s := &signers{Cluster: testcluster.Parallel(t), provider: issuertest.Keycloak()}
	s.key = auth.Key{ID: "app", Alg: auth.AlgHS256, Key: []byte(strings.Repeat("s", 32))}
	s.keyFile = filepath.Join(t.TempDir(), "keys.json")
	s.Must(os.WriteFile(s.keyFile, []byte(`[{"kid":"app","alg":"HS256","key":"`+base64.StdEncoding.EncodeToString(s.key.Key)+`"}]`), 0o600))
	s.node = s.Found("n1", func(cfg *node.Config) {
		cfg.Dev, cfg.ClientKeys, cfg.ClientJWKS, cfg.ClientAudience = false, s.keyFile, s.provider.Serve(t), s.provider.Audience
	}, change)
	return s
}

func (s *signers) person(name string) string {
	return s.provider.Token(s.T, time.Hour, issuertest.Object{"sub": name})
}

func (s *signers) server(id string) string { return s.signed(id, true) }

func (s *signers) signed(id string, server bool) string {
	token, err := auth.Sign(s.key, auth.Token{
		Client: wire.ClientID{ID: id}, Issued: auth.Issued{Audience: s.provider.Audience}, Begins: time.Now(), TTL: time.Hour, Slots: server,
	})
	s.Must(err)
	return token
}

func (s *signers) wantRefusal(id, token, text string) {
	s.T.Helper()
	_, err := dialWith(s.Cluster, s.node, id, token)
	if err := refusedWith(err, wire.BadToken, text); err != nil {
		s.T.Errorf("%s: %v", id, err)
	}
}

func (s *signers) wantID(token, want string) {
	s.T.Helper()
	mustDialWith(s.Cluster, s.node, want, token)
	if at, err := s.node.Where(s.Ctx, want); err != nil || !at.Found {
		s.T.Errorf("nobody is logged in as %s: %v", want, err)
	}
}

func (s *signers) serveBilling(id, token string) error {
	_, err := mustDialWith(s.Cluster, s.node, id, token).Serve(s.Ctx, "billing", func(context.Context, client.Request) ([]byte, error) { return nil, nil })
	return err
}

func TestAProvidersClaimNamesAPerson(t *testing.T) {
	s := startSigners(t, func(*node.Config) {})
	s.Must(s.node.Declare(s.Ctx, node.Kind{
		Pattern: "room-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) { return hold.Handler{}, nil },
	}))
	for name, id := range map[string]string{
		"ann/x": "ann%2Fx", "ann%2Fx": "ann%252Fx", "shop%stomp/1": "shop%25stomp%2F1", "a*": "a%2A", "API": "API", "room": "room",
	} {
		s.wantID(s.person(name), id)
	}
	s.wantRefusal("ann/y", s.person("ann/x"), "not for")
	for _, name := range []string{"api", "(deleted)", "$webhook", "node:n1", "guest:box-1", "kind:room-", "mqtt~meter~kitchen", "room-7"} {
		s.wantRefusal(name, s.person(name), "reserved")
		s.wantRefusal(name+"/phone", s.person(name), "reserved")
	}
	s.wantRefusal("api", s.provider.Token(t, time.Hour, issuertest.Object{"sub": "api", "tenant": "acme"}), "reserved")

	for _, id := range []string{"ann/x", "api", "room-7", "shop%stomp/1"} {
		s.wantID(s.server(id), id)
	}
	s.wantID(s.signed("ann/z", false), "ann/z")
	s.wantRefusal("api", s.signed("api", false), "reserved")
	s.wantID(s.provider.Token(t, time.Hour, issuertest.Object{"sub": "api/2", "imroute_sub": "id"}), "api/2")
}

func TestAPersonServesOnlyGrantedServices(t *testing.T) {
	s := startSigners(t, func(*node.Config) {})
	s.Must(refusedWith(s.serveBilling("billing/1", s.person("billing")), wire.Forbidden, "service:billing"))
	s.Must(refusedWith(s.serveBilling("billing/3", s.signed("billing", false)), wire.Forbidden, "service:billing"))
	s.Must(s.serveBilling("billing/2", s.server("billing")))
	s.Must(s.serveBilling("ann", s.provider.Token(t, time.Hour, issuertest.Object{"sub": "ann", "join": []string{"service:billing"}})))
}

func TestABackEndThatPublishesItsKeysNamesIDs(t *testing.T) {
	s := startSigners(t, func(cfg *node.Config) { cfg.ClientSubIsID = true })
	for _, id := range []string{"ann/x", "50%"} {
		s.wantID(s.person(id), id)
	}
	s.wantRefusal("api", s.person("api"), "reserved")
}

func TestAKeyFileThatNamesPersons(t *testing.T) {
	s := startSigners(t, func(cfg *node.Config) { cfg.ClientJWKS, cfg.ClientSubIsUser = "", true })
	s.wantID(s.server("ann/x"), "ann%2Fx")
	s.wantRefusal("api", s.server("api"), "reserved")
	s.Must(s.serveBilling("billing", s.server("billing")))
}
