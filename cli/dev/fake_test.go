package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.uber.org/goleak"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/admin"
)

// fakeNodeEnv makes this test binary a fake node process for "imctl dev".
const fakeNodeEnv = "IMCTL_TEST_FAKE_NODE"

func TestMain(m *testing.M) {
	if mode := os.Getenv(fakeNodeEnv); mode != "" && len(os.Args) > 2 && os.Args[1] == "node" {
		if err := fakeNode(mode, os.Args[3:]); err != nil {
			fmt.Fprintln(os.Stderr, "imctl:", err)
			if errors.Is(err, syscall.EADDRINUSE) {
				os.Exit(kit.ExitAddressInUse)
			}
			os.Exit(1)
		}
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

func newWorld(t *testing.T) *clitest.World {
	return clitest.NewWorld(t, func(a *kit.App) []*cobra.Command { return []*cobra.Command{NewCmd(a)} })
}

// fakeNode runs a node with only an admin API. The process ends with its standard input, like
// "node start --parent-pipe".
func fakeNode(mode string, args []string) error {
	f := pflag.NewFlagSet("start", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	name, data, addr := f.String("name", "", ""), f.String("data", "", ""), f.String("admin", "", "")
	join, tokenFile := f.StringSlice("join", nil, ""), f.String("token-file", "", "")
	found, dev := f.Bool("bootstrap", false, ""), f.Bool("dev", false, "")
	for _, b := range []string{"no-context", "parent-pipe"} {
		f.Bool(b, false, "")
	}
	if err := f.Parse(args); err != nil {
		return err
	}
	if mode == "fail:"+*name {
		return fmt.Errorf("%s has no luck", *name)
	}
	// "taken:NAME" loses a port in each start, and "taken once:NAME" in the first one.
	if mode == "taken:"+*name || mode == "taken once:"+*name && os.Mkdir(*data, 0o700) == nil {
		return syscall.EADDRINUSE
	}
	token := ""
	if *tokenFile != "" {
		b, err := os.ReadFile(*tokenFile)
		if err != nil {
			return err
		}
		token = strings.TrimSpace(string(b))
	}
	l, err := net.Listen("tcp", *addr)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(*data, "identity"), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(*data, "identity", "node.crt"), []byte("me"), 0o600); err != nil {
		return err
	}
	mux := http.NewServeMux()
	answer := func(path string, v any) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(v) })
	}
	if mode == "draining:"+*name {
		answer("GET /readyz", admin.Readiness{Reasons: []string{"draining"}})
		answer("GET /v1/nodes/"+*name, admin.Node{Name: *name, ID: 1, State: admin.StateDraining})
	} else {
		answer("GET /readyz", admin.Readiness{Ready: true})
	}
	answer("POST /v1/tokens", admin.JoinToken{ID: "t", Token: "secret-token"})
	answer("GET /v1/cluster", admin.ClusterStatus{ClusterID: filepath.Base(filepath.Dir(*data)), Voters: 3, NodesUp: 3, Quorum: 2, MayFail: 1, Settings: admin.Settings{TargetVoters: 3}})
	answer("GET /v1/folder", filepath.Base(*data)) // tells the nodes apart
	mux.HandleFunc("POST /crash", func(http.ResponseWriter, *http.Request) { os.Exit(7) })
	s := &http.Server{Handler: mux}
	fmt.Fprintf(os.Stderr, "level=INFO msg=up join=%v token=%s bootstrap=%v dev=%v\n", *join, token, *found, *dev)
	fmt.Println("ready")
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = s.Shutdown(context.Background())
	}()
	if err := s.Serve(l); err != http.ErrServerClosed {
		return err
	}
	return nil
}
