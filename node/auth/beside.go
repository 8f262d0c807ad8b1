package auth

import "github.com/golang-jwt/jwt/v5"

// verifierOf returns the Verifier whose rules apply to a token: v, or Options.Beside.
//
// The signature decides, never a claim or the kid alone, so neither signer can choose the other's
// rules. A key that both have counts as v's. Issuers publish no secrets, so a token with an HMAC
// never waits for v's keys.
func (v *Verifier) verifierOf(token string) *Verifier {
	other := v.opts.Beside
	if other == nil {
		return v
	}
	if hasHMAC(token) || other.hasSigned(token) && !v.hasSigned(token) {
		return other
	}
	return v
}

func hasHMAC(token string) bool {
	t, _, err := jwt.NewParser().ParseUnverified(token, jwt.MapClaims{})
	if err != nil {
		return false
	}
	_, ok := t.Method.(*jwt.SigningMethodHMAC)
	return ok
}

// hasSigned reports whether one of the present keys has signed a token. It asks for no newer ones.
func (v *Verifier) hasSigned(token string) bool {
	present := NewFollower(Issued{}, func() bool { return false })
	present.keys.Store(v.keys.Load())
	_, err := jwt.NewParser(jwt.WithoutClaimsValidation()).Parse(token, func(t *jwt.Token) (any, error) {
		keys, _, err := present.keysOf(t)
		return jwt.VerificationKeySet{Keys: keys}, err
	})
	return err == nil
}
