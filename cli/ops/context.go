package ops

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newContextCmd(a *kit.App) *cobra.Command {
	return kit.Group("context", "Show and change which clusters imctl remembers",
		newContextShowCmd(a), newContextUseCmd(a), newContextClearCmd(a), newContextCACmd(a))
}

func newContextCACmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "ca", Short: "Print the certificate authority that verifies the admin API", Args: kit.Args(0),
		Example: "  kubectl exec imroute-0 -- imctl context ca > ca.crt",
		RunE: func(*cobra.Command, []string) error {
			t, err := a.AdminTarget(true)
			if err != nil {
				return err
			}
			if t.CA == "" {
				return kit.Fail("ca", "run this beside a node that has --admin-node-cert", "the current context names no certificate authority")
			}
			text, err := kit.ReadFile(t.CA)
			if err != nil {
				return kit.Fail("ca", "", "cannot read the certificate authority: %w", err)
			}
			return a.Answer(map[string]any{"file": t.CA, "pem": string(text)}, func() { a.Print(string(text)) })
		},
	}
}

func newContextShowCmd(a *kit.App) *cobra.Command {
	var secrets bool
	c := &cobra.Command{
		Use: "show", Short: "Show the remembered clusters", Args: kit.Args(0),
		RunE: func(*cobra.Command, []string) error {
			path := a.ContextPath()
			f, err := kit.ReadContextFile(path)
			if err != nil {
				return err
			}
			for i := range f.Contexts {
				if !secrets && f.Contexts[i].Token != "" {
					f.Contexts[i].Token = "***"
				}
			}
			contexts := append([]kit.ClusterContext{}, f.Contexts...) // never null in JSON
			return a.Answer(map[string]any{"file": path, "current": f.Current, "contexts": contexts}, func() { printContexts(a, path, f) })
		},
	}
	c.Flags().BoolVar(&secrets, "secrets", false, "show tokens as well")
	return c
}

func printContexts(a *kit.App, path string, f kit.ContextFile) {
	a.Note("%s", path)
	t := kit.NewTable("", "NAME", "CLUSTER", "MODE", "ADMIN", "CLIENT", "TOKEN", "DATA")
	for _, c := range f.Contexts {
		mark, mode := " ", "normal"
		if c.Name == f.Current {
			mark = "*"
		}
		if c.Dev {
			mode = "dev"
		}
		t.Row(mark, c.Name, c.Cluster, mode, strings.Join(c.Admin, ","), strings.Join(c.Client, ","), c.Token, c.Data)
	}
	a.Print(t.String())
}

func newContextUseCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "use NAME", Short: "Switch to a remembered cluster, or remember a new one",
		Long: `Use makes NAME the current cluster: commands without --addr then talk to it. With --addr (and
--token, --token-file, --ca where needed), it asks that node about its cluster and remembers the
cluster as NAME.`,
		Args: kit.Args(1, "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			var learned kit.ClusterContext
			if len(a.Addrs) > 0 {
				var err error
				if learned, err = learn(cmd.Context(), a, name); err != nil {
					return err
				}
			}
			if err := a.UpdateContext(func(f *kit.ContextFile) error {
				if learned.Name != "" {
					f.Merge(learned)
					if i := f.Find(f.Current); i >= 0 {
						f.Contexts[i].Name, f.Current = name, name // the cluster may have had another name before
					}
					return nil
				}
				i := f.Find(name)
				if i < 0 {
					return unknownContext(a, name, "; --addr remembers a new one")
				}
				name = f.Contexts[i].Name
				f.Current = name
				return nil
			}); err != nil {
				return err
			}
			return a.Answer(map[string]string{"current": name}, func() { a.Printf("using %s\n", name) })
		},
	}
}

func unknownContext(a *kit.App, name, more string) error {
	return kit.NotFound("\""+a.Program()+" context show\" lists the clusters"+more, "no cluster called %s is remembered", name)
}

// learn asks the node at --addr about its cluster.
func learn(ctx context.Context, a *kit.App, name string) (kit.ClusterContext, error) {
	t, err := a.AdminTarget(true)
	if err != nil {
		return kit.ClusterContext{}, err
	}
	s, err := kit.Call(ctx, a, (*admin.Client).ClusterStatus)
	if err != nil {
		return kit.ClusterContext{}, err
	}
	nodes, err := kit.Call(ctx, a, (*admin.Client).Nodes)
	c := kit.ClusterContext{Name: name, Cluster: s.ClusterID, Token: t.TokenFor(s.ClusterID), Admin: t.Admin, CA: t.CA}
	scheme := clientScheme(ctx, a)
	for _, n := range nodes {
		if n.State != admin.StateDown && n.ClientTCP != "" {
			c.Client = append(c.Client, scheme+n.ClientTCP)
		}
		if n.State != admin.StateDown && n.Admin != "" {
			c.Admin = append(c.Admin, t.AdminAddr(n))
		}
	}
	return c, err
}

// clientScheme returns "tls://" if the cluster sends clients to a port with TLS, and otherwise "".
func clientScheme(ctx context.Context, a *kit.App) string {
	to, err := kit.Call(ctx, a, func(c *admin.Client, ctx context.Context) (admin.Assignment, error) {
		return c.Assign(ctx, wire.ClientID{ID: "imctl"}, "tcp")
	})
	if err == nil && strings.HasPrefix(to.URL, "tls://") {
		return "tls://"
	}
	return ""
}

func newContextClearCmd(a *kit.App) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use: "clear [NAME]", Short: "Forget the current cluster, the one called NAME, or all", Args: kit.Args(0, "NAME"),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := a.UpdateContext(func(f *kit.ContextFile) error {
				name := f.Current
				if len(args) > 0 {
					name = args[0]
				}
				switch i := f.Find(name); {
				case all:
					*f = kit.ContextFile{Version: 1, Contexts: []kit.ClusterContext{}}
				case i >= 0:
					f.Forget(f.Contexts[i].Name)
				case name != "":
					return unknownContext(a, name, "")
				}
				return nil
			}); err != nil {
				return err
			}
			return a.Answer(map[string]bool{"cleared": true}, func() {})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "forget all clusters")
	return c
}
