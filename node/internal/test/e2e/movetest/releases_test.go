package movetest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"imroute/node/admin"
	"imroute/testdata/kit/pgrig"
)

// TestBackupsOfReleases moves them through PgBouncer, and compares with the answers that each release gave.
func TestBackupsOfReleases(t *testing.T) {
	c := start(t, 1, t.TempDir(), pgrig.Start(t).Bouncer("imroute").URL("imroute"))
	samples, err := filepath.Glob(repository + "testdata/formats/*/conversations")
	if err != nil || len(samples) == 0 {
		t.Fatalf("no samples: %v", err)
	}
	laterFields := cmpopts.IgnoreFields(admin.StoredMessage{}, "Version")
	for _, sample := range samples {
		backup, err := os.ReadFile(filepath.Join(sample, "backup"))
		c.check(err)
		c.check(os.WriteFile(filepath.Join(c.dir, "move.backup"), backup, 0o600))
		c.follow("If the restore is interrupted")

		answers, err := os.ReadFile(filepath.Join(sample, "embedded.json"))
		c.check(err)
		var pages []admin.MessagePage
		c.check(json.Unmarshal(answers, &pages))
		for _, want := range pages {
			of := admin.ConversationRef{Tenant: want.Tenant, User: want.User, Kind: want.Kind, With: want.With}
			got, err := c.Admin.Messages(t.Context(), of, admin.MessageQuery{Limit: 100})
			c.check(err)
			if diff := cmp.Diff(want, got, laterFields); diff != "" {
				t.Errorf("%s (-want +got):\n%s", sample, diff)
			}
		}
	}
}
