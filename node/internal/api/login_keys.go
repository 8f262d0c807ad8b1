package api

import (
	"context"
	"time"

	"imroute/raftfsm"
)

// signAhead is added to what a node records of its tokens, so that few tokens wait for Raft.
const signAhead = time.Hour

// recordToken returns once the cluster will keep this node's key until a token has expired.
func (o *Ops) recordToken(ctx context.Context, expires time.Time) error {
	me, _ := o.Table.Node(o.Self)
	if me.SignedUntil > expires.Unix() || o.Table.FeatureLevel() < raftfsm.PrivateFeatureLevel {
		return nil
	}
	_, err := o.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeSigns, Node: o.Self, ExpiresUnix: expires.Add(signAhead).Unix()})
	return err
}

// revokeFormer revokes the login tokens of the former members that had a name or an id. It returns notFound if
// the cluster has no key of such a node.
func (o *Ops) revokeFormer(ctx context.Context, ref string, notFound error) error {
	result := notFound
	for _, k := range o.Table.FormerKeys() {
		if k.Name != ref && k.Node.String() != ref {
			continue
		}
		if _, result = o.propose(ctx, &raftfsm.Command{Kind: raftfsm.KindFormerKeysEnd, Node: k.Node}); result != nil {
			break
		}
	}
	return result
}
