package deploy

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
)

// rendered returns the output of "helm template", which needs no cluster.
func rendered(t *testing.T, release, namespace, values string, flags ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm is missing: `make tools` installs it where there is micromamba")
	}
	helm := exec.Command("helm", "template", release, "./chart", "--namespace", namespace, "--values", "-")
	helm.Args = append(helm.Args, flags...)
	helm.Stdin, helm.Env = strings.NewReader(values), []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
	out, err := helm.CombinedOutput()
	return string(out), err
}

// objects returns the objects of a manifest by kind and name, without the labels that Helm's objects have.
func objects(t *testing.T, manifest string) map[string]any {
	t.Helper()
	all := map[string]any{}
	for d := yaml.NewDecoder(strings.NewReader(manifest)); ; {
		var o map[string]any
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("%v\n%s", err, manifest)
		}
		if metadata, ok := o["metadata"].(map[string]any); ok {
			delete(metadata, "labels")
			all[fmt.Sprint(o["kind"], " ", metadata["name"])] = o
		}
	}
}

// TestChartEqualsDeploy fails if the chart or "imctl deploy kubernetes" changes alone, or the latter gains a flag.
func TestChartEqualsDeploy(t *testing.T) {
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key, _ := age.GenerateX25519Identity() // crypto/rand never fails
	public := key.Recipient().String()
	const common = "--name chat --namespace prod --image example/imroute:1.2 --existing-secret mine "
	compared := common
	for flags, values := range map[string]string{
		"":                               "",
		"--nodes 1 --mqtt":               "replicaCount: 1, mqtt: {enabled: true}",
		"--nodes 5 --host a.example":     "replicaCount: 5, tls: {host: a.example}",
		"--host a.example --mqtt":        "tls: {host: a.example}, mqtt: {enabled: true}",
		"--backup-to /home/nonroot/b":    "backups: {to: /home/nonroot/b}",
		"--restore-from s3://acme/other": "restore: {from: s3://acme/other}",
		"--drain-timeout 90s":            "flags: {drain-timeout: 1m30s}",
		"--no-fixed-user":                "fixedUser: false",

		"--backup-to /mnt/b/ --backup-every 6h --backup-keep 3 --restore-from /mnt/b": "backups: {to: /mnt/b/, every: 6h, keep: 3}, restore: {from: /mnt/b}",

		"--backup-to s3://acme/chat --backup-keep-all --backup-encrypt-to " + public: "backups: " +
			"{to: s3://acme/chat, keepAll: true, encryptTo: [" + public + "]}",

		"--backup-to s3://acme --backup-s3-endpoint s3.example --backup-s3-addressing host --backup-s3-encryption aws:kms": "backups: " +
			"{to: s3://acme, s3: {endpoint: s3.example, addressing: host, encryption: aws:kms}}",
	} {
		compared += flags + " "
		chart, err := rendered(t, "chat", "prod", `{image: {repository: example/imroute, tag: "1.2"}, existingSecret: mine, `+values+"}")
		if err != nil {
			t.Fatalf("%s: %v\n%s", values, err, chart)
		}
		printed := objects(t, deployed(t, strings.Fields("kubernetes "+common+flags)...))
		if diff := cmp.Diff(printed, objects(t, chart)); diff != "" || len(printed) != 4 {
			t.Errorf("%s: %d objects (-deploy +chart):\n%s", flags, len(printed), diff)
		}
	}
	for _, flag := range outputs[slices.IndexFunc(outputs, func(o output) bool { return o.use == "kubernetes" })].flags {
		if !strings.Contains(compared, "--"+flag+" ") {
			t.Errorf("no value of the chart is compared with --%s", flag)
		}
	}
}

