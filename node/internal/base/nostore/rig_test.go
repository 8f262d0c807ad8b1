package nostore_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

var buildDir string

func TestMain(m *testing.M) {
	var err error
	if buildDir, err = os.MkdirTemp("", "nostore"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(buildDir)
	m.Run()
}

// built compiles only the few packages that the tag changes. The others are in the build cache.
var built = sync.OnceValues(func() (string, error) {
	path := filepath.Join(buildDir, "nostore.exe")
	if out, err := exec.Command("go", "build", "-tags", tag, "-o", path, program).CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, out)
	}
	return path, nil
})

// start runs a node without a store until stop, or until the test ends. An error has the node's log.
func start(t *testing.T, cfg node.Config) (addrs wire.Addrs, stop func(), err error) {
	t.Helper()
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	cmd := exec.CommandContext(patient(t), path)
	cmd.Stderr = &log
	in, _ := cmd.StdinPipe() // these fail only after Start
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	err = json.NewEncoder(in).Encode(map[string]any{
		"Name": cfg.Name, "Data": cfg.Data, "Bootstrap": cfg.Bootstrap, "Join": cfg.Join, "Token": cfg.Token,
		"Dev": cfg.Dev, "Timings": cfg.Timings, "MinFreeDisk": cfg.MinFreeDisk, "Store": cfg.Store, "StoreMax": cfg.StoreMax,
		"Mesh": cfg.Mesh, "ClientTCP": cfg.ClientTCP, "Admin": cfg.Admin, "MQTT": cfg.MQTT,
	})
	if err != nil {
		t.Fatal(err)
	}
	if json.NewDecoder(out).Decode(&addrs) != nil {
		err := cmd.Wait()
		return addrs, nil, fmt.Errorf("%w: %s", err, &log)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Log(&log)
		}
	})
	return addrs, stop, nil
}

// found starts a cluster of one node without a store. It also returns the node's data folder.
func found(t *testing.T) (wire.Addrs, *admin.Client, string) {
	t.Helper()
	cfg := testcluster.Config(t)
	testcluster.WithMQTT(&cfg)
	addrs, _, err := start(t, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return addrs, adminAt(t, addrs), cfg.Data
}

func adminAt(t *testing.T, at wire.Addrs) *admin.Client {
	t.Helper()
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{at.Admin}, Timeout: wait.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(api.Close)
	return api
}

// join adds a node that has the store.
func join(t *testing.T, at wire.Addrs, name, database string) wire.Addrs {
	t.Helper()
	return testcluster.StartNode(t, joiner(t, at, name, database)).Addrs()
}

func joiner(t *testing.T, at wire.Addrs, name, database string) node.Config {
	t.Helper()
	token, err := adminAt(t, at).CreateToken(t.Context(), admin.JoinTokenRequest{})
	if err != nil {
		t.Fatal(err)
	}
	cfg := testcluster.Config(t)
	cfg.Name, cfg.Bootstrap, cfg.Join, cfg.Token, cfg.Store = name, false, []string{at.Mesh}, token.Token, database
	return cfg
}

func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	t.Cleanup(cancel)
	return ctx
}

func dial(t *testing.T, at wire.Addrs, id string) *client.Client {
	t.Helper()
	c, err := client.Dial(patient(t), client.Config{Addrs: []string{at.ClientTCP}, Client: id, Sync: &client.Sync{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(t.Context()) })
	return c
}

// keep sends a stored message to bob.
func keep(t *testing.T, from *client.Client, text string) error {
	r, err := from.Send(patient(t), "bob", []byte(text), client.Keep(), client.WithTimeout(wire.MaxTimeout))
	if err == nil && r.Code != wire.Stored {
		return fmt.Errorf("%v: %w", r.Code, r.Err())
	}
	return err
}
