package cluster

import (
	"os"
	"sync"

	"imroute/node/internal/cluster/discover"
	"imroute/node/textfile"
)

const maxSecretFile = 8 << 10

// secretFile follows Discover.SecretFile. Kubernetes replaces that file under running nodes, and gives
// new ones only the new secret. It is read only when a node presents another secret than this one's.
type secretFile struct {
	mu     sync.Mutex
	secret string
	key    *discover.Key // of secret; nil if that is not valid
}

// currentKey returns the key of the secret that the file has now, or nil.
func (s *Self) currentKey() *discover.Key {
	path, f := s.cfg.Discover.SecretFile, &s.lan.file
	if info, err := os.Stat(path); s.lan.key == nil || err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	text, err := textfile.Read(path, maxSecretFile)
	if err != nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if secret := string(text); secret != f.secret {
		f.secret = secret
		if f.key, err = discover.NewKey(s.lan.key.Cluster(), secret); err != nil {
			s.cfg.Log.Warn("--secret-file has changed, and is not valid", "err", err)
		} else if f.key = f.key.SpelledAs(s.admissionKey()); !f.key.Equal(s.admissionKey()) {
			s.cfg.Log.Info("--secret-file has changed: until it restarts, this node admits nodes with the former secret and with the new one")
		}
	}
	return f.key
}
