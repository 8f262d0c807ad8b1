package node

import (
	"imroute/node/auth"
	"imroute/node/internal/access/audience"
)

// clientAuth checks login tokens with the operator's keys or, without any, with the cluster's own.
// Development mode knows only the cluster's own.
func (n *Node) clientAuth() (*auth.Verifier, error) {
	if n.cfg.Dev || n.cfg.ClientJWKS+n.cfg.ClientKeys == "" {
		return auth.NewFinder(n.issued(), func(kid string) (auth.Key, bool) { return n.member.LoginKey(kid) }), nil
	}
	more := func() bool { return false }
	v := auth.NewFollower(n.issued(), func() bool { return more() })
	v.SetOptions(auth.Options{
		UserClaim: n.cfg.ClientUserClaim, TenantClaim: n.cfg.ClientTenantClaim, SubIsUser: n.cfg.ClientSubIsUser,
		RefuseAudience: n.audienceRule().Refuses, Log: n.log,
	})
	if n.cfg.ClientJWKS != "" {
		more = n.files.Follow("--client-jwks", n.cfg.ClientJWKS, v.ReadJWKS)
		return v, nil
	}
	return v, n.files.Add("--client-keys", func() error { return v.ReadKeys(n.cfg.ClientKeys) }, n.cfg.ClientKeys)
}

// issued is the issuer and audience that login tokens must name. Tokens that the cluster signs name
// them too.
func (n *Node) issued() auth.Issued {
	return auth.Issued{Issuer: n.cfg.ClientIssuer, Audience: n.cfg.ClientAudience}
}

func (n *Node) audienceRule() audience.Rule {
	return audience.Rule{Table: n.fsm, Issuer: n.cfg.ClientIssuer != "", Marked: n.dir.HasSecret(audience.Mark)}
}

// lacksAudience reports whether the node takes an issuer's tokens without knowing whom they must be for.
func (n *Node) lacksAudience() bool {
	return !n.cfg.Dev && n.cfg.ClientAudience == "" && n.cfg.ClientKeys+n.cfg.ClientJWKS != ""
}

// loginProblems lists why nobody can log in.
func (n *Node) loginProblems() []string {
	if n.verifier == nil {
		return nil
	}
	if err := n.verifier.KeysRevoked(); err != nil {
		return []string{"no client can log in until --client-jwks or --client-keys has a key again: " + err.Error()}
	}
	return nil
}

// loginHints advises operators whose issuer may serve other applications too. This is no problem of
// health, because a problem would stop the rolling restart that brings the setting.
func (n *Node) loginHints() []string {
	if n.verifier == nil || !n.lacksAudience() {
		return nil
	}
	if n.cfg.ClientJWKS == "" && !n.verifier.SawAudience() {
		return nil
	}
	return []string{n.audienceRule().Hint()}
}
