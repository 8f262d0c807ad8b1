package storetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// comeBack logs bob in with the JavaScript SDK, and prints his news up to the message "end".
const comeBack = `
import { Client } from "./imroute.mjs";
const [addr, since] = process.argv.slice(2);
const onChange = (c) => {
  if (c.kind === "left" || c.kind === "recalled") console.log(c.erased ? "erased" : c.kind, c.with.to);
};
const bob = new Client({ client: "bob/page", addrs: [addr], sync: { since, limit: 1, onChange } });
const ended = new Promise((resolve) => bob.on("message", (m) => (m.text === "end" ? resolve() : console.log(m.text))));
await bob.connect();
await ended;
console.log((await bob.history("alice")).map((m) => (m.recalled ? "-" : m.text)).join(" "));
await bob.close();
`

// TestScriptLearnsWhatIsGone: the JavaScript SDK comes back after a leave, a recall and a deletion.
func TestScriptLearnsWhatIsGone(t *testing.T) {
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("no Node.js here: `make tools` installs it")
	}
	inBothStores(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		n := c.Found("n1", store)
		api, toBob, bob := c.API(n), client.ToClient("bob"), wire.ClientID{ID: "bob"}
		alice := c.Dial("alice", n)
		c.Must(api.AddMember(c.Ctx, "team", bob))
		recalled := alice.Stores(toBob, "secret").Seq
		since := c.Dial("carol", n).Stores(toBob, "hello").At
		alice.Stores(client.ToGroup("team"), "as a member")
		c.Must(api.RemoveMember(c.Ctx, "team", bob), alice.Recall(c.Ctx, toBob, recalled))
		alice.Stores(client.ToGroup("team"), "without bob")
		_, err := api.ForgetUser(c.Ctx, wire.ClientID{ID: "carol"})
		c.Must(err)
		alice.Stores(toBob, "skipped")
		alice.Stores(toBob, "end")

		dir := t.TempDir()
		sdk, err := os.ReadFile("../../../../web/imroute.js")
		c.Must(err, os.WriteFile(filepath.Join(dir, "imroute.mjs"), sdk, 0o600), os.WriteFile(filepath.Join(dir, "main.mjs"), []byte(comeBack), 0o600))
		ctx, cancel := context.WithTimeout(c.Ctx, patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, "node", "main.mjs", n.Addrs().ClientWS, fmt.Sprint(since))
		var errs strings.Builder
		cmd.Dir, cmd.Stderr = dir, &errs
		out, err := cmd.Output()
		if want := "as a member\nleft team\nrecalled alice\nerased carol\n- skipped end\n"; err != nil || string(out) != want {
			t.Errorf("the script prints %q, want %q: %v\n%s", out, want, err, errs.String())
		}
	})
}

// inBothStores is testcluster.EachStore on sockets, which Node.js needs.
func inBothStores(t *testing.T, test func(t *testing.T, c *testcluster.Cluster, store func(*node.Config))) {
	tier.Long(t, "starts clusters and PostgreSQL")
	for _, name := range []string{"embedded", "postgres"} {
		t.Run(name, func(t *testing.T) {
			url := ""
			if name == "postgres" {
				url = pgrig.Start(t).URL("imroute")
			}
			test(t, testcluster.Parallel(t), func(cfg *node.Config) { cfg.Store = url })
		})
	}
}
