//go:build unix

package cli

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

// devCluster is a cluster of "imctl dev" on which the examples of the manual run.
type devCluster struct {
	dir   string
	addrs *strings.Replacer // from the default addresses to those of this cluster
	tcp   string
}

func startDevCluster(t *testing.T) *devCluster {
	t.Helper()
	c := &devCluster{dir: t.TempDir()}
	dev := open(context.WithoutCancel(t.Context()), t, c.dir, "imctl dev --data data")
	t.Cleanup(func() { dev.end(t) })
	dev.await(t, regexp.MustCompile(`nodes are ready`))
	var cluster struct {
		Nodes []struct {
			TCP   string `json:"client_tcp"`
			WS    string `json:"client_ws"`
			Admin string `json:"admin"`
		}
	}
	if err := json.Unmarshal([]byte(readText(t, filepath.Join(c.dir, "data", "cluster.json"))), &cluster); err != nil {
		t.Fatal(err)
	}
	n := cluster.Nodes[0]
	c.tcp = n.TCP
	c.addrs = strings.NewReplacer("127.0.0.1:7902", n.WS, "127.0.0.1:7903", n.Admin)
	return c
}

// run runs a shell script to its end and returns its output.
func (c *devCluster) run(t *testing.T, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-e", "-c", c.addrs.Replace(script))
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "IMCTL_CONTEXT="+filepath.Join(c.dir, "context.json"))
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), `{"error":`) {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// blocks returns the code blocks of a page in one language. A name of the form "page#Heading" selects
// the section with that second-level heading.
func blocks(t *testing.T, name, language string) (all []string) {
	t.Helper()
	page, section, _ := strings.Cut(name, "#")
	text := readText(t, "../docs/"+page)
	if section != "" {
		_, text, _ = strings.Cut(text, "\n## "+section+"\n")
		text, _, _ = strings.Cut(text, "\n## ")
	}
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```")
	for _, m := range block.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	if len(all) == 0 {
		t.Fatalf("%s has no block of %s", name, language)
	}
	return all
}

// TestManualExamples runs each example as printed, twice: readers try them on a cluster that they
// have used before.
func TestManualExamples(t *testing.T) {
	tier.Long(t, "builds programs and starts a cluster")
	c := startDevCluster(t)
	t.Run("Go", c.goExamples)
	t.Run("JavaScript", c.javaScriptExample)
	t.Run("shell", c.shellExamples)
}

var programAndOutput = regexp.MustCompile("(?s)```go\n(package main\n.*?)```\n\n```\n(.*?)```")

func (c *devCluster) goExamples(t *testing.T) {
	for _, name := range []string{"start/first-cluster.md", "build/conversations.md"} {
		m := programAndOutput.FindStringSubmatch(readText(t, "../docs/"+name))
		if m == nil {
			t.Fatalf("%s has no program that is followed by its output", name)
		}
		source, binary := filepath.Join(t.TempDir(), "main.go"), filepath.Join(c.dir, "example")
		if err := os.WriteFile(source, []byte(m[1]), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := exec.Command("go", "build", "-o", binary, source).CombinedOutput(); err != nil {
			t.Fatalf("the program of %s does not build: %v\n%s", name, err, out)
		}
		for range 2 {
			if got := c.run(t, "./example "+c.tcp); got != m[2] {
				t.Errorf("the program of %s prints\n%swant\n%s", name, got, m[2])
			}
		}
	}
}

// connectBob starts the client that the examples talk to.
func (c *devCluster) connectBob(t *testing.T) *terminal {
	bob := open(t.Context(), t, c.dir, "imctl client connect --as bob --group news")
	bob.await(t, regexp.MustCompile(`connected as bob`))
	return bob
}

func (c *devCluster) javaScriptExample(t *testing.T) {
	needPrograms(t, "node", "curl")
	bob := c.connectBob(t)
	defer bob.end(t)
	// Node.js imports no URL, so it gets a copy of what the node serves.
	const url = "http://127.0.0.1:7902/v1/imroute.js"
	script := strings.Replace(blocks(t, "start/first-cluster.md", "js")[0], url, "./imroute.mjs", 1) + "process.exit(0);\n"
	if err := os.WriteFile(filepath.Join(c.dir, "page.mjs"), []byte(c.addrs.Replace(script)), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		c.run(t, "curl -fso imroute.mjs "+url+" && node page.mjs")
		bob.await(t, regexp.MustCompile(`alice.*hello`))
	}
}

func (c *devCluster) shellExamples(t *testing.T) {
	needPrograms(t, "curl")
	for range 2 {
		bob := c.connectBob(t)
		for _, name := range []string{"build/backends.md", "operate/store.md#Delete old messages", "operate/store.md#Quotas"} {
			for _, script := range blocks(t, name, "sh") {
				c.run(t, script)
			}
		}
		for _, script := range blocks(t, "mqtt/overview.md", "sh")[mqttTutorialSteps:] {
			c.run(t, script)
		}
		bob.await(t, regexp.MustCompile(`tidy up`))
		bob.end(t)
	}
}

func needPrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("%s is not installed", name)
		}
	}
}
