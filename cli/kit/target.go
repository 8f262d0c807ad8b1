package kit

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// Target is the cluster that a command talks to. Errors tell where its addresses come from.
type Target struct {
	Admin       []string // admin addresses
	Token       string
	more        []string       // tokens to try after Token
	CA          string         // file with the certificate authority
	fromContext bool           // the addresses come from the context file
	context     ClusterContext // empty if nothing is remembered
}

// noCluster is the error of a command without any address.
func (a *App) noCluster(what string) error {
	hint := "start one with \"" + a.Program() + " dev\", or name a node with --addr (or IMCTL_ADDR)\n" +
		"for a node that runs as a service, set IMCTL_CONTEXT as its unit file does"
	if f, err := ReadContextFile(a.ContextPath()); err == nil && len(f.Contexts) > 0 {
		hint += "\n\"" + a.Program() + " context use NAME\" chooses a remembered cluster, \"" + a.Program() + " context show\" lists them"
	}
	return Fail("no_cluster", hint, "no cluster is known: there is no current context, and no %s was given", what)
}

// AdminTarget finds the admin API: --addr, else IMCTL_ADDR, else the current context. useFlag is
// false for commands whose --addr is a client address.
func (a *App) AdminTarget(useFlag bool) (Target, error) {
	explicit := SplitAddrs(a.Env("IMCTL_ADDR"))
	if useFlag && len(a.Addrs) > 0 {
		explicit = SplitAddrs(a.Addrs...)
	}
	ctx, err := a.currentContext(explicit...)
	t := Target{context: ctx}
	switch {
	case len(explicit) > 0: // a damaged context file does not matter here
		t.Admin = explicit
	case err != nil:
		return t, err
	case len(ctx.Admin) > 0:
		t.Admin, t.fromContext = slices.Clone(ctx.Admin), true
	default:
		return t, a.noCluster("admin address")
	}
	// A remembered token is only sent to addresses that are remembered with it.
	if ctx.has(t.Admin) {
		t.Token, t.more, t.CA = ctx.Token, ctx.moreTokens, ctx.CA
	}
	token := a.Env("IMCTL_TOKEN")
	if a.tokenFile != "" {
		if token, err = ReadSecret(a.tokenFile); err != nil {
			return t, err
		}
	}
	if token = cmp.Or(a.token, token); token != "" {
		t.Token, t.more = token, nil
	}
	if a.CA != "" && (useFlag || t.CA == "") { // else --ca is for the client ports
		t.CA = a.CA
	}
	return t, nil
}

// SplitAddrs returns the addresses of lists that commas, semicolons or white space separate.
func SplitAddrs(lists ...string) []string {
	var out []string
	for _, l := range lists {
		out = append(out, flagkind.Words(l)...)
	}
	return out
}

// TLSConfig trusts the certificate authority in file. Without a file it returns nil.
func TLSConfig(file string) (*tls.Config, error) {
	if file == "" {
		return nil, nil
	}
	certs, err := ReadFile(file)
	if err != nil {
		return nil, Fail("ca", "check --ca", "cannot read the certificate authority: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(certs) {
		return nil, Fail("ca", "check --ca", "%s holds no PEM certificate", file)
	}
	c := &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	if isClusterCA(certs) {
		// A cluster's own authority signs only its nodes, by their ids. Any node of the cluster may
		// answer, under any host name, so the chain is verified and the host name is not.
		c.InsecureSkipVerify = true
		c.VerifyConnection = func(cs tls.ConnectionState) error {
			_, err := cs.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: pool})
			return err
		}
	}
	return c, nil
}

// isClusterCA tells whether b is the authority that a cluster made for itself.
func isClusterCA(b []byte) bool {
	block, _ := pem.Decode(b)
	if block == nil {
		return false
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	return err == nil && cert.IsCA && len(cert.URIs) == 1 && cert.URIs[0].Scheme == "imroute"
}

// TokenFor returns the token to remember with a cluster: never the one of another remembered
// cluster.
func (t Target) TokenFor(cluster string) string {
	if t.Token == t.context.Token && t.context.Cluster != "" && t.context.Cluster != cluster {
		return ""
	}
	return t.Token
}

// AdminAddr returns the address of a node's admin API, with the scheme of the known addresses.
func (t Target) AdminAddr(n admin.Node) string {
	if strings.HasPrefix(t.Admin[0], "https://") {
		return "https://" + n.Admin
	}
	return n.Admin
}

// Dial returns a client of the admin API.
func (t Target) Dial(a *App) (*admin.Client, error) {
	tc, err := TLSConfig(t.CA)
	if err != nil {
		return nil, err
	}
	cfg := admin.ClientConfig{Addrs: t.Admin, Token: t.Token, MoreTokens: t.more, TLS: tc, Timeout: a.Timeout}
	cfg.Caller = callerName()
	if t.fromContext || t.Token != "" && t.Token == t.context.Token { // another cluster may be there by now
		cfg.Cluster, cfg.AnyCluster = t.context.Cluster, !t.fromContext
	}
	c, err := admin.NewClient(cfg)
	if err != nil {
		return nil, a.adminError(t, err)
	}
	return c, nil
}

// WithAdmin runs f with a client of the admin API, within --timeout, and explains its errors.
func (a *App) WithAdmin(ctx context.Context, f func(context.Context, *admin.Client) error) error {
	ctx, cancel := a.Bounded(ctx)
	defer cancel()
	return a.FollowAdmin(ctx, f)
}

// Show makes one call of the admin API. It prints the answer as JSON, or calls text to print for
// people.
func Show[T any](ctx context.Context, a *App, call func(*admin.Client, context.Context) (T, error), text func(T)) error {
	_, err := Shown(ctx, a, call, text)
	return err
}

// Shown is Show for commands whose exit code depends on the answer.
func Shown[T any](ctx context.Context, a *App, call func(*admin.Client, context.Context) (T, error), text func(T)) (answer T, err error) {
	if answer, err = Call(ctx, a, call); err == nil {
		err = a.Answer(answer, func() { text(answer) })
	}
	return answer, err
}

// Call makes one call of the admin API, within --timeout.
func Call[T any](ctx context.Context, a *App, call func(*admin.Client, context.Context) (T, error)) (answer T, err error) {
	err = a.WithAdmin(ctx, func(ctx context.Context, c *admin.Client) (err error) {
		answer, err = call(c, ctx)
		return err
	})
	return answer, err
}

// Ask is Show for commands without arguments.
func Ask[T any](a *App, call func(*admin.Client, context.Context) (T, error), text func(T)) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error { return Show(cmd.Context(), a, call, text) }
}

