//go:build unix

package cli

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

// mqttTutorialSteps is the number of shell blocks in the tutorial of docs/mqtt/overview.md. The later ones
// are for "imctl dev".
const mqttTutorialSteps = 4

// TestMQTTTutorial does what docs/mqtt/overview.md says, with a free port.
func TestMQTTTutorial(t *testing.T) {
	tier.Long(t, "starts a node")
	needPrograms(t, "openssl", "mosquitto_pub", "mosquitto_sub")
	steps := blocks(t, "mqtt/overview.md", "sh")[:mqttTutorialSteps]
	c := &devCluster{dir: t.TempDir(), addrs: strings.NewReplacer()}
	c.run(t, steps[0])
	node := open(context.WithoutCancel(t.Context()), t, c.dir, strings.Replace(steps[1], ":8883", ":0", 1))
	t.Cleanup(func() { node.end(t) })
	port := node.await(t, regexp.MustCompile(`is ready: .* mqtt 127.0.0.1:(\d+)`))[1]
	c.addrs = strings.NewReplacer("8883", port)
	got := c.run(t, strings.Join(steps[2:], ""))
	printed := regexp.MustCompile("(?s)```\n\n```\n(devices/.*?)```").FindStringSubmatch(readText(t, "../docs/mqtt/overview.md"))
	if printed == nil || !strings.Contains(got, printed[1]) {
		t.Errorf("the commands print\n%s\nand the page has %q", got, printed)
	}
}
