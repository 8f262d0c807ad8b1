//go:build linux

package jvmtest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/mesh/identity"
	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/proxytest"
	"imroute/node/internal/test/kit/release"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

const (
	deployUsers = 30

	feed      = "/topic/feed"
	inbox     = "/user/queue/inbox"
	chat      = "/topic/chat"
	clock     = "/topic/clock" // local in this release
	lastWords = "/topic/last"  // the number of an instance's last message, from its bean's destroy
)

const deployNginx = `upstream app { least_conn; %s }
server {
	listen %s ssl; ssl_certificate %[3]s/cert.pem; ssl_certificate_key %[3]s/key.pem;
	location / {
		proxy_pass http://app; proxy_http_version 1.1; proxy_read_timeout 1h;
		proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;
	}
}`

// stream is the numbered messages of one sender to one destination.
type stream struct{ destination, sender string }

// tab is one connection of a user of DeployApp.
type tab struct {
	instance string
	last     map[stream]int
	strict   bool // it has received from all running instances, so it may miss nothing from now on
}

// deployment is the users of DeployApp, who reconnect through nginx.
type deployment struct {
	t      *testing.T
	url    string
	client *http.Client

	mu       sync.Mutex
	tabs     [deployUsers]*tab // nil while the user is away
	stopping map[string]bool
	checked  int
}

func isOld(instance string) bool { return strings.HasPrefix(instance, "old") }

// stay keeps a user connected until the context ends.
func (d *deployment) stay(ctx context.Context, user int) {
	login := &http.Request{Header: http.Header{}}
	login.SetBasicAuth(fmt.Sprint("u", user), "secret")
	for attempt := 0; ctx.Err() == nil; attempt++ {
		if conn, _, err := websocket.Dial(ctx, d.url, &websocket.DialOptions{HTTPClient: d.client, HTTPHeader: login.Header}); err == nil {
			d.talk(ctx, conn, user, fmt.Sprintf("u%d.%d", user, attempt))
		}
		time.Sleep(200 * time.Millisecond) // a browser's pause
	}
}

var destinationHeader = regexp.MustCompile(`(?m)^destination:(.*)$`)

// talk returns when the socket has closed. The user answers every fifth tick of an instance's clock in the chat.
func (d *deployment) talk(ctx context.Context, conn *websocket.Conn, user int, name string) {
	defer conn.CloseNow()
	send := func(head, body string) {
		_ = conn.Write(ctx, websocket.MessageText, []byte(head+"\n\n"+body+"\x00")) // the next read fails too
	}
	own, said := &tab{last: map[stream]int{}}, 0
	send("CONNECT\naccept-version:1.2", "")
	for {
		_, frame, err := conn.Read(ctx)
		if err != nil {
			d.closed(ctx, user, own, err)
			return
		}
		head, body, _ := strings.Cut(strings.TrimSuffix(string(frame), "\x00"), "\n\n")
		if strings.HasPrefix(head, "CONNECTED") {
			for _, destination := range []string{feed, inbox, chat, clock, lastWords, "/app/instance"} {
				send("SUBSCRIBE\nid:"+destination+"\ndestination:"+destination, "")
			}
		} else if header := destinationHeader.FindStringSubmatch(head); header != nil {
			sender, digits, _ := strings.Cut(body, " ")
			number, _ := strconv.Atoi(digits) // 0 is out of order
			d.received(user, own, stream{header[1], sender}, number)
			if header[1] == clock && sender == own.instance && number%5 == user%5 {
				said++
				send("SEND\ndestination:/app/say", fmt.Sprint(name, " ", said))
			}
		}
	}
}

func (d *deployment) closed(ctx context.Context, user int, own *tab, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tabs[user] = nil
	if own.instance != "" && !d.stopping[own.instance] && ctx.Err() == nil {
		d.t.Errorf("the tab of u%d at %s was closed: %v", user, own.instance, err)
	}
}

func (d *deployment) received(user int, own *tab, s stream, number int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	want, isKnown := own.last[s]+1, own.last[s] > 0
	own.last[s] = number
	switch {
	case s.destination == "/app/instance":
		own.instance, d.tabs[user] = s.sender, own
	case !own.strict:
	case s.destination == clock:
		if s.sender != own.instance && !(isOld(s.sender) && isOld(own.instance)) {
			d.t.Errorf("u%d at %s got the clock of %s", user, own.instance, s.sender)
		}
	case s.destination == lastWords:
		for _, destination := range []string{feed, inbox} {
			if got := own.last[stream{destination, s.sender}]; got != number {
				d.t.Errorf("u%d at %s got %d of the %d messages of %s to %s", user, own.instance, got, number, s.sender, destination)
			}
		}
	case isKnown || s.destination != chat: // a new instance's streams must arrive from their first message on
		d.checked++
		if number != want {
			d.t.Errorf("u%d at %s got number %d of %v, want %d", user, own.instance, number, s, want)
		}
	}
}

