package ops

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

type quotaOptions struct {
	*kit.App
	tenant           string
	max              uint64
	unlimited, unset bool
}

func newStoreQuotaCmd(a *kit.App) *cobra.Command {
	o := &quotaOptions{App: a}
	c := &cobra.Command{
		Use: "quota", SuggestFor: []string{"usage", "tenants"}, Short: "Show what each tenant has stored, or limit it", Args: kit.Args(0),
		Long: `Without a flag, quota lists what each tenant has stored. A message counts with its payload and 100
bytes more, until it is deleted. A recall frees the payload.

A message that would exceed its tenant's quota is answered "full". Other tenants are not affected.
A quota deletes nothing; "store keep" does. Without --tenant, the quota applies to each tenant that
has none of its own.`,
		Example: `  imctl store quota
  imctl store quota --max 1GB
  imctl store quota --tenant acme --max 50GB
  imctl store quota --tenant "" --unlimited
  imctl store quota --tenant acme --unset`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			limited, named := cmd.Flags().Changed("max"), cmd.Flags().Changed("tenant")
			if !named {
				o.tenant = admin.EveryTenant
			}
			switch {
			case limited && o.unlimited || limited && o.unset || o.unlimited && o.unset:
				return kit.Usage("", "use only one of --max, --unlimited and --unset")
			case limited && o.max == 0:
				return kit.Usage("", "--max is 0: give a size, or use --unlimited")
			case limited || o.unlimited || o.unset:
				return o.change(cmd.Context())
			case named:
				return kit.Usage("", "specify how much: with --max, --unlimited or --unset")
			}
			return kit.Show(cmd.Context(), a, (*admin.Client).StoreQuotas, o.list)
		},
	}
	f := c.Flags()
	flagkind.Text(f, &o.tenant, "tenant", "", `the quota is for this tenant; "" is the default tenant`)
	f.Var(kit.Size[uint64]{To: &o.max}, "max", "how much a tenant may store, such as 10GB")
	f.BoolVar(&o.unlimited, "unlimited", false, "no limit, whatever the quota of other tenants is")
	f.BoolVar(&o.unset, "unset", false, "remove the quota")
	return c
}

func (o *quotaOptions) list(q admin.StoreQuotas) {
	if len(q.Tenants) > 0 {
		t := kit.NewTable("TENANT", "MESSAGES", "STORED", "QUOTA", "USED")
		for _, u := range q.Tenants {
			used := ""
			if u.MaxBytes > 0 {
				used = fmt.Sprintf("%.0f%%", 100*float64(u.Bytes)/float64(u.MaxBytes))
			}
			t.Row(u.Tenant, u.Messages, bytesText(u.Bytes), quotaText(u.MaxBytes), used)
		}
		o.Print(t.String())
	}
	o.Printf("quota of each tenant without its own: %s\n", quotaText(q.MaxBytes))
}

func quotaText(maxBytes uint64) string {
	if maxBytes == 0 {
		return "unlimited"
	}
	return bytesText(maxBytes)
}

func (o *quotaOptions) change(ctx context.Context) error {
	of, now := "tenant "+o.tenant, quotaText(o.max)
	switch o.tenant {
	case admin.EveryTenant:
		of = "each tenant without its own"
	case "":
		of = "the default tenant"
	}
	if o.unset {
		now = "removed"
	}
	return kit.Show(ctx, o.App, func(c *admin.Client, ctx context.Context) (any, error) {
		if o.unset {
			return map[string]any{"tenant": o.tenant, "unset": true}, c.RemoveStoreQuota(ctx, o.tenant)
		}
		return admin.StoreQuota{Tenant: &o.tenant, MaxBytes: &o.max}, c.SetStoreQuota(ctx, o.tenant, o.max)
	}, func(any) { o.Printf("quota of %s: %s\n", of, now) })
}
