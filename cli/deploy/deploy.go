// Package deploy is not for users. It prints the files that run a cluster in production. Each output
// is a template in the folder templates and a row of outputs. The folder chart has the Helm chart.
package deploy

import (
	"cmp"
	"crypto/rand"
	"embed"
	"math"
	"net"
	"strings"
	"text/template"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/backups"
	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node"
)

//go:embed templates
var templates embed.FS

// output is a file that "imctl deploy USE" prints.
type output struct {
	use, short string
	file       string   // the template; its actions stand in [[ ]], because some files need {{ }}
	flags      []string // names of the flags that the template uses
}

var outputs = []output{
	{
		"kubernetes", "Print the objects of a cluster on Kubernetes", "kubernetes.yaml",
		withBackups("name", "namespace", "nodes", "image", "host", "mqtt", "existing-secret", "restore-from", "drain-timeout", "no-fixed-user"),
	},
	{"systemd", "Print a unit for systemd, the same for every machine", "imroute.service", withBackups("hosts", "name", "config", "binary", "mqtt")},
	{"compose", "Print a file for Docker Compose", "compose.yaml", withBackups("name", "nodes", "image", "mqtt")},
	{"docker", "Print a Dockerfile for an image of one static binary", "Dockerfile", []string{"image"}},
	{"grafana", "Print a dashboard for Grafana", "grafana.json", nil},
	{"alerts", "Print alert rules for Prometheus, each with its meaning and remedy", "alerts.yaml", nil},
}

var functions = template.FuncMap{
	"inc": func(i int) int { return i + 1 }, "ip": net.ParseIP, "join": strings.Join, "panels": func() []panel { return panels },
	"add": func(a, b int) int { return a + b }, "unit": unitWord, "certNames": certNames, "withCluster": withCluster,
}

// values are what templates can use.
type values struct {
	Version   string // of this imctl
	Name      string
	Namespace string
	Nodes     int
	Image     string
	Host      string
	Hosts     []string
	Config    string // path of the node's config file; empty: the unit has the flags
	Binary    string // path of imctl on the machines
	MQTT      bool   // the nodes serve MQTT too
	Secret    string // a new one each time
	Suffix    string // for the name of an object that is new each time

	ExistingSecret string // name of a Secret that replaces the new one
	NoFixedUser    bool
	DrainTimeout   time.Duration // 0: the node's default
	Backup         backupValues
	backupFlags    backups.Flags
}

func (v *values) flags() *pflag.FlagSet {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	flagkind.Text(f, &v.Name, "name", "imroute", "name of the cluster")
	flagkind.Text(f, &v.Namespace, "namespace", "imroute", "namespace of the objects")
	f.IntVar(&v.Nodes, "nodes", 3, "number of nodes")
	flagkind.Text(f, &v.Image, "image", "", "image of imctl (default imroute:VERSION)")
	flagkind.Text(f, &v.Host, "host", "", "name under which clients outside of Kubernetes reach the cluster, with TLS (default: only other pods reach it)")
	flagkind.Addresses(f, &v.Hosts, "hosts", "`names` of the machines as hostname prints them, separated by commas, spaces or lines")
	flagkind.Text(f, &v.Config, "config", "", "instead of --hosts: path of a file on the machines that has the node's settings")
	flagkind.Text(f, &v.Binary, "binary", "/usr/local/bin/imctl", "path of imctl on the machines")
	f.BoolVar(&v.MQTT, "mqtt", false, "also serve MQTT: on port 8883 with TLS, and otherwise on 1883")
	flagkind.Text(f, &v.ExistingSecret, "existing-secret", "",
		"`name` of your Secret whose key \"secret\" the nodes share (default: each print makes a new one)")
	f.DurationVar(&v.DrainTimeout, "drain-timeout", 0, "longest drain of a pod that stops; the pod gets 15s more (default 30s)")
	f.BoolVar(&v.NoFixedUser, "no-fixed-user", false, "let the platform choose the pods' user and groups, as OpenShift does")
	v.backupFlags.Define(f)
	return f
}

// MQTTPort returns the usual port for MQTT on Kubernetes, where only --host brings TLS.
func (v *values) MQTTPort() int {
	if v.Host != "" {
		return 8883
	}
	return 1883
}

// DrainWord returns the value of the nodes' --drain-timeout, if they get that flag.
func (v *values) DrainWord() string {
	if v.DrainTimeout == 0 {
		return ""
	}
	return v.DrainTimeout.String()
}

// GraceSeconds returns the time that a pod has to stop.
func (v *values) GraceSeconds() int { return max(int(math.Ceil(v.DrainTimeout.Seconds())), 30) + 15 }

// NewCmd returns "imctl deploy".
func NewCmd(a *kit.App) *cobra.Command {
	c := kit.Group("deploy", "Print files that run and watch a cluster in production")
	for _, o := range outputs {
		c.AddCommand(newOutputCmd(a, o))
	}
	return c
}

func newOutputCmd(a *kit.App, o output) *cobra.Command {
	v := &values{Version: node.Version, Secret: rand.Text(), Suffix: strings.ToLower(rand.Text()[:6])}
	c := &cobra.Command{
		Use: o.use, Short: o.short,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(v.Hosts) > 0 {
				return nil // the shell has split the list: --hosts a b c
			}
			return kit.Args(0)(cmd, args)
		},
		RunE: func(_ *cobra.Command, args []string) (err error) {
			more, err := flagkind.IsAddresses.Split(strings.Join(args, "\n"))
			if err != nil {
				return kit.Usage("", "--hosts: %w", err)
			}
			v.Hosts = append(v.Hosts, more...)
			v.dropFinalDots()
			v.Image = cmp.Or(v.Image, "imroute:"+strings.ReplaceAll(v.Version, "+", "-")) // a tag has no +
			if err := v.check(o.use); err != nil {
				return err
			}
			if v.Backup, err = planBackups(&v.backupFlags, o.use); err != nil {
				return err
			}
			var b strings.Builder
			if err := template.Must(template.New(o.file).Delims("[[", "]]").Funcs(functions).ParseFS(templates, "templates/"+o.file)).Execute(&b, v); err != nil {
				return err
			}
			return a.Print(b.String())
		},
	}
	all := v.flags()
	for _, name := range o.flags {
		c.Flags().AddFlag(all.Lookup(name))
	}
	return c
}
