package deploy

// The templates put values into shell lines, units and YAML. Each value either has only characters
// that mean nothing there, or the template quotes it.

import (
	"net"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"imroute/cli/kit"
	"imroute/node/member"
)

const maxNodes = 9

var (
	setName     = regexp.MustCompile(`^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$`) // of a StatefulSet and its Services
	namespace   = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	objectName  = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)
	projectName = regexp.MustCompile(`^[a-zA-Z0-9][-\w.]*$`)
	hostName    = regexp.MustCompile(`^\w([-\w]{0,61}\w)?(\.\w([-\w]{0,61}\w)?)*$`)
	plainWord   = regexp.MustCompile(`^[-\w./]+$`)

	// Compose and envsubst fill in ${NAME}. Helm and Ansible fill in {{ name }}.
	imageName = regexp.MustCompile(`^([\w$]|\{\{[-\w .|$]+\}\})([-\w.:/@${}]|\{\{[-\w .|$]+\}\})*$`)
)

// dropFinalDots shortens names that were copied from DNS, such as "a.example.org.". The names in a
// certificate have no final dot.
func (v *values) dropFinalDots() {
	v.Host = strings.TrimSuffix(v.Host, ".")
	for i, host := range v.Hosts {
		v.Hosts[i] = strings.TrimSuffix(host, ".")
	}
}

// check finds the values that would give a file that does not work.
func (v *values) check(use string) error {
	if v.Nodes < 1 || v.Nodes > maxNodes {
		return kit.Usage("", "--nodes %d: want 1 to %d", v.Nodes, maxNodes)
	}
	if !imageName.MatchString(v.Image) {
		return kit.Usage("for example --image registry.example.com/imroute:1.2", "--image %q is no name of an image", v.Image)
	}
	switch use {
	case "kubernetes":
		return v.checkKubernetes()
	case "systemd":
		return v.checkSystemd()
	case "compose":
		if !projectName.MatchString(v.Name) {
			return kit.Usage("", "--name %q: want letters, digits, hyphens and underscores, with a letter or digit first", v.Name)
		}
		return checkCluster(v.Name)
	}
	return nil
}

func (v *values) checkKubernetes() error {
	if !setName.MatchString(v.Name) {
		return kit.Usage("", "--name %q: want at most 52 letters, digits and hyphens, all in lower case, with a letter first and no hyphen last", v.Name)
	}
	if !namespace.MatchString(v.Namespace) {
		return kit.Usage("", "--namespace %q: want at most 63 letters, digits and hyphens, all in lower case, with no hyphen first or last", v.Namespace)
	}
	if v.ExistingSecret != "" && !objectName.MatchString(v.ExistingSecret) {
		return kit.Usage("", "--existing-secret: want the name of a Secret, in lower-case letters, digits, hyphens and dots")
	}
	if v.DrainTimeout != 0 && (v.DrainTimeout < 15*time.Second || v.DrainTimeout > 24*time.Hour) {
		return kit.Usage("", "--drain-timeout %v: want 15s to 24h", v.DrainTimeout)
	}
	if v.Host == "" {
		return nil
	}
	return checkHost("--host", v.Host)
}

func (v *values) checkSystemd() error {
	if !strings.HasPrefix(v.Binary, "/") || !plainWord.MatchString(v.Binary) {
		return kit.Usage("", "--binary %q: want an absolute path of letters, digits, dots, hyphens and underscores", v.Binary)
	}
	switch {
	case v.Config == "" && len(v.Hosts) == 0:
		return kit.Usage("for example --hosts a,b,c. Three machines survive the loss of one", "--hosts is missing: which machines run the nodes?")
	case v.Config != "" && len(v.Hosts) > 0:
		return kit.Usage("the config file names the other nodes, with the key join", "use --hosts or --config, not both")
	case v.Config != "" && (v.Config[0] != '/' || strings.ContainsFunc(v.Config, unicode.IsControl)):
		return kit.Usage("", "--config %q: want an absolute path without control characters", v.Config)
	}
	for i, host := range v.Hosts {
		if err := checkHost("--hosts", host); err != nil {
			return err
		}
		if slices.ContainsFunc(v.Hosts[:i], func(other string) bool { return strings.EqualFold(other, host) }) {
			return kit.Usage("the number of hosts decides how many nodes bootstrap the cluster", "--hosts has %q twice", host)
		}
	}
	return checkCluster(v.Name)
}

func checkCluster(name string) error {
	if err := member.CheckCluster(name); err != nil {
		return kit.Usage("", "--name: %w", err)
	}
	return nil
}

func checkHost(flag, host string) error {
	switch {
	case strings.Contains(host, ":") && net.ParseIP(strings.Trim(host, "[]")) != nil:
		return kit.Usage("give the machine's name instead", "%s: %q is an IPv6 address", flag, host)
	case strings.ContainsAny(host, ":/"):
		return kit.Usage("", "%s: %q: give the name alone, without a port", flag, host)
	case len(host) > 253 || !hostName.MatchString(host):
		return kit.Usage("", "%s: %q is neither a host name nor an IPv4 address", flag, host)
	}
	return nil
}

var unitEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, `$`, `$$`)

// unitWord makes text one word of a command line in a unit of systemd.
func unitWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return `"` + unitEscapes.Replace(text) + `"`
}

// ServiceNames returns the names under which other pods reach the admin API through a Service.
func (v *values) ServiceNames() (names []string) {
	for _, service := range []string{v.Name, v.Name + "-nodes"} {
		in := service + "." + v.Namespace
		names = append(names, service, in, in+".svc", in+".svc.cluster.local")
	}
	return names
}

// certNames returns as many hosts as --admin-names accepts. Each node's certificate has the name of
// its machine in any case.
func certNames(hosts []string) []string { return hosts[:min(len(hosts), 24)] }
