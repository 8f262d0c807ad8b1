package kit

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
)

// LoginOptions are the flags of all commands that log in as a client.
type LoginOptions struct {
	*App
	As, Tenant, clientToken string
	assignFrom              []string

	// Lists are the permissions of a token that imctl gets for its own login.
	Lists auth.Lists

	refused refusals
}

func (o *LoginOptions) Flags(c *cobra.Command) {
	flagkind.Text(c.Flags(), &o.As, "as", "", "client id to log in as")
	flagkind.Text(c.Flags(), &o.Tenant, "tenant", "", "tenant of the client")
	flagkind.Addresses(c.Flags(), &o.assignFrom, "assign-from", "ask these nodes first where to connect: addresses of WebSocket ports, http://HOST:PORT")
	flagkind.Secret(c.Flags(), &o.clientToken, "client-token",
		"login token (default: imctl gets one through the admin API; none is needed in development mode)")
}

// clientTokenTTL is how long a token lasts that imctl gets for its own login. Each reconnect gets
// another.
const clientTokenTTL = time.Hour

// Config finds out where and how to log in. Addresses come from --addr, else from
// IMCTL_CLIENT_ADDR, else from the current context, else from the admin API that IMCTL_ADDR names.
func (o *LoginOptions) Config(ctx context.Context) (client.Config, error) {
	id, err := ClientID(o.Tenant, o.As)
	if err != nil {
		return client.Config{}, err
	}
	cfg := client.Config{
		Client: id.ID, Tenant: id.Tenant, Token: o.clientToken, AssignFrom: o.assignFrom, LoginTimeout: o.Timeout,
		DialContext: o.refused.dial, ConcurrentDials: true,
		OnResume: func(bool) {}, // the commands that receive messages report a gap in their own words
	}
	if cfg.TLS, err = TLSConfig(o.CA); err != nil {
		return cfg, err
	}
	api, apiErr := o.AdminTarget(false)
	if cfg.Addrs, err = o.clientAddrs(ctx, api, apiErr); err != nil {
		return cfg, err
	}
	if apiErr == nil && api.fromContext && (api.context.Dev || cfg.Token != "") { // else OwnToken finds out
		if err := o.checkCluster(ctx, api); err != nil && len(o.Addrs) == 0 {
			return cfg, err
		}
	}
	if cfg.Token == "" && apiErr == nil && !(api.fromContext && api.context.Dev) {
		err := o.OwnToken(ctx, &cfg, api, id)
		if err != nil && len(o.Addrs) == 0 {
			return cfg, err
		} // --addr may name another cluster than the admin API belongs to
	}
	return cfg, nil
}

// clusterWait bounds checkCluster.
const clusterWait = time.Second

// checkCluster returns an error if the remembered addresses belong to another cluster by now.
// Without an answer it returns nil: the login itself shows what is wrong.
func (o *LoginOptions) checkCluster(ctx context.Context, api Target) error {
	c, err := api.Dial(o.App)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, clusterWait)
	defer cancel()
	err = c.Healthy(ctx)
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Status == admin.StatusOtherCluster {
		return o.adminError(api, err)
	}
	return nil
}

// clientAddrs finds the client addresses, see Config.
func (o *LoginOptions) clientAddrs(ctx context.Context, api Target, apiErr error) ([]string, error) {
	if addrs := SplitAddrs(o.Addrs...); len(addrs) > 0 {
		for _, addr := range addrs {
			if err := CheckClientAddr(addr); err != nil {
				return nil, err
			}
		}
		return addrs, nil
	}
	if addrs := SplitAddrs(o.Env("IMCTL_CLIENT_ADDR")); len(addrs) > 0 {
		return addrs, nil
	}
	if len(api.context.Client) > 0 && (apiErr != nil || api.fromContext) {
		addrs := slices.Clone(api.context.Client)
		rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] }) // spread clients over the nodes
		return addrs, nil
	}
	if apiErr != nil {
		return nil, apiErr
	}
	var nodes []admin.Node
	ctx, cancel := o.Bounded(ctx)
	defer cancel()
	if err := o.with(ctx, api, func(ctx context.Context, c *admin.Client) (err error) {
		nodes, err = c.Nodes(ctx)
		return err
	}); err != nil {
		return nil, err
	}
	var addrs []string
	draining := false
	for _, n := range nodes {
		if n.State == admin.StateUp && n.ClientTCP != "" {
			addrs = append(addrs, n.ClientTCP)
		}
		draining = draining || n.State == admin.StateDraining
	}
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case draining:
		return nil, Fail("draining", "\""+o.Program()+" node drain NODE --cancel\" makes a node take clients again", "no node takes clients: all that are up are draining")
	}
	return nil, Fail("no_cluster", "name a node with --addr HOST:PORT or --addr ws://HOST:PORT", "no node with a client address is up")
}

// CheckClientAddr checks an address that --addr names.
func CheckClientAddr(addr string) error {
	if err := client.CheckAddress(addr); err != nil {
		return Usage("this command needs a client address: HOST:PORT for TCP, ws://HOST:PORT for WebSocket", "--addr: %w", err)
	}
	return nil
}

