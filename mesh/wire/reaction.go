package wire

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Reaction says how many users have set one key on a stored message.
type Reaction struct {
	Key   string `cbor:"1,keyasint" json:"key"`
	Count uint32 `cbor:"2,keyasint" json:"count"`
	Own   bool   `cbor:"3,keyasint,omitempty" json:"own,omitzero"` // the reader's user is one of them
}

// Limits of the reactions to one message. With them, an entry with all its refs fits MaxHeader.
const (
	MaxReactionKey  = 64 // bytes
	MaxReactionKeys = 32
)

// CheckReactionKey tells why a text cannot be the key of a reaction.
func CheckReactionKey(key string) error {
	switch {
	case key == "" || len(key) > MaxReactionKey:
		return fmt.Errorf("the key of a reaction has %d bytes: want 1 to %d", len(key), MaxReactionKey)
	case !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl):
		return errors.New("the key of a reaction must be UTF-8 without control characters")
	}
	return nil
}

// revisions checks the fields that come with the revisions of stored messages.
func (f *Frame) revisions() error {
	switch {
	case f.Type == TypeSend && f.Open != 0 && f.Keep == 0:
		return errors.New("open is allowed only in messages that are stored: set keep")
	case len(f.Reactions) > 0 && f.Type != TypeDeliver && f.Type != TypeEntry:
		return errors.New("reactions is not allowed here")
	case len(f.Reactions) > MaxReactionKeys:
		return fmt.Errorf("reactions has %d entries: at most %d", len(f.Reactions), MaxReactionKeys)
	case len(f.Key) > MaxReactionKey || f.Type.has(withKey):
		return CheckReactionKey(f.Key)
	}
	for _, r := range f.Reactions {
		if err := CheckReactionKey(r.Key); err != nil {
			return err
		}
	}
	return nil
}
