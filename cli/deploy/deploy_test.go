package deploy

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/testdata/kit/tier"
)

func deployed(t *testing.T, args ...string) string {
	t.Helper()
	w := clitest.NewWorld(t, func(a *kit.App) []*cobra.Command { return []*cobra.Command{NewCmd(a)} })
	code, out, errs := w.Run(append([]string{"deploy"}, args...)...)
	if code != kit.ExitOK || out == "" || strings.Contains(out, "[[") {
		t.Fatalf("%s: exit code %d\n%s%s", args, code, errs, out)
	}
	return out
}

// object has the fields of Kubernetes' objects that refer to each other.
type object struct {
	Kind     string
	Metadata struct {
		Name, Namespace string
		Labels          map[string]string
	}
	Spec struct {
		ServiceName string `yaml:"serviceName"`
		Selector    map[string]any
		Ports       []port
		Template    struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct {
				Containers []container
				Volumes    []struct {
					Name   string
					Secret struct {
						SecretName string `yaml:"secretName"`
					}
				}
			}
		}
		VolumeClaimTemplates []struct{ Metadata struct{ Name string } } `yaml:"volumeClaimTemplates"`
	}
}

type port struct {
	Name          string
	Port          int
	ContainerPort int `yaml:"containerPort"`
	Protocol      string
}

type container struct {
	Ports        []port
	VolumeMounts []struct{ Name string } `yaml:"volumeMounts"`
	Startup      probe                   `yaml:"startupProbe"`
	Readiness    probe                   `yaml:"readinessProbe"`
	Liveness     probe                   `yaml:"livenessProbe"`
}

type probe struct {
	HTTPGet struct{ Port, Path string } `yaml:"httpGet"`
}

// TestKubernetes: the names by which the objects refer to each other exist.
func TestKubernetes(t *testing.T) {
	for _, args := range [][]string{nil, {"--host", "chat.example.com", "--nodes", "5", "--name", "chat", "--namespace", "prod"}, {"--name", "chat", "--mqtt"}} {
		of := map[string]object{}
		for d := yaml.NewDecoder(strings.NewReader(deployed(t, append([]string{"kubernetes"}, args...)...))); ; {
			var o object
			if err := d.Decode(&o); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			of[o.Kind+" "+o.Metadata.Name] = o
		}
		name := "imroute"
		if args != nil {
			name = "chat"
		}
		set := of["StatefulSet "+name]
		pod := set.Spec.Template
		if len(of) != 5 || len(pod.Spec.Containers) != 1 {
			t.Fatalf("%d objects, %+v", len(of), set)
		}
		one := pod.Spec.Containers[0]
		opens := map[string]port{}
		for _, p := range one.Ports {
			opens[p.Name] = p
		}
		for _, p := range []probe{one.Startup, one.Readiness, one.Liveness} {
			if opens[p.HTTPGet.Port].ContainerPort == 0 || p.HTTPGet.Path == "" {
				t.Errorf("a probe asks port %q", p.HTTPGet.Port)
			}
		}
		for _, service := range []string{name, set.Spec.ServiceName} {
			s, ok := of["Service "+service]
			if !ok || s.Spec.Selector["app"] != pod.Metadata.Labels["app"] {
				t.Errorf("service %s chooses %v", service, s.Spec.Selector)
			}
			for _, p := range s.Spec.Ports {
				if q := opens[p.Name]; q.ContainerPort != p.Port || q.Protocol != p.Protocol {
					t.Errorf("service %s: %+v, but the container has %+v", service, p, q)
				}
			}
		}
		volumes := map[string]bool{}
		for _, v := range pod.Spec.Volumes {
			volumes[v.Name] = true
			// The operator makes the secret "tls".
			if _, ok := of["Secret "+v.Secret.SecretName]; !ok && v.Name != "tls" {
				t.Errorf("there is no secret %s", v.Secret.SecretName)
			}
		}
		for _, v := range set.Spec.VolumeClaimTemplates {
			volumes[v.Metadata.Name] = true
		}
		for _, m := range one.VolumeMounts {
			if !volumes[m.Name] {
				t.Errorf("there is no volume %s", m.Name)
			}
		}
	}
}

// TestSystemd has systemd check the unit.
func TestSystemd(t *testing.T) {
	unit := deployed(t, "systemd", "--hosts", "a,b,10.0.0.3")
	if !strings.Contains(unit, "=DNS:a,DNS:b,IP:10.0.0.3,DNS:$(ssh root@10.0.0.3 hostname)\n") {
		t.Error("the certificate for clients lacks a host")
	}
	verifyUnit(t, unit)
	verifyUnit(t, deployed(t, "systemd", "--config", "/etc/my settings/100%.yaml"))
}

func verifyUnit(t *testing.T, unit string) {
	t.Helper()
	tool, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not installed")
	}
	file := filepath.Join(t.TempDir(), "imroute.service")
	unit = strings.ReplaceAll(unit, "/usr/local/bin/imctl", tool) // it wants a program that exists
	if err := os.WriteFile(file, []byte(unit), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(tool, "verify", "--man=no", file).CombinedOutput()
	if err != nil || bytes.Contains(out, []byte("imroute.service")) {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestCompose has Docker Compose check its file.
func TestCompose(t *testing.T) {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(file, []byte(deployed(t, "compose", "--nodes", "5", "--mqtt")), 0o600); err != nil {
		t.Fatal(err)
	}
	compose := []string{"docker-compose"}
	if exec.Command("docker", "compose", "version").Run() == nil {
		compose = []string{"docker", "compose"}
	} else if _, err := exec.LookPath(compose[0]); err != nil {
		t.Skip("Docker Compose is missing: `make tools` installs it where there is micromamba")
	}
	args := append(compose, "--file", file, "config", "--quiet")
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestImage builds the image and runs it, where there is a container engine.
func TestImage(t *testing.T) {
	tier.Long(t, "builds an image")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(deployed(t, "docker")), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := exec.Command("docker", "info").Run(); err != nil {
		t.Skip("no container engine runs here")
	}
	build := exec.Command("go", "build", "-o", filepath.Join(dir, "imctl"), "imroute/cli/imctl")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const image = "imroute:test"
	if out, err := exec.Command("docker", "build", "--tag", image, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	out, err := exec.Command("docker", "run", "--rm", "--read-only", image, "doctor", "--data", "/home/nonroot").CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("disk speed")) {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestMQTTOnlyOnRequest(t *testing.T) {
	for args, wants := range map[string][]string{
		"kubernetes":                        {"- --mqtt=:1883", "{name: mqtt, port: 1883}"},
		"kubernetes --host iot.example.com": {"- --mqtt=:8883", "- --advertise-mqtt=iot.example.com:8883", "{name: mqtt, port: 8883}"},
		"systemd --hosts a,b,c":             {" --mqtt :8883 "},
		"compose":                           {"- --mqtt=:1883", `"127.0.0.1:1885:1883"]`},
	} {
		if out := deployed(t, strings.Fields(args)...); strings.Contains(out, "mqtt") {
			t.Errorf("%s has MQTT", args)
		}
		out := deployed(t, strings.Fields(args+" --mqtt")...)
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s --mqtt lacks %s", args, want)
			}
		}
	}
}
