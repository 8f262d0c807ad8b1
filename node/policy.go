package node

import (
	"cmp"
	"context"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/gateway/handler"
	"imroute/raftfsm"
)

// newPolicy makes the part that decides who may do what. It needs the coordinator and the quorum client.
func (n *Node) newPolicy() *access.Policy {
	p := access.New(n.ctx, access.Config{
		Table: n.fsm, Hooks: n.hooks.ForPolicy(), Members: n.keep, Quorum: n.quorum, Accounts: n.accounts,
		Defaults: auth.Rules{Dev: n.cfg.Dev, FriendsOnly: n.cfg.Friends != nil},
		Host:     handler.GroupHost{Rules: n.tableRules(), Presence: n.presence, Coordinator: n.keep, Present: &n.present},
		NoEdits:  n.cfg.NoClientEdits, NoStreams: n.cfg.NoClientStreams,
		// A session is not read while it waits, so its pings get no answer.
		Wait: min(handler.DefaultTimeout, n.cfg.Idle/3),
	})
	n.mesh.Handle(wire.CallFenceGroups, wire.Answer(p.Guard.HandleFence))
	n.mesh.Handle(wire.CallGrant, wire.Answer(p.HandleGrant))
	return p
}

// tableRules is the policy for parts that are made before it.
func (n *Node) tableRules() access.TableRules { return access.TableRules{Table: n.fsm, Dev: n.cfg.Dev} }

func (n *Node) runGuard(context.Context) {
	n.policy.Guard.Run(n.fsm.Subscribe(1024, raftfsm.GroupAccessChanged))
}

// clientAuth checks login tokens with the operator's keys or, without any, with the cluster's own.
// Development mode knows only the cluster's own.
func (n *Node) clientAuth() (*auth.Verifier, error) {
	if n.cfg.Dev || n.cfg.ClientJWKS+n.cfg.ClientKeys == "" {
		issued := n.issued()
		issued.Audience = cmp.Or(issued.Audience, "any") // these keys sign for no other application
		return auth.NewFinder(issued, func(kid string) (auth.Key, bool) { return n.member.LoginKey(kid) }), nil
	}
	standard := auth.Options{Log: n.log}
	described := standard
	described.UserClaim, described.TenantClaim = n.cfg.ClientUserClaim, n.cfg.ClientTenantClaim
	if n.cfg.ClientJWKS == "" {
		described.SubIsUser, described.CheckUser = n.cfg.ClientSubIsUser, checkPersonName
		return n.keyFileAuth(described)
	}
	described.SubIsUser, described.CheckUser, described.NoOwnService = !n.cfg.ClientSubIsID, n.checkUserName, true
	if n.cfg.ClientKeys != "" {
		// The names of claims describe the identity provider. The SDKs' signers write sub and tenant.
		var err error
		if described.Beside, err = n.keyFileAuth(standard); err != nil {
			return nil, err
		}
	}
	more := func() bool { return false }
	v := auth.NewFollower(n.issued(), func() bool { return more() })
	v.SetOptions(described)
	more = n.files.Follow("--client-jwks", n.cfg.ClientJWKS, v.ReadJWKS)
	return v, nil
}

func (n *Node) keyFileAuth(o auth.Options) (*auth.Verifier, error) {
	v := auth.NewFollower(n.issued(), func() bool { return false })
	v.SetOptions(o)
	return v, n.files.Add("--client-keys", func() error { return v.ReadKeys(n.cfg.ClientKeys) }, n.cfg.ClientKeys)
}

// issued is the issuer and audience that login tokens must name. Tokens that the cluster signs name
// them too.
func (n *Node) issued() auth.Issued {
	return auth.Issued{Issuer: n.cfg.ClientIssuer, Audience: n.cfg.ClientAudience}
}

// loginProblems lists why nobody can log in.
func (n *Node) loginProblems() []string {
	if n.verifier == nil {
		return nil
	}
	if err := n.verifier.KeysRevoked(); err != nil {
		if n.cfg.ClientJWKS != "" && n.cfg.ClientKeys != "" {
			return []string{"some clients cannot log in until both --client-jwks and --client-keys have a key again: " + err.Error()}
		}
		return []string{"no client can log in until --client-jwks or --client-keys has a key again: " + err.Error()}
	}
	return nil
}