func TestValuesOfTheChart(t *testing.T) {
	for values, wants := range map[string][]string{
		"flags: {max-sessions: 1000000, last-seen: true, idle: 1m, allowed-origins: [a, b], lanes: null}": {
			`- "--allowed-origins=a"`, `- "--allowed-origins=b"`, `- "--idle=1m"`, `- "--last-seen=true"`, `- "--max-sessions=1000000"`,
		},
		"resources: {limits: {memory: 1.5Gi}}":           {"value: 1350MiB", `"limits":{"memory":"1.5Gi"}`},
		"resources: {limits: {memory: 2G}}":              {"value: 1676MiB"},
		"storage: {size: 1Ti, className: fast}":          {`storageClassName: "fast"`, `storage: "1Ti"`},
		"serviceAccount: {create: true}":                 {"kind: ServiceAccount", `serviceAccountName: "chat"`},
		"serviceAccount: {name: theirs}":                 {`serviceAccountName: "theirs"`},
		"postgresql: {existingSecret: db, key: uri}":     {"IMROUTE_STORE_FILE", `secretName: "db"`, `key: "uri", path: url`},
		"tls: {host: a.example, existingSecret: cert}":   {`secretName: "cert"`},
		"backups: {to: s3://acme, existingSecret: keys}": {`secretRef: {name: "keys"}`},
		"zones: {enabled: true, podsHaveLabel: true}":    {"topologyKey: topology.kubernetes.io/zone", "name: IMROUTE_ZONE"},
		"serviceMonitor: {enabled: true}":                {"kind: ServiceMonitor", `name: "chat-metrics", key: ca.crt`},

		"{nameSuffix: im, priorityClassName: high, podLabels: {tier: 1}}": {
			`labels: {"app":"chat-im","tier":"1"}`, `priorityClassName: "high"`, "helm.sh/resource-policy: keep",
		},
		"{podSecurityContext: {runAsGroup: null, runAsUser: 7}, securityContext: {readOnlyRootFilesystem: false}}": {
			`"Always","runAsNonRoot":true,"runAsUser":7`, `"readOnlyRootFilesystem":false`,
		},
		"ingress: {enabled: true, host: a.example}":       {"kind: Ingress", `host: "a.example"`, "port: {name: websocket}", `PROXY_HOST, value: "a.example"`},
		"{replicaCount: 5, flags: {bootstrap-expect: 4}}": {",chat-4.chat-nodes"},

		"flags: {client-rate: 0, restrict-slots: false}": {"--client-rate=0", "--restrict-slots=false"},
		"scaleTo: 0":                                     {"replicas: 0\n"},
		"{replicaCount: 1, scaleTo: 3}":                  {"replicas: 3\n", "--bootstrap-expect=1"},
		"securityContext: {runAsUser: 7}":                {`"fsGroupChangePolicy":"Always"`},
		"podSecurityContext: {runAsUser: 7, fsGroup: 7}": {`"fsGroupChangePolicy":"OnRootMismatch"`},
		"podSecurityContext: {runAsUser: 7, fsGroupChangePolicy: OnRootMismatch}": {`"fsGroupChangePolicy":"OnRootMismatch"`},

		"{replicaCount: 5, flags: {config: /etc/own.yaml}}":                               {",chat-4.chat-nodes"},
		"{replicaCount: 5, envFrom: [{secretRef: {name: own}}]}":                          {",chat-4.chat-nodes"},
		"{replicaCount: 5, envFrom: [{secretRef: {name: own}}], flags: {founders: none}}": {`,chat-2.chat-nodes.prod.svc:7900"`},
	} {
		out, err := rendered(t, "chat", "prod", values)
		if err != nil {
			t.Fatalf("%s: %v\n%s", values, err, out)
		}
		objects(t, out)
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s: %s is missing in\n%s", values, want, out)
			}
		}
	}
	if out, err := rendered(t, "chat", "prod", "service: {type: NodePort, tlsProxy: a.example}"); err != nil || strings.Contains(out, "{name: admin, port: 7903}") {
		t.Errorf("a Service for the outside has the admin API: %v\n%s", err, out)
	}
	for values, want := range map[string]string{
		"backups: {keepAll: true}":                    "need backups.to",
		"backups: {to: /b, s3: {addressing: path}}":   "backups.s3 needs",
		`backups: {to: "s3://acme\n--dev"}`:           "on one line",
		"service: {type: LoadBalancer}":               "name the proxy that ends TLS",
		"service: {type: NodePort}":                   "name the proxy that ends TLS",
		"flags: {login-webhook: ''}":                  "flags.login-webhook is empty",
		"flags: {--mqtt-acl-file: null}":              "flags.--mqtt-acl-file is empty",
		"flags: {mqtt-cert-topics: []}":               "flags.mqtt-cert-topics is empty",
		"backups: {to: /b, encryptTo: ''}":            "backups.encryptTo is empty",
		"backups: {to: /b, encryptTo: null}":          "backups.encryptTo is empty",
		"replicaCount: 0":                             "want 1 to 9",
		"scaleTo: all":                                "want 0 to 9",
		"fullnameOverride: 1st":                       "a letter first",
		"backups: {to: nas:/export}":                  "an absolute path",
		"backups: {to: s3://acme, encryptTo: ['']}":   "an empty key",
		"restore: {from: /mnt/nowhere}":               "in the folder of backups.to",
		"tls: {existingSecret: cert-without-a-host }": "needs tls.host",
	} {
		if out, err := rendered(t, "chat", "prod", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v\n%s", values, err, out)
		}
	}
}

func TestZonesNeedTheLabelOfPods(t *testing.T) {
	for _, c := range []struct {
		version, zones string
		refused        bool
	}{
		{"1.34.9", "{enabled: true}", true},
		{"v1.34.1-eks-113cf36", "{enabled: true}", true},
		{"1.34.9", "{enabled: true, podsHaveLabel: true}", false},
		{"1.34.9", "{enabled: false}", false},
		{"v1.35.0-gke.1", "{enabled: true}", false},
	} {
		out, err := rendered(t, "chat", "prod", "zones: "+c.zones, "--kube-version", c.version)
		if (err != nil) != c.refused || c.refused && !strings.Contains(out, "zones.podsHaveLabel") {
			t.Errorf("%+v: %v\n%s", c, err, out)
		}
	}
}

