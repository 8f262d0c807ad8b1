package ops

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/tier"
)

// TestDoctor: every trouble of a cluster is found and comes with a remedy. A healthy cluster gives
// no warning.
func TestDoctor(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the address of a node that has ended
	if err != nil {
		t.Fatal(err)
	}
	_ = silent.Close()
	api := clitest.NewAPI(t, nil)
	ws, fsync := "", uint32(0)
	set := func(s admin.ClusterStatus, version2 string, clock2 time.Duration, down2 ...string) {
		now := time.Now()
		n1, n2 := admin.Node{Name: "n1", ID: 1, State: admin.StateUp, Version: "v1"}, admin.Node{Name: "n2", ID: 2, State: admin.StateUp, Version: version2}
		n1.Addrs = wire.Addrs{Admin: api.Addr()}
		n2.Addrs = wire.Addrs{Mesh: "127.0.0.1:7910", Admin: api.Addr(), ClientTCP: silent.Addr().String(), ClientWS: ws}
		api.Set("GET /v1/nodes", http.StatusOK, []admin.Node{n1, n2})
		api.Set("GET /v1/overview", http.StatusOK, admin.Overview{Cluster: s, Nodes: []admin.NodeDetail{
			{Node: n1, Reachable: true, Detail: &admin.Detail{ClockMS: uint64(now.UnixMilli())}},
			{Node: n2, Reachable: true, Detail: &admin.Detail{ClockMS: uint64(now.Add(clock2).UnixMilli()), PeersDown: down2, FsyncP99US: fsync}},
		}})
	}
	w := newWorld(t)
	run := func(code int, want ...string) {
		t.Helper()
		got, out, errs := w.Run("doctor", "--clients", "1", "--data", t.TempDir(), "--addr", api.Addr())
		if got != code {
			t.Errorf("exit code %d, want %d: %s", got, code, errs)
		}
		for _, re := range want {
			if !regexp.MustCompile(`(?m)^` + re).MatchString(out) {
				t.Errorf("want %s in\n%s", re, out)
			}
		}
	}
	well := admin.ClusterStatus{Health: admin.HealthOK, Voters: 3, MayFail: 1}
	set(well, "v1", 0)
	run(kit.ExitOK, `voters +ok`, `versions +ok`, `links +ok`, `clocks +ok`, `ports +ok`, `tokens +ok`)
	set(well, "v2", time.Hour)
	run(kit.ExitOK, `versions +warn +n1 has v1, n2 has v2\. .*cluster restart`, `clocks +warn +n2 is .* ahead of n1: let NTP`)
	set(well, "v1", -time.Hour)
	run(kit.ExitOK, `clocks +warn +n1 is .* ahead of n2`)
	set(admin.ClusterStatus{Health: admin.HealthDegraded, Voters: 1, Problems: []string{"node n3 is down: start it again"}}, "v1", 0, "n1", "n3")
	run(kit.ExitDegraded, `health +problem +node n3 is down: start it again`, `voters +warn .*add two nodes`, `links +problem +n2 has no connection to n1: open UDP port`)
	set(admin.ClusterStatus{Health: admin.HealthNoQuorum, Voters: 3, Problems: []string{"no quorum"}}, "v1", 0, "n3")
	run(kit.ExitDegraded, `health +problem +no quorum`, `links +problem +n2 receives nothing from the other nodes.*UDP.*:7910`)

	other := httptest.NewTLSServer(nil) // its certificate is for example.com and 127.0.0.1
	defer other.Close()
	ws = strings.Replace(other.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	set(well, "v1", 0)
	run(kit.ExitOK, `certificates +warn +is not made for localhost`)
	ws = showing(t, &x509.Certificate{NotAfter: time.Now().Add(time.Hour)})
	set(well, "v1", 0)
	run(kit.ExitOK, `certificates +warn +has no name of a host`)

	for left, want := range map[time.Duration]string{-time.Hour: `problem +expired on`, 48 * time.Hour: `warn +expires on`} {
		ws = endsIn(t, left)
		set(well, "v1", 0)
		run(map[bool]int{true: kit.ExitDegraded}[left < 0], `certificates +`+want+`.*n2's WebSocket port`)
	}
	// This address leads to this machine, and does not count as loopback.
	ws, fsync = strings.Replace(api.Addr(), "127.0.0.1", "0.0.0.0", 1), 900_000
	set(well, "v1", 0)
	run(kit.ExitOK, `ports +warn +no TLS\. .*n2's WebSocket port`, `disks +warn +n2: .* 900ms.*faster disk`)
}

// endsIn returns the address of a server whose certificate ends after some time.
func endsIn(t *testing.T, left time.Duration) string {
	return showing(t, &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(left)})
}

// showing returns the address of a server with this certificate.
func showing(t *testing.T, c *x509.Certificate) string {
	public, key, _ := ed25519.GenerateKey(nil) // never fails
	der, err := x509.CreateCertificate(rand.Reader, c, c, public, key)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(nil)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// TestDoctorBeforeStart: without a cluster, doctor checks this machine and the way to other nodes.
func TestDoctorBeforeStart(t *testing.T) {
	tier.Long(t, "probes the default ports")
	_, out, errs := newWorld(t).Run("doctor", "--clients", "2000000000", "--data", t.TempDir(), "127.0.0.1")
	want := []string{`UDP buffers +(ok|warn)`, `disk space +ok`, `disk speed +(ok|warn) +a write to`, `other nodes +\w+ +127.0.0.1:7900 `, `cluster +ok +none is known`}
	if runtime.GOOS == "linux" {
		want = append(want, `open files +warn .*ulimit -n`)
	}
	for _, re := range want {
		if !regexp.MustCompile(`(?m)^` + re).MatchString(out) {
			t.Errorf("want %s in\n%s%s", re, out, errs)
		}
	}
}
