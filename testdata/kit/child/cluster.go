package child

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"imroute/node/admin"
	"imroute/node/datadir"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

// Imctl is the program of any release. It runs in Dir, which gets its context file and its nodes' data and logs.
type Imctl struct {
	Path, Dir string

	Wrapper []string // a command that runs the program, such as "ip netns exec NAME"
	Env     []string // more variables, as "name=value"
}

// Command leaves out the variables that set flags, because they could name the user's own cluster or database.
func (c Imctl) Command(ctx context.Context, args ...string) *exec.Cmd {
	path := c.Path
	if found, err := exec.LookPath(path); err == nil {
		path, _ = filepath.Abs(found) // or it would be looked for in Dir; an empty path fails at the start
	}
	line := slices.Concat(c.Wrapper, []string{path}, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "IMROUTE_") || strings.HasPrefix(v, "IMCTL_") })
	cmd.Env = append(cmd.Env, "IMCTL_CONTEXT="+filepath.Join(c.Dir, "context.json"), "GORACE=halt_on_error=1")
	cmd.Env = append(cmd.Env, c.Env...)
	cmd.Dir, cmd.SysProcAttr = c.Dir, Attr()
	return cmd
}

// Run returns the output of a command. An error has the error output too.
func (c Imctl) Run(ctx context.Context, args ...string) (string, error) {
	out, err := c.Command(ctx, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(c.Path), strings.Join(args, " "), err, out, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// Node keeps its addresses and its data over restarts.
type Node struct {
	*Process // the latest run; nil before the first

	Name, Mesh, Client, ClientWS, Admin string
	Data                                string   // default: the folder Name in Imctl.Dir
	Flags                               []string // a supervisor repeats them at each start

	releases []func() // of ports
}

// NewNode reserves addresses until Close.
func NewNode(name string, flags ...string) (*Node, error) {
	n := &Node{Name: name, Flags: slices.Clone(flags)}
	for _, addr := range []*string{&n.Mesh, &n.Client, &n.ClientWS, &n.Admin} {
		reserved, release, err := ports.Reserve()
		if err != nil {
			n.Close()
			return nil, err
		}
		*addr, n.releases = reserved, append(n.releases, release)
	}
	return n, nil
}

// Close kills the node, and frees its addresses.
func (n *Node) Close() {
	if n.Process != nil {
		n.Kill()
	}
	for _, release := range n.releases {
		release()
	}
}

// Start runs a node, and does not wait until it is ready.
func (c Imctl) Start(n *Node) (err error) {
	args := []string{
		"node", "start", "--name", n.Name, "--data", cmp.Or(n.Data, n.Name),
		"--mesh", n.Mesh, "--client", n.Client, "--client-ws", n.ClientWS, "--admin", n.Admin,
	}
	n.Process, err = Start(c.Command(context.Background(), append(args, n.Flags...)...), filepath.Join(c.Dir, n.Name+".log"))
	return err
}

// Form starts new nodes without Data, of which the first founds the cluster. It returns the admin token when all are
// ready, and that many vote.
func (c Imctl) Form(ctx context.Context, voters int, nodes ...*Node) (adminToken string, err error) {
	first := nodes[0]
	if err := c.startReady(ctx, first, "--bootstrap"); err != nil {
		return "", err
	}
	file, err := os.ReadFile(filepath.Join(c.Dir, first.Name, string(datadir.AdminTok)))
	if err != nil {
		return "", err
	}
	adminToken = strings.TrimSpace(string(file))
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{first.Admin}, Token: adminToken, Timeout: wait.Patience})
	if err != nil {
		return "", err
	}
	defer api.Close()
	for _, n := range nodes[1:] {
		join, err := api.CreateToken(ctx, admin.JoinTokenRequest{})
		if err == nil {
			err = c.startReady(ctx, n, "--join", first.Mesh, "--token="+join.Token)
		}
		if err != nil {
			return "", err
		}
	}
	return adminToken, first.Await(ctx, func() error { return HasVoters(ctx, api, voters) })
}

func (c Imctl) startReady(ctx context.Context, n *Node, flags ...string) error {
	n.Flags = append(n.Flags, flags...)
	if err := c.Start(n); err != nil {
		return err
	}
	if err := n.AwaitOutput(ctx, "msg=ready"); err != nil {
		return fmt.Errorf("%w\n%s", err, n.Report())
	}
	return nil
}

// HasVoters returns nil if that many members vote, and no former member does.
func HasVoters(ctx context.Context, api *admin.Client, voters int) error {
	p, err := api.RaftPeers(ctx)
	if err != nil {
		return err
	}
	nodes, err := api.Nodes(ctx)
	if err != nil {
		return err
	}
	have, stale := 0, 0
	for _, peer := range p.Peers {
		switch {
		case !peer.Voter:
		case slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.ID == peer.ID }):
			have++
		default:
			stale++
		}
	}
	if have != voters || stale > 0 {
		return fmt.Errorf("%d voters, and %d voters that are no members", have, stale)
	}
	return nil
}
