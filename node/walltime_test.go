package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/node/internal/base/walltime"
)

// After a power cut, the clock is behind and the first start fails, as it does while an address is not up yet.
func TestFailedStartKeepsTheTimeOfTheLastRun(t *testing.T) {
	cfg := Config{Data: t.TempDir(), Dev: true, Bootstrap: true, Mesh: Bind{Bind: "127.0.0.1:0"}, MQTT: Bind{Bind: "127.0.0.1:0"}}
	cfg.MQTTOptions.PasswordFile = filepath.Join(cfg.Data, "missing")
	lock, lastRun := filepath.Join(cfg.Data, "lock"), time.Now().AddDate(0, 0, 400).Truncate(time.Second)
	if err := os.WriteFile(lock, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(lock, lastRun, lastRun); err != nil {
		t.Fatal(err)
	}
	n, err := New(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Open(t.Context()); err == nil || n.dir == nil {
		t.Fatalf("the start has not failed after it opened the folder: %v", err)
	}
	if got := walltime.LastRun(cfg.Data); !got.Equal(lastRun) {
		t.Errorf("the last run is now at %v, want %v", got, lastRun)
	}
}
