package ops

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

func newStoreCmd(a *kit.App) *cobra.Command {
	return kit.Group("store", "Manage stored conversations: replicas, and how long messages are kept",
		newStoreStatusCmd(a), newStoreVerifyCmd(a), newStoreKeepCmd(a), newStoreQuotaCmd(a), newStoreChangesCmd(a), newBackupCmd(a), newRestoreCmd(a),
		newStoreAcknowledgeLossCmd(a))
}

func newStoreStatusCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show the replicas of the stored conversations", Args: kit.Args(0),
		Long: `Status asks every node. CHANGES counts messages and other changes, deleted ones included. LAG is
how many of them the replica does not have yet, or else how many log entries it lacks, such as those of
MQTT. SIZE is without the log. Equal replicas may differ in size. FSYNC is how long a durable write
takes (99th percentile). WAITING counts messages of the node's clients that are being stored.
COPY is "spare" for a standby replica, which has no vote. A standby can replace a voter once it shows no LAG and
no PROBLEM.
The line "content" identifies what the embedded store has. It changes with every write, also with those of
state and schedules, which CHANGES does not count.`,
		RunE: kit.Ask(a, (*admin.Client).StoreStatus, func(s admin.StoreStatus) {
			if s.Database {
				a.Printf("the conversations are in a PostgreSQL database, whose own tools manage the replicas\n")
			}
			if len(s.Nodes) == 0 {
				a.Printf("no message was ever stored in this cluster\n")
				return
			}
			t := kit.NewTable("NODE", "COPY", "CHANGES", "LAG", "SIZE", "FSYNC", "WAITING", "PROBLEM")
			for _, n := range s.Nodes {
				problem := n.Error
				if n.Full {
					problem = "no free space for more messages"
				}
				if n.Transfer != nil {
					problem = strings.TrimSuffix(transferText(n.Transfer)+"; "+problem, "; ")
				}
				if !n.Copy {
					has := "no"
					if n.Error != "" {
						has = "unknown"
					}
					t.Row(n.Name, has, "", "", "", "", n.Waiting, problem)
					continue
				}
				role := "yes"
				if n.Name == s.Writer {
					role = "writer"
				} else if n.Spare {
					role = "spare"
				}
				t.Row(n.Name, role, n.Changes, n.Lag, bytesText(n.Bytes), kit.Short(time.Duration(n.FsyncP99US)*time.Microsecond), n.Waiting, problem)
			}
			a.Print(t.String())
			for _, n := range s.Nodes {
				if n.Name == s.Writer && n.Content != "" {
					a.Printf("content: %s\n", n.Content)
				}
			}
			if s.Writer == "" {
				a.Printf("no node writes: messages cannot be stored until a majority of the replicas is up\n")
			}
		}),
	}
}

func transferText(t *admin.StoreTransfer) string {
	if t.MissingDiskBytes > 0 {
		return fmt.Sprintf("lacks %s of disk space for a full replica", bytesText(t.MissingDiskBytes))
	}
	return fmt.Sprintf("receiving a full replica: %d%%, %s of %s",
		100*t.ReceivedBytes/max(t.TotalBytes, 1), bytesText(t.ReceivedBytes), bytesText(t.TotalBytes))
}

func newStoreVerifyCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "verify", Short: "Read all replicas completely, and compare them", Args: kit.Args(0),
		Long: `Each node reads its replica as it was at the same moment. That takes about a minute for ten gigabytes,
and --timeout does not limit it. The exit code is 1 if two replicas differ. It is 2 if a replica is
damaged, or if a node did not answer. A node replaces a damaged replica by itself if a majority of the
replicas is healthy. Otherwise "imctl cluster health", or the log of a single node, explains what to do.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a.Timeout = admin.LongCall // whatever --timeout says
			v, err := kit.Shown(cmd.Context(), a, (*admin.Client).VerifyStore, func(v admin.StoreCheck) {
				if v.Agree && len(v.Nodes) == 0 {
					a.Printf("no message was ever stored in this cluster, so there is nothing to verify\n")
					return
				}
				t := kit.NewTable("NODE", "ROWS", "CHECKSUM", "ERROR")
				for _, n := range v.Nodes {
					t.Row(n.Name, n.Rows, n.Checksum, n.Error)
				}
				a.Print(t.String())
				if v.Agree {
					a.Printf("all replicas are complete and the same\n")
				}
			})
			if err != nil || v.Agree {
				return err
			}
			return disagreement(a, "copies", v.Nodes, func(n admin.StoreCheckNode) string { return n.Checksum })
		},
	}
}

// disagreement explains why not all nodes have the same. sum returns "" for a node without an
// answer.
func disagreement[T any](a *kit.App, what string, nodes []T, sum func(T) string) error {
	sums := map[string]bool{}
	for _, n := range nodes {
		sums[sum(n)] = true
	}
	if delete(sums, ""); len(sums) > 1 {
		return kit.Fail(what+"_differ",
			"if most nodes agree, stop the one that differs, move its data folder aside and let it join again. Delete nothing",
			"the %s differ", what)
	}
	return kit.Degraded("\""+a.Program()+" node list\" shows which nodes are down, and \""+a.Program()+" cluster health\" which have damaged data",
		"not every node answered; the %s of the others are the same", what)
}

type keepOptions struct {
	*kit.App
	rule           admin.StoreRule
	age            string
	forever, unset bool
}

func newStoreKeepCmd(a *kit.App) *cobra.Command {
	o := &keepOptions{App: a}
	c := &cobra.Command{
		Use: "keep", SuggestFor: []string{"retention", "rules"}, Short: "Show or change how long messages are kept", Args: kit.Args(0),
		Long: `Without a flag, keep lists the rules. Without a rule, messages are kept for ever.

