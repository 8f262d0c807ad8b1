package accounts

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"imroute/mesh/wire"
)

// Account is who one MQTT connection is to the ACL file. It never changes.
type Account struct {
	User     string // empty: the client is anonymous
	ClientID string // as the client has sent it

	tenant string
	proof  *user // the line of the password file that let it in; nil: it needed none
}

// Named returns the account of a client that needs no password.
func Named(user, clientID string) *Account {
	return &Account{User: strings.Clone(user), ClientID: strings.Clone(clientID)}
}

// Named is like the function Named, but the account is in the directory's tenant.
func (d *Directory) Named(user, clientID string) *Account {
	a := Named(user, clientID)
	a.tenant = d.cfg.Tenant
	return a
}

// Revoked reports whether the password file has lost the user, or has another hash for it.
func (a *Account) Revoked() bool { return a.proof != nil && a.proof.revoked.Load() }

// The id of an account is IDPrefix, the user, a tilde and the client id.
const (
	IDPrefix    = "mqtt~"
	maxUserPart = 100 // bytes
)

// ID returns the account's id in the cluster. Accounts that differ in either name have different ids.
//
// The id has no "/". Devices of one user would share an inbox, and could be only 1,000, whereas whole
// fleets log in to Mosquitto under one name or none.
func (a *Account) ID() wire.ClientID {
	id := IDPrefix + escape(a.User, "%/*+#~", maxUserPart) + "~"
	return wire.ClientID{Tenant: a.tenant, ID: id + escape(a.ClientID, "%/*+#", wire.MaxClientID-len(id))}
}

// namesIn is the reverse of ID. It fails if id is no account's, or if a hash has replaced a part of it.
func namesIn(id string) (user, clientID string, ok bool) {
	names, prefixed := strings.CutPrefix(id, IDPrefix)
	user, clientID, separated := strings.Cut(names, "~")
	if !prefixed || !separated {
		return "", "", false
	}
	user, userErr := url.PathUnescape(user)
	clientID, idErr := url.PathUnescape(clientID)
	return user, clientID, userErr == nil && idErr == nil
}

// escape replaces control characters and those in special as URLs do. Beyond limit bytes, a hash replaces
// the end. It follows "%%", which no other result has.
func escape(name, special string, limit int) string {
	var escaped []byte
	for rest := name; rest != "" && len(escaped) <= limit; {
		r, size := utf8.DecodeRuneInString(rest)
		if r == utf8.RuneError || unicode.IsControl(r) || strings.ContainsRune(special, r) {
			for _, b := range []byte(rest[:size]) {
				escaped = fmt.Appendf(escaped, "%%%02X", b)
			}
		} else {
			escaped = append(escaped, rest[:size]...)
		}
		rest = rest[size:]
	}
	if len(escaped) <= limit {
		return string(escaped)
	}
	sum := sha256.Sum256([]byte(name))
	hash := "%%" + hex.EncodeToString(sum[:16])
	return strings.ToValidUTF8(string(escaped[:limit-len(hash)]), "") + hash
}