// FollowAdmin is WithAdmin without --timeout, for commands that run until they are stopped.
func (a *App) FollowAdmin(ctx context.Context, f func(context.Context, *admin.Client) error) error {
	t, err := a.AdminTarget(true)
	if err != nil {
		return err
	}
	return a.with(ctx, t, f)
}

// with runs f with a client of t, and explains its errors.
func (a *App) with(ctx context.Context, t Target, f func(context.Context, *admin.Client) error) error {
	c, err := t.Dial(a)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := f(ctx, c); err != nil {
		if Interrupted(ctx) {
			return ErrInterrupted
		}
		return a.adminError(t, err)
	}
	return nil
}

// adminError turns an error of the admin API into a Failure.
func (a *App) adminError(t Target, err error) error {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	e, ok := errors.AsType[*admin.Error](err)
	if !ok {
		return err
	}
	f := &Failure{Exit: ExitError, Code: string(e.Status), Text: cmp.Or(e.Text, e.Code.String()), Hint: strings.ReplaceAll(e.Hint, "imctl ", a.Program()+" "), Cause: err}
	switch e.Status {
	case admin.StatusNotFound:
		f.Exit = ExitNotFound
		if f.Hint == "" && strings.HasPrefix(f.Text, "there is no endpoint") {
			f.Hint = "the node may be older than this imctl: \"" + a.Program() + " version --server\" shows both versions"
		}
	case admin.StatusUnavailable:
		if e.Code == wire.NotMember { // the cluster may be well, but this node is no member of it
			f.Code = e.Code.String()
			break
		}
		f.Exit = ExitNoQuorum
		if !strings.HasPrefix(f.Text, "unavailable") {
			f.Text = "unavailable: " + f.Text
		}
	case admin.StatusUnauthorized:
		f.Hint = "pass the cluster's admin token with --token, --token-file or IMCTL_TOKEN. The node's data folder holds it"
	case admin.StatusOtherCluster:
		f.Text += ", not to the remembered " + t.context.Name
		f.Hint = "name the cluster with --addr, or forget the old one with \"" + a.Program() + " context clear " + t.context.Name + "\""
	case admin.StatusUnreachable, admin.StatusInternal:
		a.explainTarget(t, f)
	}
	return f
}

// explainTarget finds out why no admin API answered: a wrong certificate file, a wrong port, or a
// cluster that has stopped.
func (a *App) explainTarget(t Target, f *Failure) {
	var cert *tls.CertificateVerificationError
	var unknown x509.UnknownAuthorityError
	var dial *net.OpError
	switch {
	case errors.As(f.Cause, &cert), errors.As(f.Cause, &unknown):
		f.Code = "ca"
		if t.CA != "" {
			f.Text = t.CA + " is not the certificate authority of this node: " + f.Text
		}
		f.Hint = "check --ca: the authority of a cluster is identity/ca.crt in the data folder of each node"
	case t.CA != "" && plainHTTP(f.Cause):
		f.Code, f.Text = "ca", "this node's admin API does not use TLS, so "+t.CA+" cannot be used"
		f.Hint = "leave --ca out: it is for nodes whose admin API uses TLS"
	case t.fromContext && errors.As(f.Cause, &dial) && dial.Op == "dial":
		f.Text = "the remembered cluster " + t.context.Name + " does not answer: " + f.Text
		f.Hint = "is it still running? " + a.ContextPath() + " remembers it\n" +
			"\"" + a.Program() + " context clear\" forgets it, \"" + a.Program() + " dev\" starts a new cluster, --addr names another one"
	case !t.fromContext:
		if wrong, _ := WrongPort(context.Background(), AdminPort, t.Admin); wrong != nil {
			f.Code, f.Text, f.Hint = wrong.Code, wrong.Text, wrong.Hint
		}
	}
}

// plainHTTP tells whether a request with TLS met a server without TLS.
func plainHTTP(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		if strings.Contains(err.Error(), "does not speak TLS") || strings.Contains(err.Error(), "HTTP response to HTTPS client") {
			return true
		}
	}
	return false
}
