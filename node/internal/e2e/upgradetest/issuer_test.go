//go:build ci || long

package upgradetest

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/testkit/release"
	"imroute/node/nodetest"
	"imroute/testdata/tier"
	"imroute/testdata/wait"
)

// A cluster whose nodes have an issuer and no audience keeps its logins through the upgrade, also at
// a node that joins later, and says what to set.
func TestIssuerAloneKeepsItsLogins(t *testing.T) {
	for _, commit := range []string{release.Format1, release.Format2, release.Format3} {
		t.Run(commit, func(t *testing.T) {
			m := &machine{t: t, dir: t.TempDir()}
			old, now := imctl{m, release.Binary(t, commit)}, imctl{m, nodetest.Binary(t)}
			m.lacksMQTT = old.path
			flags, token := m.issuerAlone()
			n1 := newMember(t, "n1", append(flags, "--bootstrap")...)
			n1.start(old).prints("is ready")
			stop(n1.process())
			n1.start(now).prints("is ready")
			n2 := newMember(t, "n2", append(flags, "--join", n1.Mesh, "--token", now.run("cluster", "token", "create", "-q"))...)
			n2.start(now).prints("is ready")
			for _, n := range []*member{n1, n2} {
				ann := now.background("client", "connect", "--as", "ann", "--client-token", token, "--addr", n.Client)
				ann.prints("connected as ann")
				stop(ann)
			}
			for _, command := range [][]string{{"cluster", "health"}, {"doctor"}} {
				wait.For(t, "the hint", func() error {
					out, err := now.try(command...) // doctor may find fault with this machine
					if !strings.Contains(out, "other applications are accepted too") {
						return fmt.Errorf("%s: %w", out, err)
					}
					return nil
				})
			}
		})
	}
}

// A new cluster refuses such logins, also after a restart.
func TestIssuerAloneInANewCluster(t *testing.T) {
	tier.Long(t, "builds imctl")
	m := &machine{t: t, dir: t.TempDir()}
	now := imctl{m, nodetest.Binary(t)}
	flags, token := m.issuerAlone()
	n1 := newMember(t, "n1", append(flags, "--bootstrap")...)
	stopped := n1.start(now)
	stopped.prints("is ready")
	stop(stopped)
	n1.start(now).prints("is ready")
	now.background("client", "connect", "--as", "ann", "--client-token", token, "--addr", n1.Client).prints("--client-audience")

	t.Log("a restore warns of that, until the nodes have an audience")
	now.run("cluster", "backup", "backup")
	restore := []string{"cluster", "restore", "backup", "--replace", "-y", "-o", "json"}
	same(t, "warns", strings.Contains(now.run(restore...), "--client-audience"), true)
	stop(n1.process())
	n1.Flags = append(n1.Flags, "--client-audience", "any")
	n1.start(now).prints("is ready")
	same(t, "warns", strings.Contains(now.run(restore...), "--client-audience"), false)
}

// issuerAlone returns the flags of a node that knows an issuer and no audience, and a token of that
// issuer for another application.
func (m *machine) issuerAlone() (flags []string, token string) {
	const issuer = "https://accounts.example.com"
	secret := base64.StdEncoding.EncodeToString([]byte("an invented secret of 32+ bytes!!"))
	file := []byte(`[{"kid":"main","alg":"HS256","key":"` + secret + `"}]`)
	check(m.t, os.WriteFile(filepath.Join(m.dir, "keys.json"), file, 0o600))
	keys, err := auth.ParseKeys(file)
	check(m.t, err)
	token, err = auth.Sign(keys[0], auth.Token{
		Client: wire.ClientID{ID: "ann"}, Issued: auth.Issued{Issuer: issuer, Audience: "recipes"}, Begins: time.Now(), TTL: time.Hour,
	})
	check(m.t, err)
	return []string{"--client-keys", "keys.json", "--client-issuer", issuer}, token
}