// OwnToken gets login tokens from the admin API. A cluster in development mode needs none, and one
// with keys of its own cannot make any. Both are no errors here: the login shows what is missing.
func (o *LoginOptions) OwnToken(ctx context.Context, cfg *client.Config, api Target, id wire.ClientID) error {
	mint := func(ctx context.Context) (string, error) {
		c, err := api.Dial(o.App)
		if err != nil {
			return "", err
		}
		defer c.Close()
		t, err := c.ClientToken(ctx, id, clientTokenTTL, o.Lists)
		return t.Token, err
	}
	first, cancel := o.Bounded(ctx)
	defer cancel()
	token, err := mint(first)
	switch {
	case err == nil:
	case admin.IsConflict(err):
		return nil // development mode, or keys of the operator's own
	default:
		err := o.adminError(api, err)
		if f := AsFailure(err, ""); f.Code == string(admin.StatusUnauthorized) {
			f.Hint += `
a client's login token belongs to --client-token`
			return f
		}
		return err
	}
	unused := make(chan string, 1) // the first login uses the token above, later ones get their own
	unused <- token
	cfg.TokenSource = func(ctx context.Context) (string, error) {
		select {
		case t := <-unused:
			return t, nil
		default:
			return mint(ctx)
		}
	}
	return nil
}

// Dial logs in within --timeout. Its errors are for the user. After Ctrl-C the error is
// ErrInterrupted.
func (o *LoginOptions) Dial(ctx context.Context, cfg client.Config) (*client.Client, error) {
	login, cancel := o.Bounded(ctx)
	defer cancel()
	login, giveUp := context.WithCancelCause(login)
	defer giveUp(nil)
	told := cfg.OnState
	cfg.OnState = func(s client.State) {
		if o.refused.note(s) >= len(cfg.Addrs) {
			giveUp(errNoClientPort)
		}
		if told != nil {
			told(s)
		}
	}
	var tasks sync.WaitGroup
	tasks.Go(func() { o.checkPorts(login, cfg, giveUp) })
	c, err := client.Dial(login, cfg)
	giveUp(nil)
	tasks.Wait()
	switch {
	case err == nil:
		return c, nil
	case Interrupted(ctx):
		return nil, ErrInterrupted
	}
	// The command itself may end the login, because its output failed.
	if f, ok := errors.AsType[*Failure](context.Cause(ctx)); ok {
		return nil, f
	}
	return nil, o.loginError(ctx, cfg, err)
}

// Session logs in, runs f, and closes the connection. It is for commands that run until Ctrl-C.
func (o *LoginOptions) Session(ctx context.Context, cfg client.Config, f func(context.Context, *client.Client) error) error {
	c, err := o.Dial(ctx, cfg)
	if err != nil {
		return UnlessInterrupted(err)
	}
	err = f(ctx, c)
	return cmp.Or(err, Close(ctx, c))
}

// UnlessInterrupted is for commands that run until Ctrl-C: an interruption is no error for them.
func UnlessInterrupted(err error) error {
	if errors.Is(err, ErrInterrupted) {
		return nil
	}
	return err
}

// closeWait bounds the end of a connection in good order.
const closeWait = 3 * time.Second

// Close closes a client, or a service, also after the end of ctx.
func Close(ctx context.Context, c interface{ Close(context.Context) error }) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeWait)
	defer cancel()
	if err := c.Close(ctx); err != nil {
		return Fail("close", "", "the connection did not close in time: %w", err)
	}
	return nil
}

// Ended explains why the SDK gave a session up for good.
func (o *LoginOptions) Ended(err error) error {
	w, ok := errors.AsType[*wire.Error](err)
	if !ok {
		return err
	}
	f := CodeError(w.Code, w.Text, "")
	if w.Code == wire.Replaced {
		f.Hint = replacedHint(o.As, w.Text)
	}
	return f
}

// replacedHint explains a session that another login replaced. text is what the node said.
func replacedHint(as, text string) string {
	if _, other, ok := strings.Cut(text, "another device of its class logged in: "); ok {
		user, device, _ := strings.Cut(as, "/")
		class, _, _ := strings.Cut(device, ":")
		return "this cluster allows one session per user and class of device (--one-per-class): " + other + " came after " + as +
			", and both belong to " + user + "/" + class
	}
	return "another client logged in as " + as + ": an id has one session, the latest (other devices of this user are " + as + "/DEVICE)"
}

func (o *LoginOptions) staleHint(cfg client.Config) string {
	if c, err := o.currentContext(); err == nil && len(o.Addrs) == 0 && slices.Contains(c.Client, cfg.Addrs[0]) {
		return "is the cluster " + c.Name + " still running? It is remembered in " + o.ContextPath() + "\n\"" +
			o.Program() + " context clear\" forgets it; --addr names another one"
	}
	return "is the node running? --addr names another one"
}

// TenantFlag is the flag that a suggested command needs to mean the same tenant.
func (o *LoginOptions) TenantFlag() string {
	if o.Tenant == "" {
		return ""
	}
	return " --tenant " + Quoted([]string{o.Tenant})
}