// settle waits until all users get further messages of all running instances, and then makes their tabs strict.
func (d *deployment) settle(running []string) {
	d.t.Helper()
	var before [deployUsers]map[stream]int
	wait.For(d.t, fmt.Sprint("messages of ", running), func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		for user, own := range d.tabs {
			if own == nil {
				return fmt.Errorf("u%d is away", user)
			}
			if before[user] == nil {
				before[user] = maps.Clone(own.last)
			}
		}
		for user, own := range d.tabs {
			for _, instance := range running {
				for _, s := range []stream{{feed, instance}, {inbox, instance}} {
					if own.last[s] < before[user][s]+10 {
						return fmt.Errorf("u%d at %s has %d of %v", user, own.instance, own.last[s], s)
					}
				}
			}
			own.strict = true
		}
		return nil
	})
}

// stop ends an instance with SIGTERM. The last words of one of this release must reach all tabs elsewhere.
func (d *deployment) stop(name string, app *instance) {
	d.t.Helper()
	d.mu.Lock()
	d.stopping[name] = true
	open := d.tabs
	d.mu.Unlock()
	app.stop(d.t, syscall.SIGTERM)
	for user, own := range open {
		wait.Until(d.t, fmt.Sprintf("the last words of %s at u%d", name, user), func() bool {
			d.mu.Lock()
			defer d.mu.Unlock()
			return isOld(name) || own.instance == name || own.last[stream{lastWords, name}] > 0
		})
	}
}

// writeCertificate returns a folder with ca.pem, cert.pem and key.pem for 127.0.0.1.
func writeCertificate(t *testing.T) (dir string, trust *x509.CertPool) {
	t.Helper()
	ca, err := identity.NewCA(1)
	if err != nil {
		t.Fatal(err)
	}
	key := identity.NewKey()
	cert, err := ca.IssueServer([]string{"127.0.0.1"}, key.Public(), 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir, trust = t.TempDir(), x509.NewCertPool()
	write(t, dir+"/ca.pem", string(ca.CertPEM()))
	write(t, dir+"/cert.pem", string(cert))
	write(t, dir+"/key.pem", string(identity.KeyPEM(key)))
	trust.AppendCertsFromPEM(ca.CertPEM())
	return dir, trust
}

// releasedClassPath is the example's class path with the last release's client and starter.
func releasedClassPath(t *testing.T) string {
	t.Helper()
	source := release.Source(t, release.Last) + "/node/client/jvm"
	classes := compileAll(t, source+"/[cs]*/src/main/java/imroute/*/*.java", classPath(t, "spring"))
	today := regexp.MustCompile(`:[^:]*/imroute-(client|spring)[^:/]*\.jar`)
	return classes + ":" + source + "/spring/src/main/resources:" + today.ReplaceAllString(classPath(t, "example"), "")
}

// Three instances of the last release are replaced one by one, and then one of this release.
func TestRollingDeploy(t *testing.T) {
	needsBuild(t)
	proxytest.Need(t, "nginx")
	names := []string{"old1", "old2", "old3", "new1", "new2", "new3", "new4"}
	certs, trust := writeCertificate(t)
	cluster, keyFile := startCluster(t, 3, faults.PatientTimings(), "--client-cert", certs+"/cert.pem", "--client-key", certs+"/key.pem")
	released, front := releasedClassPath(t), ports.Free(t)
	addrs, upstream := map[string]string{}, ""
	for _, name := range names {
		addrs[name] = ports.Free(t)
		upstream += "server " + addrs[name] + " max_fails=0; "
	}
	proxytest.Run(t, "nginx", fmt.Sprintf(deployNginx, upstream, front, certs))

	apps := map[string]*instance{}
	start := func(name string) {
		classes, properties := released, []string(nil)
		if !isOld(name) {
			classes = classPath(t, "example")
			properties = []string{"--deploy.asks-registry=true", "--imroute.stomp.local-destinations=" + clock}
		}
		command := java("-Xmx512m", "-cp", classes, "imroute.deploy.DeployApp", "--deploy.instance="+name, fmt.Sprint("--deploy.users=", deployUsers),
			"--imroute.name=shop", "--imroute.stomp.enabled=true",
			"--imroute.ssl.bundle=nodes", "--spring.ssl.bundle.pem.nodes.truststore.certificate=file:"+certs+"/ca.pem")
		apps[name] = startAppAt(t, addrs[name], append(command, properties...), keyFile, "wss://"+cluster.Nodes[len(apps)%3].ClientWS)
		wait.Until(t, "the start of "+name, func() bool { return strings.Contains(read(t, apps[name].log), "Started DeployApp") })
	}
	for _, name := range names[:3] {
		start(name)
	}

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trust}}}
	d := &deployment{t: t, url: "wss://" + front + "/ws", client: client, stopping: map[string]bool{}}
	ctx, cancel := context.WithCancel(t.Context())
	var users sync.WaitGroup
	defer users.Wait()
	defer cancel()
	for user := range deployUsers {
		users.Go(func() { d.stay(ctx, user) })
	}
	d.settle(names[:3])
	for i, next := range names[3:] {
		start(next)
		d.settle(names[i : i+4])
		d.stop(names[i], apps[names[i]])
		d.settle(names[i+1 : i+4])
	}
	cancel()
	users.Wait()
	for name, app := range apps {
		if log := read(t, app.log); strings.Contains(log, "may be lost") || strings.Contains(log, "cannot deliver") {
			t.Errorf("%s reports a gap:\n%s", name, log)
		}
	}
	t.Logf("%d messages arrived once and in order", d.checked)
}
