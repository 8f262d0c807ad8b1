package reload

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"time"
)

// This file reads files that may be rewritten in place, as mosquitto_passwd, openssl and many editors do.
// The first half of such a file would disconnect users, or lack a deny or a revocation list.

const (
	pause = 100 * time.Millisecond
	tries = 10
)

// ReadFunc returns the content of a file.
type ReadFunc func(path string) ([]byte, error)

// SettledLoader returns a function that puts a file in force, unless it is faulty or in force already.
func SettledLoader[Content any](path string, read ReadFunc, parse func([]byte) (Content, error), set func(Content)) func() error {
	var inForce [sha256.Size]byte
	return func() error {
		data, err := read.settled(path)
		if err != nil || sha256.Sum256(data) == inForce {
			return err
		}
		content, err := parse(data)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		set(content)
		inForce = sha256.Sum256(data)
		return nil
	}
}

// settled reads a file that nobody is writing.
func (read ReadFunc) settled(path string) ([]byte, error) {
	data, err := read(path)
	if info, statErr := os.Stat(path); err != nil || statErr == nil && time.Since(info.ModTime()) > time.Second {
		return data, err
	}
	for range tries {
		time.Sleep(pause)
		again, err := read(path)
		if err != nil || bytes.Equal(again, data) {
			return again, err
		}
		data = again
	}
	return nil, fmt.Errorf("%s is still being written", path)
}
