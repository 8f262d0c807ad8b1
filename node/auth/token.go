package auth

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"imroute/mesh/wire"
	"imroute/node/textfile"
)

// ErrExpired is the error of a token that was valid once.
var ErrExpired = errors.New("token has expired: log in again with a new one")

// ErrNotYet is the error of a token that may be valid once newer keys are here.
var ErrNotYet = errors.New("the key of this token is not known yet: log in again in a moment")

// clockSkew is how far an issuer's clock may be ahead of this node's.
const clockSkew = time.Minute

// Verifier checks login tokens. Several goroutines may use it at once.
//
// A token is a JWT. Its header names the key by `kid`; without one, all keys are tried. The key
// decides which algorithms are allowed. These claims are read, by exactly these names:
//
//	sub                a user, who may log in with any device, or one USER/DEVICE; required
//	exp                when the token expires; required
//	nbf                when the token becomes valid
//	tenant             the tenant; absent: the default tenant
//	send, join, watch  lists of patterns, see Grants
//	declare            a list of kinds, see Grants.Declare
//	slots              true, see Grants.Slots
//	imroute_sub        "id" exempts the token from Options.SubIsUser; see also Grants.ServerClaim
//	iss, aud           must fit Issued
//	client_id          stands in for aud where that is absent
//
// Options choose other claims for user and tenant.
type Verifier struct {
	issued Issued
	opts   Options
	find   func(kid string) (Key, bool) // nil: keys has them
	more   func() bool
	keys   atomic.Pointer[keySet] // nil: none were read yet
}

// Options adapt a Verifier to the tokens of an issuer.
type Options struct {
	// Names of the claims for user and tenant, or paths such as "app_metadata.org". Default: sub
	// and tenant. A claim that is named here is required.
	UserClaim, TenantClaim string

	// SubIsUser says that the user's claim never names a device. In client ids, its characters
	// "/", "*" and "%" are then written as %2F, %2A and %25.
	SubIsUser bool

	// The next two apply to the same tokens as SubIsUser, and only with it.

	// CheckUser returns an error, written for the client, if no person may be this user. It may be nil.
	CheckUser func(wire.ClientID) error
	// NoOwnService takes away the right to serve the service that has the user's name.
	NoOwnService bool

	// Beside checks the tokens that its keys have signed, and all with an HMAC, by its own options.
	// It may be nil.
	Beside *Verifier

	Log *slog.Logger // gets the keys of a set that are left out; may be nil
}

// Identity is the content of a valid token.
type Identity struct {
	Client  wire.ClientID
	Expires time.Time
	Grants  *Grants // nil: the token leaves everything to the node
}

// NewFollower returns a Verifier whose keys come later, through SetKeys. When a token names an
// unknown key, the Verifier calls more. If more returns true, newer keys are on their way, and
// Verify returns ErrNotYet.
func NewFollower(issued Issued, more func() bool) *Verifier {
	return &Verifier{issued: issued, more: more}
}

// NewFinder returns a Verifier that asks find for each key. find must be safe for concurrent use.
func NewFinder(issued Issued, find func(kid string) (Key, bool)) *Verifier {
	return &Verifier{issued: issued, find: find, more: func() bool { return false }}
}

// SetOptions must be called before any other method.
func (v *Verifier) SetOptions(o Options) { v.opts = o }

// Verify checks a token at the time now. The token must be for client or for its user; an empty
// client logs in as the token says. An error is written for the client and never contains the
// token. The error that it wraps is for the node's log. An expired token gives ErrExpired.
// White space around the token, and a byte order mark, are ignored.
func (v *Verifier) Verify(token, client string, now time.Time) (Identity, error) {
	if token = textfile.Secret(token); token == "" {
		return Identity{}, errors.New("token is missing: this node requires one in login")
	}
	v = v.verifierOf(token)
	c, err := v.parse(token)
	if err != nil {
		return Identity{}, err
	}
	if c.ExpiresAt != nil && !now.Before(c.ExpiresAt.Time) {
		return Identity{}, ErrExpired
	}
	id, err := v.identity(c, client, now)
	if err != nil {
		return Identity{}, &plainError{"token refused: " + err.Error(), errors.Unwrap(err)}
	}
	return id, nil
}

// Claimed returns whom a token names, or nobody. It checks nothing, not even the signature, so the result
// only serves to say whose login was refused.
func (v *Verifier) Claimed(token string) wire.ClientID {
	if len(token) > wire.MaxToken {
		return wire.ClientID{}
	}
	token = textfile.Secret(token)
	v = v.verifierOf(token)
	c := &claims{userClaim: v.opts.UserClaim, tenantClaim: v.opts.TenantClaim}
	if _, _, err := jwt.NewParser().ParseUnverified(token, c); err != nil {
		return wire.ClientID{}
	}
	id, _ := v.clientOf(c, "") // only an id that is asked for can be refused
	if named := (wire.ClientID{Tenant: c.Tenant, ID: id}); named.Validate() == nil {
		return named
	}
	return wire.ClientID{}
}

