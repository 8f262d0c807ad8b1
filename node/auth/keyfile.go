package auth

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"imroute/node/textfile"
)

// maxKeyFile bounds a key file in bytes.
const maxKeyFile = 1 << 20

// ParseKeys reads a key file with at least one key. It has one of three forms: public keys and
// certificates in PEM, a JSON Web Key Set, or a JSON list:
//
//	[{"kid": "main", "alg": "EdDSA", "key": "base64 of 32 or 64 bytes, or PEM"},
//	 {"kid": "rsa",  "alg": "RS256", "key": "PEM, as for PS256 and ES256"},
//	 {"kid": "old",  "alg": "HS256", "key": "base64 of at least 32 bytes"}]
//
// In the list, kid may be left out. Base64 may use the standard or the URL alphabet, with or without
// padding. PEM is a public key or a certificate, for EdDSA also a PKCS #8 "PRIVATE KEY". Unknown
// fields and duplicate kids are errors. Errors name the entry and never show key material. The
// text is UTF-8, or UTF-16 with a byte order mark.
func ParseKeys(b []byte) ([]Key, error) {
	text, err := textfile.Decode(b)
	if err != nil {
		return nil, fmt.Errorf("key file: %w", err)
	}
	keys, skipped, err := parseKeyFile(text)
	if err == nil && len(keys) == 0 {
		err = fmt.Errorf("key file: %w", errNoKeys(skipped))
	}
	return keys, err
}

const keyForms = `want public keys in PEM, a JSON Web Key Set, or a JSON list of {"kid", "alg", "key"}`

// parseKeyFile also returns why it left out keys of a set.
func parseKeyFile(b []byte) (keys []Key, skipped []string, err error) {
	text := bytes.TrimSpace(b)
	switch {
	case len(b) > maxKeyFile:
		err = fmt.Errorf("%d bytes: at most %d", len(b), maxKeyFile)
	case bytes.HasPrefix(text, []byte("[")):
		keys, err = parseKeyList(text)
	case bytes.HasPrefix(text, []byte("{")):
		if keys, skipped, err = parseJWKS(text, true); err != nil {
			err = fmt.Errorf("%w: %s", err, keyForms)
		}
	case bytes.Contains(text, []byte(pemBegins)):
		keys, err = parsePEMKeys(text)
	default:
		err = errors.New(keyForms)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("key file: %w", err)
	}
	return keys, skipped, nil
}

// listedKey is an entry of the JSON list.
type listedKey struct {
	KID *string `json:"kid"`
	Alg string  `json:"alg"`
	Key string  `json:"key"`
}

func parseKeyList(b []byte) ([]Key, error) {
	var list []listedKey
	if err := textfile.UnmarshalJSON(b, &list, json.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("%w: %s", err, keyForms)
	}
	keys := make([]Key, 0, len(list))
	known := make(map[string]bool, len(list))
	for i, e := range list {
		k := Key{Alg: e.Alg}
		if e.KID != nil {
			k.ID = *e.KID
			if k.ID == "" {
				return nil, fmt.Errorf("entry %d: kid is empty: name the key, or leave kid out", i+1)
			}
			if known[k.ID] {
				return nil, fmt.Errorf("entry %d: kid %.64q is given twice", i+1, k.ID)
			}
			known[k.ID] = true
		}
		k, err := decodeKey(k, e.Key)
		if err != nil {
			return nil, fmt.Errorf("entry %d (kid %.64q): %w", i+1, k.ID, err)
		}
		if _, err := k.ready(); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// decodeKey completes k with the key in text.
func decodeKey(k Key, text string) (Key, error) {
	text = strings.TrimSpace(text)
	shared := slices.Contains(hmacAlgs, k.Alg)
	switch isPEM := strings.HasPrefix(text, pemBegins); {
	case text == "":
		return k, errors.New("key is missing")
	case isPEM && shared:
		return k, errNoSecret
	case isPEM:
		return decodePEM(k, []byte(text))
	case k.Alg == "":
		return k, errors.New("alg is missing: want " + allAlgs)
	}
	var err error
	if k.Key, err = decodeBase64(text); err != nil {
		return k, errors.New("key is neither base64 nor PEM")
	}
	if shared && !secret(k.Key) {
		return k, errNoSecret
	}
	return k, nil
}

var toURLAlphabet = strings.NewReplacer("+", "-", "/", "_")

// rawURL turns base64 in either alphabet, with or without padding, into base64url without.
func rawURL(s string) string { return strings.TrimRight(toURLAlphabet.Replace(s), "=") }

func decodeBase64(s string) ([]byte, error) {
	return base64.RawURLEncoding.Strict().DecodeString(rawURL(s))
}

// errNoSecret refuses a public key as a secret: everybody who knows it could make tokens.
var errNoSecret = fmt.Errorf("an %s secret is at least %d random bytes in base64, not a public or private key in PEM or DER. "+
	"Make one with `openssl rand -base64 32`, or say alg %s if this is an Ed25519 key", AlgHS256, minSecret, AlgEdDSA)

// secret reports whether b is a secret, and not an encoded key by mistake.
func secret(b []byte) bool {
	if bytes.HasPrefix(bytes.TrimSpace(b), []byte(pemBegins)) {
		return false
	}
	if _, err := x509.ParsePKIXPublicKey(b); err == nil {
		return false
	}
	_, err := x509.ParsePKCS8PrivateKey(b)
	return err != nil
}
