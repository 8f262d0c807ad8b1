package serve

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/internal/owner"
	"imroute/cli/kit"
	"imroute/node/auth"
	"imroute/node/datadir"
	"imroute/node/member"
)

type startOptions struct {
	*kit.App
	settings
	startServer serverStarter
	sources     *sources
	config      string
	noContext   bool
	parentPipe  bool
	removedExit uint8
	given       [4]bool // the listeners whose addresses the operator chose
}

// CloseTimeout bounds the orderly stop of a node.
const CloseTimeout = 15 * time.Second

// supervisorTime is what the files of "imctl deploy" give a node between SIGTERM and SIGKILL.
const supervisorTime = 45 * time.Second

func NewStartCmd(a *kit.App) *cobra.Command { return startCmd(a, startNode) }

func startCmd(a *kit.App, start serverStarter) *cobra.Command {
	o := &startOptions{App: a, startServer: start}
	c := &cobra.Command{
		Use: "start --data DIR (--name NAME --bootstrap | --name NAME --join ADDR --token-file FILE | --join ADDR,ADDR,… --cluster NAME --secret-file FILE)", SuggestFor: []string{"join", "run", "server", "bootstrap", "up"}, Short: "Run a node until it is stopped",
		Long: `Start runs a node in the foreground until SIGINT or SIGTERM, or until it leaves the cluster. After
the signal, the node first moves its clients to other nodes. A second signal stops the node at once.
With --leave-on-stop, it also leaves the cluster where that is safe. A voter that could not hand over
then exits with 7, and reports what is at risk.
A node with --dev but without that flag does not drain: it stops without moving its clients.

Every flag can also come from the environment (IMROUTE_CLIENT_WS for --client-ws) or from a YAML file
(--config, one "flag: value" per line). The command line wins, then the environment.`,
		Example: `The first node bootstraps the cluster. The others join it with a token:
  imctl node start --name n1 --data d1 --bootstrap
  imctl cluster token create --quiet > join.token
  imctl node start --name n2 --data d2 --join ADDR --token-file join.token

A node with a data folder remembers its name, addresses and cluster. Give all other flags again:
  imctl node start --data d1

A single node for development, without tokens:
  imctl node start --dev

With a shared secret, all nodes take the same flags, at every start and in any order:
  imctl node start --join A:7900,B:7900,C:7900 --cluster NAME --secret-file FILE
Once all nodes at these addresses have answered that they know no cluster, one of them bootstraps it.
Later ones join, and so does a node that lost its disk. For nodes to find each other, the UDP port
four above the mesh port must be open, too.

On one local network, nodes find each other without addresses:
  imctl node start --discover lan --cluster NAME --secret-file FILE
If the network is split during the bootstrap, each part may bootstrap a cluster. --bootstrap-expect N prevents
that: no cluster is bootstrapped before N nodes see each other, so choose more than half of all nodes. When
two clusters of one name and secret meet, one that has nothing to lose joins the other. If both have
data of their own, both keep serving until you choose with "cluster give-up".

With a secret, nodes connect over the network, and the admin API stays on this machine. Clients on
other machines need --client-cert and --client-key. The default data folder is ./imroute-data.`,
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.sources = newSources(cmd.LocalNonPersistentFlags(), a.IO.LookupEnv)
			if err := o.sources.readEnvironment(); err != nil {
				return err
			}
			if o.config != "" {
				if err := o.sources.readFile(o.config); err != nil {
					return err
				}
			}
			if err := o.sources.checkEmptyVariables(); err != nil {
				return err
			}
			o.StoreFile = o.sources.files["store"]
			o.MQTTOptions.CertTopics = separateFilters(o.MQTTOptions.CertTopics)
			o.MQTTOptions.RefuseFilters = separateFilters(o.MQTTOptions.RefuseFilters)
			if len(a.Addrs) > 0 {
				return kit.Usage("choose the node's own addresses with --mesh, --client, --client-ws and --admin, and the cluster with --join", "\"node start\" takes no --addr")
			}
			return o.run(cmd.Context())
		},
	}
	o.flags(c.Flags())
	flagkind.File(c.Flags(), &o.config, "config", "YAML file that sets flags by their names")
	c.Flags().BoolVar(&o.noContext, "no-context", false, "do not remember this cluster as the current one")
	c.Flags().Uint8Var(&o.removedExit, "removed-exit-code", kit.ExitError,
		"exit code of a node that was removed, or is started after it has left, so that a supervisor can stop restarting it")
	c.Flags().BoolVar(&o.parentPipe, "parent-pipe", false, "stop when the standard input ends")
	markProtective(c.Flags())
	describeFlags(c)
	return c
}

