package auth

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/MicahParks/jwkset"

	"imroute/node/textfile"
)

// parseJWKS reads a JSON Web Key Set. As RFC 7517 says in section 5, it leaves out the keys that it
// cannot use, and returns why. It also reads a single key, and certificates by kid as Google
// publishes them. secrets allows shared secrets, which are worthless once they are published.
func parseJWKS(b []byte, secrets bool) (keys []Key, skipped []string, err error) {
	var top map[string]json.RawMessage
	if err := textfile.UnmarshalJSON(b, &top); err != nil {
		return nil, nil, fmt.Errorf("it is not a JSON Web Key Set: %w", err)
	}
	var entries []json.RawMessage
	switch {
	case top["keys"] != nil:
		if json.Unmarshal(top["keys"], &entries) != nil {
			return nil, nil, errors.New(`it is not a JSON Web Key Set: "keys" is not a list`)
		}
	case top["kty"] != nil:
		entries = []json.RawMessage{b}
	case top["jwks_uri"] != nil:
		return nil, nil, fmt.Errorf("it describes an issuer, whose keys are at %.200s", top["jwks_uri"])
	default:
		return parseCertificates(top)
	}
	for i, entry := range entries {
		var w webKey
		if json.Unmarshal(entry, &w) != nil {
			skipped = append(skipped, fmt.Sprintf("key %d: it is not a JSON Web Key", i+1))
			continue
		}
		k, err := w.key(secrets)
		if err == nil {
			_, err = k.ready()
		}
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("key %d (kid %.64q): %v", i+1, w.KID, err))
			continue
		}
		keys = append(keys, k)
	}
	return keys, skipped, nil
}

// parseCertificates reads an object whose members are certificates in PEM, by kid.
func parseCertificates(byKID map[string]json.RawMessage) (keys []Key, skipped []string, err error) {
	for _, kid := range slices.Sorted(maps.Keys(byKID)) {
		var text string
		if json.Unmarshal(byKID[kid], &text) != nil || !strings.HasPrefix(text, pemBegins+" CERTIFICATE") {
			continue
		}
		k, err := decodePEM(Key{ID: kid}, []byte(text))
		if err == nil {
			_, err = k.ready()
		}
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("kid %.64q: %v", kid, err))
			continue
		}
		keys = append(keys, k)
	}
	if len(keys)+len(skipped) == 0 {
		return nil, nil, errors.New(`it is not a JSON Web Key Set: "keys" is missing`)
	}
	return keys, skipped, nil
}

// webKey has the members of a JSON Web Key that verifying needs. Thumbprints and certificate chains
// are not checked: issuers get them wrong, and the set is trusted for where it comes from.
type webKey struct {
	KID  string   `json:"kid"`
	Type string   `json:"kty"`
	Alg  string   `json:"alg"`
	Use  string   `json:"use"`
	Ops  []string `json:"key_ops"`

	N     string   `json:"n"`
	E     string   `json:"e"`
	Curve string   `json:"crv"`
	X     string   `json:"x"`
	Y     string   `json:"y"`
	K     string   `json:"k"`
	Chain []string `json:"x5c"`
}

func (w *webKey) key(secrets bool) (Key, error) {
	signs := len(w.Ops) == 0 || slices.Contains(w.Ops, "verify") || slices.Contains(w.Ops, "sign")
	switch {
	case w.Use == "enc" || !signs:
		return Key{}, errors.New("it is not for signatures")
	case w.Type == "oct" && !secrets:
		return Key{}, errors.New("it is a secret, and everybody can read it there")
	case w.Type == "oct" && w.Alg != "" && !slices.Contains(hmacAlgs, w.Alg):
		return Key{}, fmt.Errorf("it is a secret for %.32q", w.Alg)
	case w.Type == "oct":
		return decodeKey(Key{ID: w.KID, Alg: cmp.Or(w.Alg, AlgHS256)}, w.K)
	}
	pub, err := w.public()
	if err != nil {
		return Key{}, err
	}
	alg := w.Alg
	if alg == "Ed25519" { // the newer name, of RFC 9864
		alg = AlgEdDSA
	}
	return publicKey(w.KID, alg, pub)
}

func (w *webKey) public() (any, error) {
	if w.N == "" && w.X == "" && len(w.Chain) > 0 {
		der, err := decodeBase64(w.Chain[0])
		if err != nil {
			return nil, errors.New("x5c is not base64")
		}
		return certifiedKey(der)
	}
	bare := jwkset.JWKMarshal{
		KTY: jwkset.Kty(w.Type), CRV: jwkset.Crv(w.Curve),
		N: rawURL(w.N), E: rawURL(w.E), X: rawURL(w.X), Y: rawURL(w.Y),
	}
	jwk, err := jwkset.NewJWKFromMarshal(bare, jwkset.JWKReadOptions{Validate: jwkset.JWKValidateOptions{SkipAll: true}})
	if err != nil {
		return nil, fmt.Errorf("it is no usable key of type %.16q: %w", w.Type, err)
	}
	return jwk.Key(), nil
}
