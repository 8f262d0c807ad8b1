package deploy

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"imroute/cli/clitest"
	"imroute/cli/kit"
)

func TestWrongValuesAreRefused(t *testing.T) {
	for _, c := range []struct{ use, flag, value, want string }{
		{"systemd", "--hosts", "a,b&c", `"b&c" is neither`},
		{"systemd", "--hosts", "a,$(b)", "is neither"},
		{"systemd", "--hosts", "a,-b", "is neither"},
		{"systemd", "--hosts", "root@a", "is neither"},
		{"systemd", "--hosts", "a,b,A", "twice"},
		{"systemd", "--hosts", "a:7900", "without a port"},
		{"systemd", "--hosts", "fd00::1", "IPv6"},
		{"systemd", "--hosts", " ,\n", "--hosts is missing"},
		{"systemd", "--config", "node.yaml", "absolute path"},
		{"systemd", "--config", "/a\nUser=root", "control characters"},
		{"systemd", "--binary", "/opt/my programs/imctl", "--binary"},
		{"systemd --hosts a", "--config", "/etc/a.yaml", "not both"},
		{"systemd --hosts a", "--name", "my chat", "no spaces"},
		{"systemd --hosts a", "--name", "a\nUser=root", "control characters"},
		{"kubernetes", "--namespace", "a, b: c", "--namespace"},
		{"kubernetes", "--namespace", "Prod", "lower case"},
		{"kubernetes", "--host", "a\nb", "is neither"},
		{"kubernetes", "--image", `a" b`, "--image"},
		{"compose", "--name", "a: b", "--name"},
		{"docker", "--image", "a\nRUN b", "--image"},
	} {
		w := clitest.NewWorld(t, func(a *kit.App) []*cobra.Command { return []*cobra.Command{NewCmd(a)} })
		code, out, errs := w.Run(append(strings.Fields("deploy "+c.use), c.flag, c.value)...)
		if code != kit.ExitError || out != "" || !strings.Contains(errs, c.want) {
			t.Errorf("%s %s %q: exit code %d, %q; want %q", c.use, c.flag, c.value, code, errs, c.want)
		}
	}
}

func TestHostsAsPeopleListThem(t *testing.T) {
	want := deployed(t, "systemd", "--hosts", "a,b,c")
	for _, args := range [][]string{{"a b c"}, {"a\nb\nc\n"}, {"\uFEFFa\r\nb\r\nc\r"}, {"a, b,\tc,"}, {"a.,b.,c"}, {"a", "b", "c"}, {"a", "--hosts", "b,c"}} {
		if got := deployed(t, append([]string{"systemd", "--hosts"}, args...)...); got != want {
			t.Errorf("--hosts %q:\n%s", args, got)
		}
	}
}

func TestNameIsOneWordInTheUnit(t *testing.T) {
	unit := deployed(t, "systemd", "--hosts", "a", "--name", `50%"$off'\`)
	if want := `--cluster "50%%\"$$off'\\" --secret-file`; !strings.Contains(unit, want) {
		t.Errorf("no %s in\n%s", want, unit)
	}
	verifyUnit(t, unit)
}

// TestNamesStayText: YAML reads some bare words as numbers, truth values or nothing.
func TestNamesStayText(t *testing.T) {
	for _, args := range [][]string{
		{"kubernetes", "--name", "null", "--namespace", "2024", "--image", "2024"},
		{"compose", "--name", "2024", "--image", "null"},
	} {
		var walk func(n *yaml.Node)
		walk = func(n *yaml.Node) {
			if (n.Value == "null" || n.Value == "2024") && n.ShortTag() != "!!str" {
				t.Errorf("%s, line %d: %s is %s", args[0], n.Line, n.Value, n.ShortTag())
			}
			for _, child := range n.Content {
				walk(child)
			}
		}
		for d := yaml.NewDecoder(strings.NewReader(deployed(t, args...))); ; {
			var doc yaml.Node
			if err := d.Decode(&doc); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			walk(&doc)
		}
	}
}

func TestMemoryLimitReachesGo(t *testing.T) {
	file := deployed(t, "kubernetes")
	if !strings.Contains(file, "limits: {memory: 1Gi}") || !strings.Contains(file, "{name: GOMEMLIMIT, value: 900MiB}") {
		t.Errorf("want GOMEMLIMIT a little below the limit:\n%s", file)
	}
}

func TestImagePlaceholders(t *testing.T) {
	for _, image := range []string{"${IMAGE}", "{{ .Values.image }}", "example.com/imroute:{{ version | trim }}"} {
		if file := deployed(t, "kubernetes", "--image", image); !strings.Contains(file, `image: "`+image+`"`) {
			t.Errorf("the file lacks %s", image)
		}
	}
}