func (o *startOptions) run(ctx context.Context) error {
	// A start can take minutes, and systemd takes death by SIGHUP for a clean exit. The signal
	// therefore waits here until the node can reload its files.
	hangup := make(chan os.Signal, 1)
	if !o.Dev { // a node for development ends with its terminal
		signal.Notify(hangup, syscall.SIGHUP)
		defer signal.Stop(hangup)
	}
	if err := o.check(); err != nil {
		return err
	}
	if err := o.planBackups(); err != nil {
		return err
	}
	log, err := newLogger(o.IO.Err, o.logLevel, o.logFormat)
	if err != nil {
		return err
	}
	if o.IO.Environ != nil {
		o.sources.warnOfTypos(o.IO.Environ(), log)
	}
	takeBallast()
	relaxTimers(log)
	o.leaveLoopback(log)
	o.follows = o.meshFollowsAdvertise()
	ctx, cancel := context.WithCancelCause(ctx)
	var tuning sync.WaitGroup
	defer tuning.Wait()
	defer cancel(nil)
	tuning.Go(func() { freeAfterCrowds(ctx) })
	writing, closed := context.WithCancel(context.WithoutCancel(ctx)) // a node also writes while it stops
	defer closed()
	dataOwner, auditOwner := owner.Of(o.Data), owner.Of(o.AuditLog)
	tuning.Go(func() { keepOwner(writing, dataOwner, auditOwner, log) })
	starting, started := context.WithCancel(ctx)
	defer started()
	if data := o.Data; !o.noContext {
		tuning.Go(func() { kit.PublishWaiting(starting, o.ContextPath(), data) })
	}
	if o.parentPipe {
		go func() { // ends with the input, or with the process
			_, _ = io.Copy(io.Discard, o.IO.In) // only the end matters
			cancel(kit.ErrInterrupted)
		}()
	}
	if err := o.checkJoin(ctx); err != nil {
		return err
	}
	o.given = o.givenBinds() // open fills in the others
	n, err := o.open(ctx, log)
	for err == nil {
		why := o.serve(ctx, n, log, hangup, func() {
			started()
			_ = dataOwner.RestoreData() // keepOwner reports a failure
		})
		switch {
		case errors.Is(why, member.ErrDisk):
			n, err = o.reopen(ctx, n, why, log)
		case errors.Is(why, member.ErrStartOver):
			n, err = o.startOver(ctx, n, log)
		default:
			return o.close(n, why)
		}
	}
	if ctx.Err() != nil && kit.Interrupted(ctx) {
		return nil
	}
	return o.startError(err)
}

// serve returns why an open node must be closed, or nil if that is no error.
func (o *startOptions) serve(ctx context.Context, n server, log *slog.Logger, hangup <-chan os.Signal, becameReady func()) error {
	keepBinds := func() {
		if err := rememberBinds(o.settings, n.Bound()); err != nil {
			log.Warn("cannot remember this node's addresses; it may listen at others the next time", "err", err)
		}
	}
	keepBinds()
	ended := make(chan error, 1)
	go func() { ended <- n.Wait() }() // ends after Close at the latest

	var recheck <-chan time.Time // ticks until an operator has removed what keeps the node from being ready
	for ready := n.Ready(); ; {
		select {
		case <-ready:
			ready = nil
			if o.forgetYielded(n.BindProblems()) {
				keepBinds()
			}
			becameReady()
			o.tellPrivate(n.Bound(), log)
			if !o.noContext && o.ContextPath() != "" {
				o.remember(n, log)
			}
			obstacle := n.WhyNotReady()
			if obstacle != "" {
				recheck = time.Tick(time.Second)
			}
			if err := o.announce(n, obstacle); err != nil {
				return err
			}
		case <-recheck:
			if n.WhyNotReady() != "" {
				continue
			}
			recheck = nil
			if err := o.announce(n, ""); err != nil {
				return err
			}
		case <-hangup:
			n.Reload()
		case <-ctx.Done():
			log.Info("stopping")
			return nil
		case err := <-ended:
			return err
		}
	}
}

