package identity

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"
)

const (
	tokenPrefix    = "imj1-"
	tokenIDBytes   = 6
	tokenSecret    = 20
	tokenCRCBytes  = 4
	tokenBodyBytes = tokenIDBytes + tokenSecret + 32 + tokenCRCBytes
)

// tokenEncoding has lower-case letters and no padding, so a token is one word that people can copy.
var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// Token lets a node join a cluster.
type Token struct {
	ID     string // twelve hex digits, not secret: operators list and revoke tokens by this id
	Secret []byte
	CAHash [32]byte // of the cluster's CA: see CA.Hash
}

// NewToken makes a random token for the cluster of a CA.
func NewToken(caHash [32]byte) Token {
	var b [tokenIDBytes + tokenSecret]byte
	_, _ = rand.Read(b[:]) // crypto/rand never returns an error
	return Token{hex.EncodeToString(b[:tokenIDBytes]), b[tokenIDBytes:], caHash}
}

// String encodes the token as one word. The word contains the secret.
func (t Token) String() string {
	id, err := hex.DecodeString(t.ID)
	if err != nil || len(id) != tokenIDBytes || len(t.Secret) != tokenSecret {
		return "invalid-token"
	}
	b := slices.Concat(id, t.Secret, t.CAHash[:])
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, crcTable))
	return tokenPrefix + tokenEncoding.EncodeToString(b)
}

// ParseToken reads the result of String. Case and surrounding space do not matter. A checksum
// detects typing errors.
func ParseToken(s string) (Token, error) {
	s = strings.ToLower(strings.TrimSpace(s))
	body, ok := strings.CutPrefix(s, tokenPrefix)
	if !ok {
		return Token{}, fmt.Errorf("not a join token: it begins with %q; make one with `imctl cluster token create`", tokenPrefix)
	}
	const want = (tokenBodyBytes*8 + 4) / 5
	if len(body) != want {
		return Token{}, fmt.Errorf("join token is %d characters long, want %d: copy all of it", len(s), want+len(tokenPrefix))
	}
	b, err := tokenEncoding.DecodeString(body)
	if err != nil {
		return Token{}, fmt.Errorf("join token has a typo: %w", err)
	}
	// Decoding ignores some bits of the last character. Accept only one spelling of a token.
	if tokenEncoding.EncodeToString(b) != body {
		return Token{}, errors.New("join token has a typo in its last character: copy it again")
	}
	n := tokenBodyBytes - tokenCRCBytes
	if crc32.Checksum(b[:n], crcTable) != binary.BigEndian.Uint32(b[n:]) {
		return Token{}, errors.New("join token has a typo (its checksum is wrong): copy it again")
	}
	secret := b[tokenIDBytes : tokenIDBytes+tokenSecret]
	hash := b[tokenIDBytes+tokenSecret : n]
	return Token{hex.EncodeToString(b[:tokenIDBytes]), secret, [32]byte(hash)}, nil
}

// Hash is what the cluster stores instead of the secret.
func (t Token) Hash() []byte {
	sum := sha256.Sum256(slices.Concat([]byte("imroute join token\x00"+t.ID+"\x00"), t.Secret))
	return sum[:]
}

// Check compares the token with a stored Hash in constant time. CAHash is not needed.
func (t Token) Check(stored []byte) bool { return subtle.ConstantTimeCompare(t.Hash(), stored) == 1 }

// WellFormed reports whether ID and Secret have the right lengths.
func (t Token) WellFormed() bool { return len(t.ID) == 2*tokenIDBytes && len(t.Secret) == tokenSecret }

// VerifyServer checks that a server belongs to the cluster of the token. chain is the certificate
// chain that the server showed. A server with another CA gives ErrWrongCluster.
func (t Token) VerifyServer(chain []*x509.Certificate) error {
	i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return c.IsCA && sha256.Sum256(c.Raw) == t.CAHash })
	if i < 0 {
		return fmt.Errorf("%w: that node has another CA; create a token in the cluster that you want to join, or correct the address",
			ErrWrongCluster)
	}
	roots := x509.NewCertPool()
	roots.AddCert(undated(chain[i]))
	if _, _, err := verifyNode(chain, roots, time.Now()); err != nil {
		return fmt.Errorf("that node cannot prove that it belongs to the token's cluster: %w", err)
	}
	return nil
}
