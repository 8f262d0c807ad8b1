package ops

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// TestNodesWithMQTT: doctor and "node list" say which nodes serve MQTT, and nothing if none does.
func TestNodesWithMQTT(t *testing.T) {
	for _, c := range []struct {
		nodes, serving int
		finding        string
	}{
		{3, 0, ""},
		{1, 1, `ok +served by n1$`},
		{3, 1, `warn +only n1 serves it.*give the others --mqtt too$`},
		{3, 2, `ok +served by n1, n2, but not by n3: `},
		{3, 3, `ok +served by n1, n2, n3$`},
	} {
		api := clitest.NewAPI(t, nil)
		var nodes []admin.Node
		overview := admin.Overview{Cluster: admin.ClusterStatus{Health: admin.HealthOK, Voters: 3, MayFail: 1}}
		for i := range c.nodes {
			n := admin.Node{Name: fmt.Sprint("n", i+1), ID: wire.NodeID(i + 1), State: admin.StateUp, Version: "v1"}
			if i < c.serving {
				n.MQTT = api.Addr() // doctor probes the port
			}
			nodes = append(nodes, n)
			overview.Nodes = append(overview.Nodes, admin.NodeDetail{Node: n, Reachable: true, Detail: &admin.Detail{}})
		}
		api.Set("GET /v1/nodes", http.StatusOK, nodes)
		api.Set("GET /v1/overview", http.StatusOK, overview)
		w := newWorld(t)

		_, out, _ := w.Run("doctor", "--clients", "1", "--data", t.TempDir(), "--addr", api.Addr())
		found := regexp.MustCompile(`(?m)^MQTT +` + c.finding).MatchString(out)
		if found != (c.serving > 0) {
			t.Errorf("%+v: doctor prints\n%s", c, out)
		}
		_, out, _ = w.Run("node", "list", "--addr", api.Addr())
		heading, _, _ := strings.Cut(out, "\n")
		if strings.HasSuffix(heading, "MQTT") != (c.serving > 0) || strings.Count(out, api.Addr()+"\n") != c.serving {
			t.Errorf("%+v: node list prints\n%s", c, out)
		}
	}
}