// checkJoin finds addresses in --join that are no mesh ports. The node would try them until
// --join-wait is over.
func (o *startOptions) checkJoin(ctx context.Context) error {
	if member, err := IsMember(o.Data); member || err != nil {
		return nil // it knows its peers
	}
	addrs := slices.DeleteFunc(slices.Clone(o.Join), func(addr string) bool { return strings.HasPrefix(addr, member.DNSPrefix) })
	if wrong, all := kit.WrongPort(ctx, kit.MeshPort, addrs); all {
		return wrong
	}
	return nil
}

// bindTries bounds how often a node looks for free ports. Another process may take a port between
// the look and the start.
const bindTries = 3

// open starts the node. It chooses free addresses where the operator named none.
func (o *startOptions) open(ctx context.Context, log *slog.Logger) (server, error) {
	given := o.given
	for try := 1; ; try++ {
		if err := chooseBinds(&o.settings, given); err != nil {
			return nil, err
		}
		n, err := o.startServer(o.settings, log)
		if err != nil {
			return nil, err
		}
		if err = n.Open(ctx); err == nil {
			tellMoved(&o.settings, log) // not earlier: the node may run already, with this very folder
			return n, nil
		}
		if given == [4]bool{true, true, true, true} || !addressInUse(err) || try == bindTries {
			return n, err
		}
	}
}

func addressInUse(err error) bool {
	text := err.Error()
	return errors.Is(err, syscall.EADDRINUSE) || strings.Contains(text, "address already in use") || strings.Contains(text, "Only one usage of each socket address")
}

// close stops the node in order. A second signal stops it at once. After its clients have moved,
// CloseTimeout does that, too.
func (o *startOptions) close(n server, why error) error {
	var stillVotes error
	if why == nil && (!n.Dev() || o.LeaveOnStop) { // a cluster for development stops as a whole
		ctx, cancel := context.WithTimeout(o.Forced, max(supervisorTime, o.settings.DrainTimeout))
		defer cancel()
		stillVotes = n.StepDown(ctx)
	}
	ctx, cancel := context.WithTimeout(o.Forced, CloseTimeout)
	defer cancel()
	err := n.Close(ctx)
	if errors.Is(why, member.ErrRestart) {
		return &kit.Failure{Exit: kit.ExitRestart, Code: "restart", Text: why.Error()}
	}
	if why != nil {
		return o.startError(why)
	}
	if stillVotes != nil {
		return &kit.Failure{
			Exit: kit.ExitStillVotes, Code: "still_votes", Text: errors.Join(stillVotes, err).Error(),
			Hint: "keep its data folder, and start it again. Stop no other node until \"" + o.Program() + " cluster health\" reports ok",
		}
	}
	if err != nil {
		return kit.Fail("close", "", "the node did not stop in order: %w", err)
	}
	return nil
}

