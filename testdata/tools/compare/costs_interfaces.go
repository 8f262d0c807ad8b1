package main

import (
	"context"
	"fmt"
	"imroute/testdata/kit/driver"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const projectRoot = "../../.."

// What features need, and interfaces offer.
const (
	offersStore    = "store" // stored messages and changes to them
	offersClients  = "clients"
	offersCrowds   = "crowds" // of connections, which a browser opens slowly on purpose
	offersViews    = "views"
	offersHolders  = "holders"
	offersBackEnd  = "back end"
	offersHTTP     = "HTTP"
	offersMQTT     = "MQTT"
	offersPrograms = "programs" // the calls of a Go program that holds ids
)

// iface is a way to use a cluster, and the set-up of that cluster.
type iface struct {
	name   string
	offers []string
	// driver builds the driver in a folder, and returns its command. Without one, this program is the client.
	driver func(dir string) ([]string, error)

	store     store
	tls       bool
	guests    bool          // of a program
	roundTrip time.Duration // between nodes
}

func interfaces() []iface {
	sdk := []string{offersStore, offersClients}
	inGo := append(slices.Clone(sdk), offersCrowds)
	all := append(slices.Clone(inGo), offersViews, offersHolders)
	return []iface{
		{name: "Go", offers: inGo, driver: goDriver},
		embedded,
		guest,
		{name: "Node.js", offers: all, driver: nodeDriver},
		{name: "Chromium", offers: append(slices.Clone(sdk), offersViews), driver: browserDriver},
		{name: "JVM", offers: all, driver: jvmDriver},
		{name: "Dart", offers: append(slices.Clone(inGo), offersViews), driver: dartDriver},
		{name: "Python", offers: []string{offersStore, offersBackEnd}, driver: pythonDriver},
		{name: "HTTP", offers: []string{offersStore, offersBackEnd, offersHTTP}},
		{name: "MQTT", offers: []string{offersMQTT}},
		{name: "Go with TLS", offers: inGo, driver: goDriver, tls: true},
		{name: "Go with PostgreSQL", offers: inGo, driver: goDriver, store: postgreSQL},
		{name: "Go with distant nodes", offers: inGo, driver: goDriver, roundTrip: roundTrip},
	}
}

// peers separates clients from back ends, whose every call is an HTTP request.
func (i iface) peers() string {
	if slices.Contains(i.offers, offersBackEnd) {
		return offersBackEnd
	}
	return offersClients
}

// build runs a command in the project's root.
func build(command ...string) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = projectRoot
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

const (
	scenarioKit = "./node/internal/test/kit/scenario"
	jsDriver    = "node/internal/test/e2e/webtest/testdata/driver.mjs"
)

func goDriver(dir string) ([]string, error) {
	return []string{dir + "/godriver"}, build("go", "build", "-o", dir, scenarioKit+"/godriver")
}

func nodeDriver(string) ([]string, error) { return []string{"node", "--no-warnings", jsDriver}, nil }

func browserDriver(dir string) ([]string, error) {
	return []string{dir + "/browserdriver", ".", jsDriver}, build("go", "build", "-o", dir, scenarioKit+"/browserdriver")
}

// jvmDriver has only the quick compiler. The other one would still be working during the turns.
func jvmDriver(string) ([]string, error) {
	const target = "node/client/jvm/client/target"
	if err := build("make", "lint-jvm", "STRICT=1"); err != nil {
		return nil, err
	}
	libraries, err := os.ReadFile(filepath.Join(projectRoot, target, "classpath"))
	classes := target + "/classes:" + target + "/test-classes:" + strings.TrimSpace(string(libraries))
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, "imroute.driver.Driver"}, err
}

// dartDriver is compiled ahead of time, as a released app is.
func dartDriver(dir string) ([]string, error) {
	const home = "node/client/dart"
	if err := build("dart", "--suppress-analytics", "pub", "get", "--offline", "--directory", home); err != nil {
		return nil, err
	}
	program := dir + "/driver"
	return []string{program}, build("dart", "--suppress-analytics", "compile", "exe", "-o", program, home+"/test/driver_vm.dart")
}

func pythonDriver(string) ([]string, error) {
	const home = "node/admin/python"
	python, err := exec.LookPath("/opt/imroute-python/bin/python3") // of "make tools"
	if err != nil {
		python = "python3"
	}
	return []string{"env", "PYTHONPATH=" + home, python, "-B", home + "/tests/driver.py"}, nil
}

// stage is an interface with its running cluster and driver.
type stage struct {
	iface
	nodes, gated     []node // the same nodes
	gate             gate
	process          *driver.Process // may be nil
	program          instance        // in place of process, for a program that holds ids
	clients, servers processes
	idleRate         float64 // what the servers use without work, in µs per second
}

func (i iface) start(r *rig) (*stage, error) {
	s := &stage{iface: i}
	if slices.Contains(i.offers, offersPrograms) {
		return s, s.startProgram(r)
	}
	r.atStop(s.gate.pumps.Wait)
	dir, err := r.folder()
	if err != nil {
		return nil, err
	}
	var command []string
	if i.driver != nil {
		if command, err = i.driver(dir); err != nil {
			return nil, err
		}
	}
	certificate := filepath.Join(dir, "node")
	if err := s.startCluster(r, certificate); err != nil || command == nil {
		return s, err
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stderr = projectRoot, os.Stderr
	if i.tls {
		cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+certificate+".pem")
	}
	if s.process, err = driver.Start(context.Background(), cmd); err != nil {
		return nil, err
	}
	r.atStop(s.process.Stop)
	s.clients = processes{fmt.Sprint(cmd.Process.Pid)}
	return s, nil
}

func (s *stage) startCluster(r *rig, certificate string) (err error) {
	flags := []string{"--lease", "1m", "--quiet", "2m", "--disk-timeout", "1m"} // for the pauses of a busy machine
	if s.tls {
		if err := writeCertificate(certificate); err != nil {
			return err
		}
		flags = append(flags, clientCertFlag, certificate+".pem", "--client-key", certificate+".key")
	}
	if s.nodes, err = s.store.distantCluster(r, serverCount, s.roundTrip, flags...); err != nil {
		return err
	}
	s.servers = r.servers
	for _, n := range s.nodes {
		gated, err := s.gate.front(r, n)
		if err != nil {
			return err
		}
		s.gated = append(s.gated, gated)
	}
	err = s.store.bootstrap(s.nodes)
	s.idleRate = s.servers.lowestRate()
	return err
}