A rule is for everything, for one tenant, or for one group. The rule of a group replaces that of its
tenant, and a tenant's rule replaces the rule for everything. --count and --bytes count in each
conversation. A new rule replaces all limits of the former one. What exceeds a rule is deleted
permanently, on all nodes, within some minutes.`,
		Example: `  imctl store keep --age 30d
  imctl store keep --group lobby --count 10000 --age 1y
  imctl store keep --group archive --forever
  imctl store keep --group lobby --unset`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, name := range []string{"tenant", "group"} {
				// The shell variable may be unset.
				if f := cmd.Flag(name); f.Changed && f.Value.String() == "" {
					return kit.Usage("", "--%s is empty: name one, or leave the flag out", name)
				}
			}
			limited := cmd.Flags().Changed("age") || cmd.Flags().Changed("count") || cmd.Flags().Changed("bytes")
			switch {
			case limited && o.forever || limited && o.unset || o.forever && o.unset:
				return kit.Usage("", "use only one of limits, --forever and --unset")
			case limited || o.forever || o.unset:
				return o.change(cmd.Context(), limited)
			case o.rule.Tenant != "" || o.rule.Group != "":
				return kit.Usage("", "specify how long: with --age, --count, --bytes, --forever or --unset")
			}
			return kit.Show(cmd.Context(), a, (*admin.Client).StoreRules, o.list)
		},
	}
	f := c.Flags()
	flagkind.Text(f, &o.rule.Tenant, "tenant", "", "the rule is for this tenant, or for its --group")
	flagkind.Text(f, &o.rule.Group, "group", "", "the rule is for this group")
	flagkind.Text(f, &o.age, "age", "", "delete older messages: 90min, 12h, 30d, 1y")
	f.Uint32Var(&o.rule.Count, "count", 0, "most messages of each conversation")
	f.Var(kit.Size[uint32]{To: &o.rule.Bytes}, "bytes", "payload bytes to keep in each conversation, such as 10MB; at most 4GB")
	f.BoolVar(&o.forever, "forever", false, "delete nothing, whatever wider rules say")
	f.BoolVar(&o.unset, "unset", false, "remove the rule, so that the next wider one applies")
	return c
}

func (o *keepOptions) list(rules []admin.StoreRule) {
	if len(rules) == 0 {
		o.Printf("there are no rules: messages are kept for ever\n")
		return
	}
	t := kit.NewTable("TENANT", "GROUP", "AGE", "COUNT", "BYTES")
	limit := func(n uint32, text string) string {
		if n == 0 {
			return ""
		}
		return text
	}
	for _, r := range rules {
		age := limit(r.AgeSeconds, ageText(r.AgeSeconds))
		if r.AgeSeconds|r.Count|r.Bytes == 0 {
			age = "for ever"
		}
		t.Row(r.Tenant, r.Group, age, limit(r.Count, fmt.Sprint(r.Count)), limit(r.Bytes, fmt.Sprint(r.Bytes)))
	}
	o.Print(t.String())
}

// change sets or removes a rule.
func (o *keepOptions) change(ctx context.Context, limited bool) error {
	of, done := "everything", "messages are kept for ever"
	if o.unset {
		done = "there is no rule any more"
	}
	switch {
	case o.rule.Group != "":
		of = "group " + o.rule.Group
	case o.rule.Tenant != "":
		of = "tenant " + o.rule.Tenant
	}
	if limited {
		var err error
		if o.rule.AgeSeconds, err = parseAge(o.age); err != nil {
			return err
		}
		if o.rule.AgeSeconds|o.rule.Count|o.rule.Bytes == 0 {
			return kit.Usage("", "a limit of 0 is none: use --forever to keep everything")
		}
		done = "the rule is now " + limitsText(o.rule) + "; what exceeds it is deleted within some minutes"
		if err := o.Confirm(ctx, of+": delete the messages beyond "+limitsText(o.rule)+" in each conversation, now and in the future?"); err != nil {
			return err
		}
	}
	return kit.Show(ctx, o.App, func(c *admin.Client, ctx context.Context) (any, error) {
		if o.unset {
			return map[string]any{"tenant": o.rule.Tenant, "group": o.rule.Group, "unset": true}, c.RemoveStoreRule(ctx, o.rule.Tenant, o.rule.Group)
		}
		return o.rule, c.SetStoreRule(ctx, o.rule)
	}, func(any) { o.Printf("%s: %s\n", of, done) })
}

// limitsText names the limits of a rule.
func limitsText(r admin.StoreRule) string {
	var all []string
	if r.AgeSeconds > 0 {
		all = append(all, "an age of "+kit.DurationInWords(time.Duration(r.AgeSeconds)*time.Second))
	}
	if r.Count > 0 {
		all = append(all, fmt.Sprint("a count of ", r.Count))
	}
	if r.Bytes > 0 {
		all = append(all, fmt.Sprint(r.Bytes, " bytes"))
	}
	return strings.Join(all, " or ")
}

const day = 24 * 60 * 60 // seconds

func parseAge(text string) (seconds uint32, err error) {
	if text == "" {
		return 0, nil
	}
	d, err := kit.ParseLifetime(text, kit.AnyMonths)
	if err != nil {
		return 0, kit.Usage(err.Error(), "--age %q: want a time such as 12h, 30d or 1y", text)
	}
	if d < time.Second || d/time.Second > math.MaxUint32 {
		return 0, kit.Usage("", "--age %q: want a time from 1s to 136y", text)
	}
	return uint32(d / time.Second), nil
}

func ageText(seconds uint32) string {
	if seconds%day == 0 {
		return fmt.Sprintf("%dd", seconds/day)
	}
	if seconds < 3600 && seconds%60 == 0 { // "1m" could be a month
		return fmt.Sprintf("%d min", seconds/60)
	}
	return (time.Duration(seconds) * time.Second).String()
}