// announce prints the line that says the node is ready, or else the obstacle.
func (o *startOptions) announce(n server, obstacle string) error {
	addrs := n.Addrs()
	fields, mqtt := map[string]any{
		"event": "ready", "name": n.Name(), "cluster": n.ClusterID(), "pid": os.Getpid(),
		"mesh": addrs.Mesh, "client_tcp": addrs.ClientTCP, "client_ws": addrs.ClientWS, "admin": addrs.Admin,
	}, ""
	if addrs.MQTT != "" {
		fields["mqtt"], mqtt = addrs.MQTT, ", mqtt "+addrs.MQTT
	}
	if obstacle != "" {
		fields["event"], fields["reason"] = "not_ready", obstacle
		return o.Event(fields, "node %s is not ready: %s\n", n.Name(), obstacle)
	}
	return o.Event(fields, "node %s is ready: mesh %s, client %s, websocket %s%s, admin %s\n",
		n.Name(), addrs.Mesh, addrs.ClientTCP, addrs.ClientWS, mqtt, addrs.Admin)
}

// remember makes the node's cluster the current one.
func (o *startOptions) remember(n server, log *slog.Logger) {
	client, reached := n.Addrs().ClientTCP, n.Addrs().Admin
	// Nobody reaches the advertised address, not even this machine.
	if bound := n.Bound().Admin; auth.Loopback(bound) {
		reached = bound
	}
	if o.ClientTLS.CertFile != "" {
		client = "tls://" + client
	} else if bound := n.Bound().ClientTCP; auth.Loopback(bound) && o.advertise != "" && o.ClientTCP.Advertise == "" {
		client = bound
	}
	if o.AdminTLS.CertFile != "" || o.AdminTLS.NodeCert {
		reached = "https://" + reached
	}
	c := kit.ClusterContext{Cluster: n.ClusterID(), Dev: n.Dev(), Client: []string{client}, Admin: []string{reached}}
	if !n.Dev() {
		c.TokenFiles = []string{filepath.Join(kit.Absolute(o.Data), string(datadir.AdminTok))}
	}
	if o.AdminTLS.NodeCert {
		c.CA = filepath.Join(kit.Absolute(o.Data), string(datadir.CACert))
	}
	former, now := "", ""
	if err := o.UpdateContext(func(f *kit.ContextFile) error {
		former = f.Current
		f.Merge(c)
		now = f.Current
		if ca := &f.Contexts[f.Find(now)].CA; o.AdminTLS.CertFile != "" && strings.HasSuffix(filepath.ToSlash(*ca), string(datadir.CACert)) {
			*ca = "" // left by --admin-node-cert
		}
		return nil
	}); err != nil {
		log.Warn("cannot remember this cluster as the current one", "err", err)
	}
	if former != "" && former != now {
		log.Warn("commands without --addr mean this cluster from now on, and not the former one", "hint", "to go back: "+o.Program()+" context use "+former)
	}
}

