package bench

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/cli/kit"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func TestMQTTUsage(t *testing.T) {
	for args, word := range map[string]string{
		"--pattern star":             "pattern is",
		"--clients 0":                "clients is 0",
		"--clients 9000":             "clients is 9000",
		"--workers 0":                "workers is 0",
		"--qos 3":                    "qos is 3",
		"--size 3":                   "size is 3",
		"--filters=-1":               "filters is -1",
		"--filters 5 --pattern idle": "--filters needs",
		"--addr nonsense":            "HOST:PORT",
	} {
		code, out, errs := newWorld(t).Run(strings.Fields("bench mqtt " + args)...)
		if code != kit.ExitError || out != "" || !strings.Contains(errs, word) {
			t.Errorf("%s: exit code %d, %q, %q", args, code, out, errs)
		}
	}
}

// startMosquitto returns the address of a broker that runs until the test ends.
func startMosquitto(t *testing.T, settings string) string {
	tier.Long(t, "runs Mosquitto")
	if _, err := exec.LookPath("mosquitto"); err != nil {
		t.Skip("mosquitto is not installed")
	}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := free.Addr().(*net.TCPAddr)
	_ = free.Close()
	config := filepath.Join(t.TempDir(), "mosquitto.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, "listener %d 127.0.0.1\n%s\n", addr.Port, settings), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "mosquitto", "-c", config)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	wait.For(t, "Mosquitto", func() error {
		conn, err := net.Dial("tcp", addr.String())
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return addr.String()
}

func TestMQTTAgainstMosquitto(t *testing.T) {
	addr := startMosquitto(t, "allow_anonymous true\nset_tcp_nodelay true")
	for _, args := range []string{
		"--pattern pairs --window 8 --filters 150",
		"--pattern pairs --qos 1 --persistent",
		"--pattern fan-out --qos 2",
		"--pattern shared --window 8 --rate 2000",
		"--pattern idle",
	} {
		line := "bench mqtt --output json --clients 6 --warm 0s --duration 500ms --addr " + addr + " " + args
		code, out, errs := newWorld(t).Run(strings.Fields(line)...)
		var r Result
		if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 || errs != "" || r.Received == 0 {
			t.Errorf("%s: exit code %d, %s, %s", args, code, out, errs)
		}
	}
}

func TestMQTTNamesARefusal(t *testing.T) {
	addr := startMosquitto(t, "allow_anonymous false")
	code, _, errs := newWorld(t).Run("bench", "mqtt", "--clients", "2", "--addr", addr)
	if code != kit.ExitError || !strings.Contains(errs, "not authorized") {
		t.Errorf("exit code %d, %s", code, errs)
	}
}
