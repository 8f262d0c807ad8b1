package admin

import (
	"context"
	"net/http"
)

// ClusterChoice is the result of choosing between two clusters with one name and secret.
type ClusterChoice struct {
	// Missed names the nodes that did not answer. Repeat the call at each of them once it runs.
	Missed []string `json:"missed,omitempty"`
}

// GiveUpCluster has all nodes of the cluster set their data aside and join another cluster with the same name and
// secret. It is refused unless that one serves. Take a Backup first, because the data is not merged.
func (c *Client) GiveUpCluster(ctx context.Context) (ClusterChoice, error) {
	return ask[ClusterChoice](ctx, c, call{method: http.MethodPost, path: "/v1/cluster/give-up"})
}

// ResumeCluster has a cluster serve again that release 0.9.0 has stopped in favour of another one.
func (c *Client) ResumeCluster(ctx context.Context) (ClusterChoice, error) {
	return ask[ClusterChoice](ctx, c, call{method: http.MethodDelete, path: "/v1/cluster/give-up"})
}
