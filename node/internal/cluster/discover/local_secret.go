package discover

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// OnLoopback reports whether all addresses, each a host with or without a port, lead only to this machine.
func OnLoopback(addrs ...string) bool {
	return !slices.ContainsFunc(addrs, func(addr string) bool {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			addr = host
		}
		return addr != "localhost" && !net.ParseIP(addr).IsLoopback()
	})
}

// LocalSecret returns the secret for instances on loopback that were given none, and creates it at the first call.
// It is random and in a file of the user, because a well-known one would admit the machine's other users.
func LocalSecret() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("the cluster's secret is empty, and there is no folder for one that is made up: %w", err)
	}
	file := filepath.Join(dir, "imroute", "loopback-secret")
	secret, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		if err = createOnce(file, rand.Text()); err == nil {
			secret, err = os.ReadFile(file)
		}
	}
	if err != nil {
		return "", fmt.Errorf("the cluster's secret is empty, and none could be made up: %w", err)
	}
	return strings.TrimSpace(string(secret)), nil
}

// createOnce links a complete file into place. Of several processes that start together, the first one wins.
func createOnce(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(file), "new-")
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())
	_, err = fmt.Fprintln(draft, text)
	if err := errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	if err := os.Link(draft.Name(), file); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}
