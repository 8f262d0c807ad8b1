package serve

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// ownFlags may differ between the nodes of a cluster, or are the founder's alone.
const ownFlags = `config no-context name data dev bootstrap* join join-wait token* cluster secret* discover* founders non-voter mesh client client-tcp client-ws
	admin* advertise* proxy-host client-cert client-key client-tls-* mqtt mqtt-listener max-sessions resume-memory login-rate login-timeout drain-timeout store-max
	store-log webhook-plain-http webhook-secret-file backup-to backup-s3-* restore-* log-* audit-log journal assign-policy
	check-every disk-timeout lanes target-voters duplicate-login one-per-class epochs-above lease renew margin quiet heartbeat election
	zone max-program-streams leave-on-stop remove-after auto-rebalance restrict-slots`

// TestEachFlagIsComparedOrOwn makes the author of a new flag decide whether nodes should compare it.
func TestEachFlagIsComparedOrOwn(t *testing.T) {
	source, err := os.ReadFile("../../node/settings.go")
	if err != nil {
		t.Fatal(err)
	}
	_, flags := nodeFlags()
	flags.VisitAll(func(f *pflag.Flag) {
		own := slices.ContainsFunc(strings.Fields(ownFlags), func(pattern string) bool {
			matches, _ := path.Match(pattern, f.Name)
			return matches
		})
		if compared := strings.Contains(string(source), `("`+f.Name+`", `); compared == own {
			t.Errorf("--%s must be either in comparedFlags of node/settings.go, or in ownFlags", f.Name)
		}
	})
}
