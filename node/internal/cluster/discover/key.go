package discover

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"

	"imroute/node/textfile"
)

const (
	// MinSecret is the least number of characters of a secret. An attacker on the LAN can try
	// secrets offline, as fast as Argon2id allows. A word from a dictionary would soon be found.
	MinSecret = 16
	maxSecret = 1024
	// MaxName is the longest cluster name in bytes.
	MaxName = 64

	tokenIDBytes     = 6  // same length as in package mesh
	tokenSecretBytes = 20 // same length as in package mesh
)

// Key is what a node derives from the secret. It is immutable, and as secret as the secret itself.
type Key struct {
	cluster  string
	master   [32]byte
	announce []byte
	token    []byte
	guests   []byte

	spellings []func() *Key // including this one; see spellings.go
}

// CheckCluster returns an error unless s can be a cluster name.
func CheckCluster(name string) error {
	if name == "" || len(name) > MaxName || !utf8.ValidString(name) {
		return fmt.Errorf("cluster name of %d bytes: want 1 to %d bytes of UTF-8", len(name), MaxName)
	}
	for _, r := range name {
		if r <= ' ' || r == 0x7f {
			return fmt.Errorf("cluster name %q: want no spaces or control characters", name)
		}
	}
	return nil
}

// CheckSecret returns an error unless s can be a secret.
func CheckSecret(secret string) error {
	err := checkLength(textfile.Secret(secret))
	if err != nil && strings.TrimSpace(secret) != "" && checkLength(secret) == nil {
		return nil // an existing cluster may have counted the line end
	}
	return err
}

func checkLength(secret string) error {
	if n := utf8.RuneCountInString(secret); n < MinSecret || len(secret) > maxSecret {
		return fmt.Errorf("the secret has %d characters: want at least %d (at most %d bytes), because an attacker on the network can try secrets offline; `openssl rand -base64 24` makes a good one",
			n, MinSecret, maxSecret)
	}
	return nil
}

// NewKey derives the key from a cluster's name and secret. It takes about a tenth of a second and
// 64 MiB on purpose. The secret is read by textfile.Secret.
func NewKey(cluster, secret string) (*Key, error) {
	if err := errors.Join(CheckCluster(cluster), CheckSecret(secret)); err != nil {
		return nil, err
	}
	// One derivation serves all nodes and guests of a process. Under the race detector, the keys of
	// a hundred guests took 55 seconds without this.
	latest.Lock()
	defer latest.Unlock()
	if latest.key != nil && latest.key.cluster == cluster && latest.secret == secret {
		return latest.key, nil
	}
	latest.key, latest.secret = spelledKeys(cluster, secret), secret
	return latest.key, nil
}

func deriveKey(cluster, secret string) *Key {
	// All nodes need the same salt before they have met, so it can only be the name.
	salt := sha256.Sum256([]byte("imroute discovery\x001\x00" + cluster))
	return makeKey(cluster, [32]byte(argon2.IDKey([]byte(secret), salt[:], 3, 64<<10, 4, 32)))
}

// latest is what NewKey returned last.
var latest struct {
	sync.Mutex
	key    *Key
	secret string
}

func makeKey(cluster string, master [32]byte) *Key {
	derive := func(purpose string, size int) []byte {
		b, _ := hkdf.Expand(sha256.New, master[:], purpose, size) // short keys never fail
		return b
	}
	return &Key{
		cluster: cluster, master: master,
		announce: derive("imroute announcement", 32),
		token:    derive("imroute join token", tokenIDBytes+tokenSecretBytes),
		guests:   derive("imroute guests", 32),
	}
}

// Guests returns the key by which nodes and guests recognise each other: see mesh.Membership.GuestKeys.
// A nil key has none.
func (k *Key) Guests() []byte {
	if k == nil {
		return nil
	}
	return k.guests
}

// Cluster returns the name that the key is for.
func (k *Key) Cluster() string { return k.cluster }

// Token returns the id (hex) and the secret of the join token that all nodes with this key accept.
// Do not change the secret: it belongs to the key.
func (k *Key) Token() (id string, secret []byte) {
	return hex.EncodeToString(k.token[:tokenIDBytes]), k.token[tokenIDBytes:]
}

// Admits tells in constant time whether this is the key's join token. A nil key admits no token.
func (k *Key) Admits(id string, secret []byte) bool {
	if k == nil {
		return false
	}
	wantID, want := k.Token()
	return id == wantID && hmac.Equal(secret, want)
}

// Equal tells whether two keys have the same name and secret.
func (k *Key) Equal(other *Key) bool {
	return other != nil && k.cluster == other.cluster && hmac.Equal(k.master[:], other.master[:])
}

type keyJSON struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster"`
	Key     []byte `json:"key"`
}

// Marshal returns the key for a file, which needs mode 0600.
func (k *Key) Marshal() []byte {
	b, _ := json.Marshal(keyJSON{1, k.cluster, k.master[:]}) // cannot fail
	return append(b, '\n')
}

// ParseKey reads what Marshal wrote.
func ParseKey(b []byte) (*Key, error) {
	var f keyJSON
	if err := json.Unmarshal(b, &f); err != nil {
		return nil, fmt.Errorf("discovery key: %w", err)
	}
	if f.Version != 1 || len(f.Key) != 32 {
		return nil, errors.New("discovery key: unknown format")
	}
	if err := CheckCluster(f.Cluster); err != nil {
		return nil, fmt.Errorf("discovery key: %w", err)
	}
	return makeKey(f.Cluster, [32]byte(f.Key)), nil
}
