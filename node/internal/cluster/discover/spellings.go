package discover

import (
	"iter"
	"slices"
	"strings"
	"sync"

	"imroute/node/textfile"
)

// A secret is often saved with a line end or a byte order mark. Neither is part of it, so a new cluster derives its key
// from the bare secret.
//
// Go programs up to release 0.10.0 derived the key from the bytes that they were given, and a cluster keeps its key for
// as long as it has the same secret. So a Key also knows the other spellings of its secret. A node or a guest that
// meets another key tries theirs, and goes on with the one that the cluster has. They are derived only then, and once.

// spellingsOf returns the forms of a secret from which a cluster may have derived its key. The first is for new clusters.
func spellingsOf(secret string) []string {
	bare := textfile.Secret(secret)
	var forms []string
	for _, form := range []string{bare, secret, strings.TrimSpace(secret), bare + "\n", bare + "\r\n"} {
		if checkLength(form) == nil && !slices.Contains(forms, form) {
			forms = append(forms, form)
		}
	}
	return forms
}

// spelledKeys returns the key of a secret's first spelling, which leads to the others.
func spelledKeys(cluster, secret string) *Key {
	forms := spellingsOf(secret)
	keys := make([]func() *Key, len(forms))
	for i, form := range forms {
		keys[i] = sync.OnceValue(func() *Key {
			key := deriveKey(cluster, form)
			key.spellings = keys
			return key
		})
	}
	return keys[0]()
}

// Spellings yields k, and then the keys of the other spellings of its secret. Each of those may take as long as NewKey.
// A key from ParseKey has no others, and a nil key yields nothing.
func (k *Key) Spellings() iter.Seq[*Key] {
	return func(yield func(*Key) bool) {
		if k == nil || !yield(k) {
			return
		}
		for _, derive := range k.spellings {
			if other := derive(); other != k && !yield(other) {
				return
			}
		}
	}
}

// SpelledAs returns the key among k's spellings that equals known, or k if known belongs to another secret.
func (k *Key) SpelledAs(known *Key) *Key {
	for key := range k.Spellings() {
		if key.Equal(known) {
			return key
		}
	}
	return k
}
