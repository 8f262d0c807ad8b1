package auth

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"imroute/node/textfile"
)

// keySet is the keys of a Verifier. It never changes.
type keySet struct {
	keys    []readyKey
	skipped []string // why other keys of the set are left out
}

// SetKeys replaces all keys. After an error the old ones stay. Present sessions stay either way.
func (v *Verifier) SetKeys(keys []Key) error {
	if len(keys) == 0 {
		return errors.New("no keys: logins need at least one key")
	}
	known := make(map[string]bool, len(keys))
	for _, k := range keys {
		if k.ID != "" && known[k.ID] {
			return fmt.Errorf("key %q is given twice: every kid names one key", k.ID)
		}
		known[k.ID] = true
	}
	return v.replace(keys, nil)
}

// ReadKeys replaces all keys by those of a key file: see ParseKeys. After an error the old ones stay.
// A list or set without keys revokes all keys, and is an error only the first time.
func (v *Verifier) ReadKeys(file string) error {
	b, err := textfile.Read(file, maxKeyFile)
	if err != nil {
		return err
	}
	return v.loadKeys(b)
}

// loadKeys is ReadKeys for the content of a file.
func (v *Verifier) loadKeys(b []byte) error {
	keys, skipped, err := parseKeyFile(b)
	if err == nil && len(keys) == 0 && v.keys.Load() == nil {
		err = errNoKeys(skipped)
	}
	if err != nil {
		return err
	}
	return v.replace(keys, skipped)
}

// ReadJWKS replaces all keys by those of a JSON Web Key Set that an issuer publishes. Keys that
// cannot be used are left out, and a set without any revokes all keys. After an error the old ones
// stay.
func (v *Verifier) ReadJWKS(b []byte) error {
	keys, skipped, err := parseJWKS(b, false)
	if err != nil {
		return err
	}
	return v.replace(keys, skipped)
}

func (v *Verifier) replace(keys []Key, skipped []string) error {
	set := &keySet{skipped: skipped}
	for _, k := range keys {
		r, err := k.ready()
		if err != nil {
			return err
		}
		set.keys = append(set.keys, r)
	}
	old := v.keys.Swap(set)
	if v.opts.Log != nil && len(skipped) > 0 && (old == nil || !slices.Equal(old.skipped, skipped)) {
		v.opts.Log.Info("some keys for login tokens are left out", "reason", reasons(skipped))
	}
	return nil
}

// KeysRevoked returns an error if the last set that was read has no key, so that nobody can log in.
// With Options.Beside, one empty set is enough.
func (v *Verifier) KeysRevoked() error {
	if set := v.keys.Load(); set != nil && len(set.keys) == 0 {
		return errNoKeys(set.skipped)
	}
	if v.opts.Beside != nil {
		return v.opts.Beside.KeysRevoked()
	}
	return nil
}

func errNoKeys(skipped []string) error {
	if len(skipped) == 0 {
		return errors.New("the list of keys is empty")
	}
	return errors.New("none of the keys can be used: " + reasons(skipped))
}

// reasons joins the first few reasons why keys were left out.
func reasons(skipped []string) string { return strings.Join(skipped[:min(len(skipped), 5)], "; ") }

// keysOf returns the keys of which one must have signed the token. guessed says that the token's
// kid did not select them.
func (v *Verifier) keysOf(t *jwt.Token) (keys []jwt.VerificationKey, guessed bool, err error) {
	if _, ok := t.Header["crit"]; ok { // RFC 7515: refuse unknown critical extensions
		return nil, false, errors.New("its header has unknown critical extensions (crit)")
	}
	kid, isText := t.Header["kid"].(string)
	if !isText && t.Header["kid"] != nil {
		return nil, false, errors.New("the kid in its header must be a string")
	}
	candidates, guessed := v.candidates(kid)
	alg := t.Method.Alg()
	for _, k := range candidates {
		if slices.Contains(k.algs, alg) {
			keys = append(keys, k.key)
		}
	}
	switch {
	case len(keys) > 0:
		return keys, guessed, nil
	case !guessed:
		err = fmt.Errorf("key %.64q is for %s, the token says %s", kid, strings.Join(candidates[0].algs, ", "), alg)
	case v.more():
		err = ErrNotYet
	case kid != "":
		err = fmt.Errorf("key %.64q is not known here", kid)
	default:
		err = fmt.Errorf("its header names no key (kid), and this node has none to try for %s", alg)
	}
	return nil, guessed, err
}

// candidates returns the keys with this kid. Otherwise it guesses: the keys without a kid, or all
// keys for a token without one.
func (v *Verifier) candidates(kid string) (keys []readyKey, guessed bool) {
	if v.find != nil {
		k, found := v.find(kid)
		if r, err := k.ready(); found && err == nil {
			return []readyKey{r}, false
		}
		return nil, true
	}
	set := v.keys.Load()
	if set == nil {
		return nil, true
	}
	if kid == "" {
		return set.keys, true
	}
	if named := set.named(kid); len(named) > 0 {
		return named, false
	}
	return set.named(""), true
}

// named returns the keys with a kid. Keys of different types may share one (RFC 7517, section 4.5).
func (s *keySet) named(kid string) (keys []readyKey) {
	for _, k := range s.keys {
		if k.id == kid {
			keys = append(keys, k)
		}
	}
	return keys
}
