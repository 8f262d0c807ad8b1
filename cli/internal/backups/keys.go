package backups

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"filippo.io/age"

	"imroute/cli/kit"
)

// No error in this file quotes a key, or a value that may be one.

func isPrivateKey(text string) bool {
	return strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY-")
}

// Recipients reads public keys. Each value is a key, or a file with one key per line.
func Recipients(values []string) (all []age.Recipient, err error) {
	for _, text := range values {
		if _, missing := os.Stat(text); missing == nil || !strings.HasPrefix(text, "age1") && !isPrivateKey(text) {
			if text, err = readKeys(text); err != nil {
				return nil, fmt.Errorf("want a public key (age1…), or a file with such keys: %w", err)
			}
		}
		if isPrivateKey(text) {
			return nil, errors.New("this is a private key: give its public key, which begins with age1")
		}
		//lint:ignore SA1019 every version of the age tool reads X25519 keys
		some, err := age.ParseRecipients(strings.NewReader(text))
		if err != nil {
			return nil, fmt.Errorf("this is no public key of age: %w", err)
		}
		all = append(all, some...)
	}
	if len(all) > 0 {
		_, err = age.Encrypt(io.Discard, all...) // some kinds of keys cannot be combined
	}
	return all, err
}

// Identities reads a file with private keys. It returns none for an empty path.
func Identities(path string) ([]age.Identity, error) {
	if path == "" {
		return nil, nil
	}
	text, err := readKeys(path)
	if err != nil {
		return nil, fmt.Errorf("want a file with a private key: %w", err)
	}
	identities, err := age.ParseIdentities(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s must have only private keys (AGE-SECRET-KEY-…) and comments", path)
	}
	return identities, nil
}

// maxKeyFile spares IsKeyFile from reading a large backup.
const maxKeyFile = 64 << 10

// IsKeyFile reports whether a file consists of private keys.
func IsKeyFile(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Size() > maxKeyFile {
		return false
	}
	_, err := Identities(path)
	return err == nil
}

func readKeys(path string) (string, error) {
	path, err := kit.ExpandHome(path)
	if err != nil {
		return "", err
	}
	content, err := kit.ReadFile(path)
	if withPath, ok := errors.AsType[*fs.PathError](err); ok && isPrivateKey(path) {
		err = withPath.Err
	}
	var trimmed strings.Builder
	for line := range strings.Lines(string(content)) {
		trimmed.WriteString(strings.TrimSpace(line) + "\n")
	}
	return trimmed.String(), err
}
