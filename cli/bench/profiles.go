package bench

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"imroute/cli/dev"
	"imroute/cli/internal/flagkind"
)

// profilesFlag adds --profiles, for the runs that kill no node.
func (o *runOptions) profilesFlag(c *cobra.Command) {
	flagkind.Text(c.Flags(), &o.profiles, "profiles", "", "folder for a CPU profile of each node of its own cluster, over the measured time")
}

// profiled makes a run on its own cluster write NODE.pprof for each node, over the measured time.
func (o *runOptions) profiled(run runFunc) runFunc {
	return func(ctx context.Context, t Target, own *dev.Cluster) (Result, error) {
		if err := os.MkdirAll(o.profiles, 0o755); err != nil {
			return Result{}, fmt.Errorf("--profiles: %w", err)
		}
		var fetching errgroup.Group
		t.Phase = func(name string) {
			o.phase(name)
			if name != "measuring" {
				return
			}
			for _, n := range own.Nodes() {
				fetching.Go(func() error {
					if err := o.saveProfile(ctx, n); err != nil {
						return fmt.Errorf("the profile of %s: %w", n.Name, err)
					}
					return nil
				})
			}
		}
		r, err := run(ctx, t, own)
		return r, cmp.Or(err, fetching.Wait())
	}
}

func (o *runOptions) saveProfile(ctx context.Context, n *dev.Node) error {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%g", n.Admin, o.duration.Seconds())
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	direct := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // without a proxy from the environment
	answer, err := direct.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return err
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %.200s", answer.Status, body)
	}
	return os.WriteFile(filepath.Join(o.profiles, n.Name+".pprof"), body, 0o644)
}
