package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// oldClients are imctl processes of the last release. Two devices of one of the workload's
// readers stay connected, over TCP and over WebSocket. That release's `client send` stores messages
// for the readers' group, so checkStored sees them too. This release's SDK sends to each device.
type oldClients struct {
	c       *Cluster
	binary  string
	stop    context.CancelFunc
	senders sync.WaitGroup

	mu sync.Mutex
	// confirmed has the texts that each device must print, by sender, in the order of their sending.
	confirmed map[oldPath][]string
}

type oldPath struct{ from, to string }

const (
	oldSender = "old-sender"
	newSender = "new-sender"
	oldPause  = 200 * time.Millisecond
)

var oldDevices = []string{readers[0] + "/old-tcp", readers[0] + "/old-ws"}

func startOldClients(t *testing.T, c *Cluster, binary string) *oldClients {
	o := &oldClients{c: c, binary: binary, confirmed: map[oldPath][]string{}}
	var tcp, ws []string
	for _, n := range c.Nodes {
		tcp, ws = append(tcp, n.ClientTCP), append(ws, "ws://"+n.ClientWS)
	}
	o.connect(t, oldDevices[0], tcp)
	o.connect(t, oldDevices[1], ws)

	ctx, stop := context.WithCancel(t.Context())
	o.stop = stop
	sdk := c.Dial(t, newSender, c.Nodes...)
	t.Cleanup(func() {
		o.senders.Wait()
		closeNow(sdk)
	})
	o.keepSending(ctx, oldSender, oldDevices, func(text string) bool {
		return o.command(ctx, tcp, "send", "--as", oldSender, "--group", storedGroup, "--keep", text).Run() == nil
	})
	for _, device := range oldDevices {
		o.keepSending(ctx, newSender, []string{device}, func(text string) bool {
			r, _ := sdk.Send(ctx, device, []byte(text), client.WithAck(wire.AckClient)) // the code tells
			return r.Code == wire.Delivered
		})
	}
	o.awaitProgress(t)
	return o
}

func (o *oldClients) command(ctx context.Context, addrs []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, o.binary, slices.Concat([]string{"client"}, args, []string{"--addr", strings.Join(addrs, ",")})...)
	cmd.Env = append(os.Environ(), "IMCTL_CONTEXT="+filepath.Join(o.c.dir, "context.json"))
	return cmd
}

func (o *oldClients) outputFile(device string) string {
	return filepath.Join(o.c.dir, strings.ReplaceAll(device, "/", "-")+".out")
}

func (o *oldClients) connect(t *testing.T, device string, addrs []string) {
	out, err := os.Create(o.outputFile(device))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := o.command(t.Context(), addrs, "connect", "--as", device, "--missed", "-o", "json")
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // killed with the test's context
	o.c.Await(t, device+" to get stored messages", startWait, func(context.Context) error {
		printed, err := os.ReadFile(out.Name())
		if err == nil && !strings.Contains(string(printed), `"message"`) {
			err = fmt.Errorf("its output is %q", printed)
		}
		return err
	})
}

// keepSending sends one message after the other, and notes those that the cluster confirmed.
func (o *oldClients) keepSending(ctx context.Context, from string, devices []string, send func(text string) bool) {
	o.senders.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			if text := fmt.Sprint(i); send(text) {
				o.mu.Lock()
				for _, to := range devices {
					o.confirmed[oldPath{from, to}] = append(o.confirmed[oldPath{from, to}], text)
				}
				o.mu.Unlock()
			}
			o.c.Wait(oldPause)
		}
	})
}

func (o *oldClients) counts() map[oldPath]int {
	o.mu.Lock()
	defer o.mu.Unlock()
	counts := map[oldPath]int{}
	for _, to := range oldDevices {
		for _, from := range []string{oldSender, newSender} {
			counts[oldPath{from, to}] = len(o.confirmed[oldPath{from, to}])
		}
	}
	return counts
}

// awaitProgress waits until messages of both senders are confirmed again.
func (o *oldClients) awaitProgress(t *testing.T) {
	t.Helper()
	before := o.counts()
	o.c.Await(t, "messages for the old clients", recoverWait, func(context.Context) error {
		for path, count := range o.counts() {
			if count < before[path]+2 { // the first may have been under way
				out, _ := os.ReadFile(o.outputFile(path.to))
				return fmt.Errorf("none from %s to %s, whose output ends with:\n%s", path.from, path.to, out[max(0, len(out)-1000):])
			}
		}
		return nil
	})
}

// finish checks that each device has printed each confirmed message once, and in order.
func (o *oldClients) finish(t *testing.T) {
	t.Helper()
	o.stop()
	o.senders.Wait()
	for path, want := range o.confirmed {
		o.c.Await(t, fmt.Sprint("the messages ", path), recoverWait, func(context.Context) error {
			got, err := o.printed(path)
			// A message whose outcome was unknown may have arrived too.
			got = slices.DeleteFunc(got, func(text string) bool { return !slices.Contains(want, text) })
			if !slices.Equal(got, want) {
				err = errors.Join(err, fmt.Errorf("printed %v, confirmed %v", got, want))
			}
			return err
		})
	}
	t.Logf("messages to clients of the last release: %v", o.counts())
}

func (o *oldClients) printed(path oldPath) (texts []string, err error) {
	out, err := os.ReadFile(o.outputFile(path.to))
	for line := range strings.Lines(string(out)) {
		var e struct{ Event, From, Payload string }
		if json.Unmarshal([]byte(line), &e) == nil && e.Event == "message" && e.From == path.from {
			texts = append(texts, e.Payload)
		}
	}
	return texts, err
}
