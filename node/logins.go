package node

import (
	"imroute/node/auth"
	"imroute/node/datadir"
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
		RefuseAudience: n.audienceRule(), Log: n.log,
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

// needsAudienceMark is the file that package member writes in a cluster that was founded after 0.3.0.
const needsAudienceMark datadir.Secret = "secrets/needs-audience"

// audienceRule returns a function that reports whether a token that names an audience needs a setting
// to compare it with. An upgrade must not lock clients out, so the rule is that of the release that
// founded the cluster: 0.1.0 and 0.2.0 had none, and 0.3.0 was content with an issuer.
func (n *Node) audienceRule() (refuses func() bool) {
	issuerSuffices := n.cfg.ClientIssuer != "" && !n.dir.HasSecret(needsAudienceMark)
	return func() bool {
		ageUnknown := n.fsm.ClusterID() == 0 // the table is still empty
		return !issuerSuffices && (ageUnknown || n.fsm.FoundedAt() != 0)
	}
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
	if n.verifier == nil || n.cfg.Dev || n.cfg.ClientAudience != "" || n.cfg.ClientKeys+n.cfg.ClientJWKS == "" {
		return nil
	}
	if n.cfg.ClientJWKS == "" && !n.verifier.SawAudience() {
		return nil
	}
	const remedy = ": start every node with --client-audience, or with --client-audience any to accept all"
	if refuses := n.audienceRule(); refuses() {
		return []string{"login tokens that name an audience are refused" + remedy}
	}
	return []string{"login tokens that your issuer made for other applications are accepted too" + remedy}
}