// check finds missing and contradicting flags before the node starts.
func (o *startOptions) check() error {
	self := o.Program() + " node start"
	if o.Dev {
		self += " --dev"
	}
	if o.removedExit == kit.ExitRestart {
		return kit.Usage("choose another, such as 6", "--removed-exit-code %d asks a supervisor for a restart", o.removedExit)
	}
	if err := o.readSecrets(); err != nil {
		return err
	}
	if err := o.checkDiscover(); err != nil {
		return err
	}
	if o.Data == "" {
		return kit.Usage("for example \""+self+" --name n1 --data ./n1 --bootstrap\"", "--data is missing: a node needs a data folder")
	}
	if o.Bootstrap && len(o.Join) > 0 {
		return kit.Usage("the first node of a cluster takes --bootstrap, all others --join", "use --bootstrap or --join, not both")
	}
	if o.Token != "" && len(o.Join) == 0 {
		return kit.Usage("add the mesh address of any member: --join HOST:PORT", "--token without --join")
	}
	isMember, err := IsMember(o.Data)
	if errors.Is(err, fs.ErrPermission) {
		return kit.Fail("data", "check --data. "+o.ownerHint(), "cannot use the data folder: %w", err)
	}
	if err != nil {
		return kit.Fail("data", "check --data", "cannot use the data folder: %w", err)
	}
	if isMember {
		return nil // the folder knows the node's name and peers; --bootstrap and --join change nothing
	}
	switch {
	case o.Discover.Seeks() && o.Discover.Cluster == "" && o.Discover.Secret != "":
		return kit.Usage("give the same name to every node", "--cluster is missing: the cluster needs a name")
	case o.Discover.Seeks():
		if o.Discover.Cluster == "" || o.Discover.Secret == "" {
			where := "--discover lan"
			if len(o.Join) > 0 {
				where = "--join " + strings.Join(o.Join, ",")
			}
			return kit.Usage("choose a name, make a secret with `openssl rand -base64 24 > secret`, and give the same to every node: "+
				self+" "+where+" --cluster NAME --secret-file secret",
				"a cluster is found by --cluster and --secret, the same on all nodes of the cluster")
		}
		return nil // the node takes the machine's name
	case o.Bootstrap, len(o.Join) > 0 && o.Token != "":
	case len(o.Join) > 0:
		return kit.Usage("make a token on a member with \""+o.Program()+" cluster token create\" and pass it with --token", "--token is missing: a new node needs a token to join")
	default:
		name := cmp.Or(o.Name, "n1")
		return kit.Usage("to bootstrap a new cluster: "+self+" --name "+name+" --data "+o.Data+" --bootstrap\n"+
			"to join one: "+self+" --name "+name+" --data "+o.Data+" --join ADDR --token-file FILE  (\""+o.Program()+" cluster token create\" makes the token)\n"+
			"to do either automatically: "+self+" --data "+o.Data+" --join ADDR,ADDR,ADDR --cluster NAME --secret-file FILE",
			"%s is new: this node is no member of a cluster yet", o.Data)
	}
	if o.Name == "" {
		return kit.Usage("for example --name n1", "--name is missing: a new node needs a name")
	}
	return nil
}

// readSecrets reads the secrets that flags name files for.
func (o *startOptions) readSecrets() (err error) {
	o.Discover.SecretFile = o.secretFile
	for _, s := range []struct {
		flag, file string
		secret     *string
	}{{"secret", o.secretFile, &o.Discover.Secret}, {"webhook-secret", o.webhookSecretFile, &o.Webhook.Secret}, {"token", o.joinTokenFile, &o.Token}} {
		if s.file != "" && *s.secret != "" {
			return kit.Usage("", "use --%s or --%[1]s-file, not both", s.flag)
		}
		if s.file != "" {
			if *s.secret, err = kit.ReadSecret(s.file); err != nil {
				return err
			}
		}
	}
	return nil
}

// IsMember tells whether a data folder belongs to a node that founded or joined a cluster. Files of
// a failed attempt do not count.
func IsMember(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, string(datadir.NodeCert))) // written last
	if errors.Is(err, fs.ErrNotExist) {                             // a member may have lost it
		_, err = os.Stat(filepath.Join(dir, "raft", "raft.db"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// startError explains why a node did not start.
func (o *startOptions) startError(err error) error {
	if f, ok := errors.AsType[*kit.Failure](err); ok {
		return f
	}
	f := kit.AsFailure(err, o.Timeout.String())
	text := err.Error()
	switch {
	case errors.Is(err, member.ErrRemoved):
		f.Exit = int(o.removedExit)
	case errors.Is(err, fs.ErrPermission) && strings.Contains(text, kit.Absolute(o.Data)):
		f.Hint = o.ownerHint()
	case addressInUse(err):
		f.Code, f.Hint = "address_in_use", "another node or program uses that address: stop it, or choose others with --mesh, --client, --client-ws, --admin and --mqtt"
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Addr != nil && !strings.Contains(text, op.Addr.String()) {
			f.Text = op.Addr.String() + ": " + text
		}
		if o.parentPipe {
			f.Exit = kit.ExitAddressInUse
		}
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		f.Code, f.Hint = "address", "this machine does not have that address: listen at one that it has, and name the other with --advertise"
	}
	return f
}

// newLogger returns a logger that writes to w.
func newLogger(w io.Writer, level, format string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, kit.Usage("", "--log-level %q: want debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(w, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return nil, kit.Usage("", "--log-format %q: want text or json", format)
}
