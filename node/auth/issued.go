package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// anyone is the issuer or audience of an operator who accepts all on purpose.
const anyone = "any"

// Issued names the issuer and the audience of tokens. A field that is "any" allows all, and so does an
// empty Issuer. If Audience is empty, tokens that name an audience are refused.
type Issued struct {
	Issuer   string // claim iss
	Audience string // must be in the claim aud; commas separate alternatives
}

// named returns i without the word "any".
func (i Issued) named() Issued {
	if i.Issuer == anyone {
		i.Issuer = ""
	}
	if i.Audience == anyone {
		i.Audience = ""
	}
	return i
}

func (i Issued) allows(audience string) bool {
	if audience == i.Audience {
		return true
	}
	for one := range strings.SplitSeq(i.Audience, ",") {
		if audience != "" && audience == strings.TrimSpace(one) {
			return true
		}
	}
	return false
}

// audiences returns whom a token is for. Cognito's access tokens say that in client_id.
func (c *claims) audiences() []string {
	if len(c.Audience) == 0 && c.clientID != "" {
		return []string{c.clientID}
	}
	return c.Audience
}

// checkIssued refuses a token that was made for somebody else (RFC 7519, section 4.1.3).
func (v *Verifier) checkIssued(c *claims) error {
	want, audiences := v.issued.named(), c.audiences()
	switch {
	case want.Issuer != "" && c.Issuer != want.Issuer:
		return mismatch("it must come from the issuer (iss) %.200q, and has %.200q", want.Issuer, c.Issuer)
	case want.Audience != "" && !slices.ContainsFunc(audiences, want.allows):
		return mismatch("it must be for the audience (aud) %.200q, and has %.200q", want.Audience, strings.Join(audiences, ","))
	case v.issued.Audience != "" || len(audiences) == 0:
		return nil
	}
	return mismatch("it is for the audience %.200q (aud or client_id), and the nodes know none: "+
		"start them with --client-audience, or with --client-audience any to accept all", strings.Join(audiences, ","))
}

// mismatch is an error that is logged too, because the node's settings may be at fault.
func mismatch(format string, args ...any) error {
	return &plainError{fmt.Sprintf(format, args...), errors.New("compare --client-issuer and --client-audience with the token")}
}
