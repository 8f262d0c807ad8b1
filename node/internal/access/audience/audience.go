// Package audience decides what becomes of a login token that names an audience, on a node that has
// no --client-audience to compare it with.
//
// An upgrade must not lock clients out, so the rule is that of the release that founded the cluster.
// 0.1.0 and 0.2.0 accepted such tokens, 0.3.0 did so with --client-issuer, and later ones never do.
package audience

import (
	"imroute/node/datadir"
	"imroute/raftfsm"
)

// Mark exists in the data folders of a cluster that was founded after 0.3.0. Earlier releases ignore
// the file, so it needs no feature level.
const Mark datadir.Secret = "secrets/needs-audience"

// Rule is the decision for one node.
type Rule struct {
	Table  *raftfsm.FSM
	Issuer bool // the node has --client-issuer
	Marked bool // its data folder has the Mark
}

// Refuses reports whether tokens that name an audience are refused.
func (r Rule) Refuses() bool {
	if r.Issuer && !r.Marked {
		return false
	}
	ageUnknown := r.Table.ClusterID() == 0 // the table is still empty
	return ageUnknown || r.Table.FoundedAt() != 0
}

// Hint tells the operator what follows from the missing setting.
func (r Rule) Hint() string {
	const remedy = ": start every node with --client-audience, or with --client-audience any to accept all"
	if r.Refuses() {
		return "login tokens that name an audience are refused" + remedy
	}
	return "login tokens that your issuer made for other applications are accepted too" + remedy
}