// parse checks the signature of a token and returns its claims.
func (v *Verifier) parse(token string) (*claims, error) {
	c := &claims{userClaim: v.opts.UserClaim, tenantClaim: v.opts.TenantClaim}
	p := jwt.NewParser(jwt.WithValidMethods(algs), jwt.WithStrictDecoding(), jwt.WithoutClaimsValidation())
	var byKey error
	var guessed bool
	_, err := p.ParseWithClaims(token, c, func(t *jwt.Token) (any, error) {
		var set jwt.VerificationKeySet
		set.Keys, guessed, byKey = v.keysOf(t)
		return set, byKey
	})
	switch {
	case err == nil:
		return c, nil
	case errors.Is(byKey, ErrNotYet), guessed && byKey == nil && v.more():
		return nil, ErrNotYet
	}
	return nil, refusedToken(err, byKey)
}

// identity checks the claims of a token that has not expired.
func (v *Verifier) identity(c *claims, client string, now time.Time) (id Identity, err error) {
	if c.ExpiresAt == nil {
		return id, errors.New("exp is missing: a token must have an expiry time")
	}
	if c.NotBefore != nil && c.NotBefore.After(now.Add(clockSkew)) {
		return id, fmt.Errorf("it is not valid yet (nbf): it begins in %v by this node's clock", c.NotBefore.Sub(now).Round(time.Second))
	}
	if err := v.checkIssued(c); err != nil {
		return id, err
	}
	switch {
	case c.Subject == "":
		return id, fmt.Errorf("%s is missing, it must be the client id or its user", cmp.Or(v.opts.UserClaim, "sub"))
	case c.Tenant == "" && v.opts.TenantClaim != "":
		return id, fmt.Errorf("%s is missing, it must be the tenant", v.opts.TenantClaim)
	}
	id = Identity{Client: wire.ClientID{Tenant: c.Tenant}, Expires: c.ExpiresAt.Time}
	if id.Client.ID, err = v.clientOf(c, client); err != nil {
		return id, err
	}
	if err := id.Client.Validate(); err != nil {
		return id, err
	}
	if v.namesPerson(c) && v.opts.CheckUser != nil {
		if err := v.opts.CheckUser(wire.ClientID{Tenant: c.Tenant, ID: id.Client.User()}); err != nil {
			return id, err
		}
	}
	id.Grants, err = ParseGrants(ByToken, c.Lists)
	if v.namesPerson(c) && v.opts.NoOwnService {
		id.Grants = id.Grants.And(noOwnService)
	}
	id.Grants = id.Grants.withKinds(c.Declare)
	if c.Slots || c.subIsID {
		id.Grants = id.Grants.And(&Grants{[]source{{by: ByToken, slots: c.Slots, subIsID: c.subIsID}}})
	}
	return id, err
}

// namesPerson reports whether the subject is a person's name, and not a client id.
func (v *Verifier) namesPerson(c *claims) bool { return v.opts.SubIsUser && !c.subIsID }

// userEscapes maps different names to different users.
var userEscapes = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")

// clientOf returns the client id of a login that asks for an id with a token of these claims.
func (v *Verifier) clientOf(c *claims, asked string) (string, error) {
	own := c.Subject
	if v.namesPerson(c) {
		own = userEscapes.Replace(c.Subject)
	}
	switch {
	case asked == "", asked == c.Subject:
		return own, nil
	case (wire.ClientID{ID: asked}).User() == own:
		return asked, nil
	}
	return "", fmt.Errorf("it is for %.300q, not for %q", own, asked)
}

// Token is what Sign puts into a login token.
type Token struct {
	Client wire.ClientID
	Issued Issued
	Lists  // a nil list leaves its claim out
	Begins time.Time
	TTL    time.Duration // at least a second

	Declare *[]string // patterns such as "kind:room-*", see Grants.Declare. Nil leaves the claim out
	Slots   bool      // see Grants.Slots
}

// Sign makes a login token. The key must be a private EdDSA key or an HS256 secret.
func Sign(key Key, t Token) (string, error) {
	if _, err := key.ready(); err != nil {
		return "", err
	}
	if _, err := ParseGrants(ByToken, t.Lists); err != nil {
		return "", err
	}
	if err := t.Client.Validate(); err != nil {
		return "", err
	}
	if t.TTL < time.Second {
		return "", fmt.Errorf("ttl is %v: want at least a second", t.TTL)
	}
	k, method, err := key.signing()
	if err != nil {
		return "", err
	}
	c := claims{Tenant: t.Client.Tenant, Lists: t.Lists, Slots: t.Slots}
	if t.Declare != nil {
		c.Declare = *t.Declare
	}
	if i := slices.IndexFunc(c.Declare, isNoKind); i >= 0 {
		return "", fmt.Errorf(`declare: pattern %.80q: want one like "kind:room-*"`, c.Declare[i])
	}
	issued := t.Issued.named()
	c.Issuer, c.Subject = issued.Issuer, t.Client.ID
	c.IssuedAt, c.ExpiresAt = jwt.NewNumericDate(t.Begins), jwt.NewNumericDate(t.Begins.Add(t.TTL))
	if issued.Audience != "" {
		c.Audience = jwt.ClaimStrings{issued.Audience}
	}
	unsigned := jwt.NewWithClaims(method, c)
	if key.ID != "" {
		unsigned.Header["kid"] = key.ID
	}
	token, err := unsigned.SignedString(k)
	if err == nil && len(token) > wire.MaxToken {
		return "", fmt.Errorf("token would be %d bytes long: the limit for a login is %d; give fewer or shorter patterns",
			len(token), wire.MaxToken)
	}
	return token, err
}
