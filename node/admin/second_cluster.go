package admin

import (
	"context"
	"net/http"
)

// ClusterChoice is the result of choosing between two clusters with one name and secret.
type ClusterChoice struct {
	// Missed names the nodes that did not answer. Retry the call at each of them once it runs.
	Missed []string `json:"missed,omitempty"`
}

// GiveUpOffer identifies a period in which a cluster stores nothing, because it is about to be given up.
type GiveUpOffer struct {
	// ID is 0 if the cluster has already stopped serving.
	ID uint64 `json:"id,string,omitzero"`
}

// PrepareGiveUp has the cluster refuse all durable changes, so that a later Backup has everything that it has
// acknowledged. The refusal lasts until GiveUpCluster, ResumeCluster, or a restart of the node that has answered.
func (c *Client) PrepareGiveUp(ctx context.Context) (GiveUpOffer, error) {
	return ask[GiveUpOffer](ctx, c, call{method: http.MethodPost, path: "/v1/cluster/give-up/prepare"})
}

// GiveUpCluster has all nodes of the cluster set their data aside and join another cluster with the same name and
// secret. The data is not merged. The call is refused unless the other cluster serves. prepared is zero, or the result
// of PrepareGiveUp; then the call is also refused if the cluster has accepted changes again since.
func (c *Client) GiveUpCluster(ctx context.Context, prepared GiveUpOffer) (ClusterChoice, error) {
	return ask[ClusterChoice](ctx, c, call{method: http.MethodPost, path: "/v1/cluster/give-up", in: prepared})
}

// ResumeCluster undoes PrepareGiveUp, or resumes a cluster that release 0.9.0 has stopped in favour of another one.
func (c *Client) ResumeCluster(ctx context.Context) (ClusterChoice, error) {
	return ask[ClusterChoice](ctx, c, call{method: http.MethodDelete, path: "/v1/cluster/give-up"})
}
