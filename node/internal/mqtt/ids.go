package mqtt

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"

	"imroute/mesh/wire"
)

// MQTT allows ids that imroute does not. This file maps them so that different ones stay different.

// newClientID returns an id for a client that has none.
func newClientID() string { return "auto-" + strings.ToLower(rand.Text()[:16]) }

// deviceOf returns the id of a client that asks for one, with a token for subject.
func deviceOf(subject wire.ClientID, asked string) string {
	switch {
	case subject.User() != subject.ID: // the token names the device
		return subject.ID
	case isDeviceOf(subject.ID, asked):
		return asked
	}
	return subject.ID + "/" + escapeID(asked, wire.MaxClientID-len(subject.ID)-1)
}

// isDeviceOf reports whether id is a valid id of the user or of one of its devices.
func isDeviceOf(user, id string) bool {
	client := wire.ClientID{ID: id}
	return client.User() == user && client.Validate() == nil
}

// fitID returns the id for one that a client asks for without a token.
func fitID(id string) string {
	if (wire.ClientID{ID: id}).Validate() == nil && !looksEscaped.MatchString(id) {
		return id
	}
	return escapeID(id, wire.MaxClientID)
}

var (
	idEscapes    = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")
	looksEscaped = regexp.MustCompile(`%(25|2F|2A|~)`)
)

// escapeID replaces the characters that have a meaning in ids. Beyond limit bytes, a hash replaces the
// end. The result is still too long if there is no space for the hash.
func escapeID(id string, limit int) string {
	escaped := idEscapes.Replace(id)
	if len(escaped) <= limit {
		return escaped
	}
	sum := sha256.Sum256([]byte(id))
	hash := "%~" + hex.EncodeToString(sum[:16])
	return strings.ToValidUTF8(escaped[:max(limit-len(hash), 0)], "") + hash
}