func mustRender(t *testing.T, values string) string {
	t.Helper()
	out, err := rendered(t, "chat", "prod", values)
	if err != nil {
		t.Fatalf("%s: %v\n%s", values, err, out)
	}
	return out
}

func TestChartNamesMistakes(t *testing.T) {
	out := mustRender(t, `
backup: {to: s3://acme}
backups: {to: s3://acme, every: "0 3 * * *", s3: {region: eu}}
resources: {limit: {memory: 2Gi}}
flags: {client-rat: 20, idle: 30, last-seen: maybe}
mqtt: {enabled: "false"}
ingress: {enabled: true, hosts: [a]}
podLabels: {app: mine}
securityContext: true
`)
	for name := range strings.FieldsSeq(`backup backups.every backups.s3.region resources.limit flags.client-rat flags.idle
		flags.last-seen mqtt.enabled ingress.hosts ingress.host podLabels.app securityContext`) {
		if !strings.Contains(out, "WARNING: "+name+" ") {
			t.Errorf("%s is not named in\n%s", name, out)
		}
	}
	const right = `{global: {a: 1}, flags: {--idle: 1m30s, max-sessions: 1000000}, resources: {limits: {cpu: 1}}, backups: {to: /b, encryptTo: age1x}}`
	if out := mustRender(t, right); strings.Contains(out, "WARNING") || !strings.Contains(out, "--backup-encrypt-to=age1x") {
		t.Errorf("%s:\n%s", right, out)
	}
}

func TestChartLeavesAnEmptyIntervalToPrometheus(t *testing.T) {
	if out := mustRender(t, "serviceMonitor: {enabled: true, interval: null}"); !strings.Contains(out, "interval: \n") {
		t.Error(out)
	}
}

func TestChartMakesTheSamePods(t *testing.T) {
	pod := func(values string) any {
		return objects(t, mustRender(t, values))["StatefulSet chat"].(map[string]any)["spec"].(map[string]any)["template"]
	}
	want := pod("")
	for _, values := range []string{
		"replicaCount: 5",
		"scaleTo: 1",
		"{securityContext: {fsGroup: 7}, podSecurityContext: {enabled: false, runAsUser: 7}}",
		"{restore: {from: }, backups: , tls: , image: {repository: }, flags: , ingress: true}",
	} {
		if diff := cmp.Diff(want, pod(values)); diff != "" {
			t.Errorf("%s:\n%s", values, diff)
		}
	}
}

func TestChartGivesPodsTimeToStop(t *testing.T) {
	for _, c := range []struct {
		values  string
		seconds int
		warns   bool
	}{
		{"flags: {drain-timeout: 15s}", 45, false},
		{"flags: {drain-timeout: 5m}", 315, false},
		{"flags: {--drain-timeout: 1.5 hours2mins500ms}", 5536, false},
		{"flags: {drain-timeout: 1d}", 86415, false},
		{"flags: {drain-timeout: $(OWN)}", 45, false},
		{"env: [{name: IMROUTE_DRAIN_TIMEOUT, value: 2m}]", 135, false},
		{"env: [{name: IMROUTE_DRAIN_TIMEOUT, valueFrom: {}}]", 45, false},
		{"{env: [{name: IMROUTE_DRAIN_TIMEOUT, value: 2m}], flags: {drain-timeout: 1m}}", 75, false},
		{"terminationGracePeriodSeconds: 600", 600, false},
		{"terminationGracePeriodSeconds: 30", 45, true},
		{"terminationGracePeriodSeconds: 60s", 45, true},
		{"scaleTo: 0", 45, true},
		{"scaleTo: 3", 45, false},
		{"{terminationGracePeriodSeconds: 30, flags: {drain-timeout: 15s}}", 30, false},
		{"{terminationGracePeriodSeconds: 60, flags: {drain-timeout: 5m}}", 60, true},
	} {
		out := mustRender(t, c.values)
		if !strings.Contains(out, fmt.Sprintln("terminationGracePeriodSeconds:", c.seconds)) || strings.Contains(out, "WARNING") != c.warns {
			t.Errorf("%+v:\n%s", c, out)
		}
	}
}

func TestParentChartDropsTheFixedUser(t *testing.T) {
	if !strings.Contains(mustRender(t, ""), "65532") {
		t.Fatal("the chart has no fixed user")
	}
	parent := t.TempDir()
	if err := errors.Join(
		os.CopyFS(filepath.Join(parent, "charts", "imroute"), os.DirFS("chart")),
		os.WriteFile(filepath.Join(parent, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o600),
		os.WriteFile(filepath.Join(parent, "values.yaml"), []byte("imroute: {fixedUser: false}"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("helm", "template", "shop", parent).CombinedOutput()
	if text := string(out); err != nil || strings.Contains(text, "65532") || !strings.Contains(text, `"runAsNonRoot":true`) {
		t.Errorf("%v\n%s", err, out)
	}
}
