package guidestest

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"imroute/testdata/kit/tier"
)

const (
	asOperator = "export IMCTL_CONTEXT=/var/lib/imroute/context.json\n"
	health     = asOperator + "imctl cluster health"
	journal    = "cat /run/lab/hosts/$HOSTNAME/journal"
	store      = "imctl client send --as alice --to bob --keep precious --timeout 1m"
	read       = "imctl history bob --with alice"
	rootsFiles = "echo found $(find /var/lib/imroute -user root)"
)

func TestGuides(t *testing.T) {
	tier.Long(t, "clusters on hosts in namespaces")
	needLab(t)
	var stories sync.WaitGroup // they mostly wait, so all run at once
	defer stories.Wait()
	for _, s := range []struct {
		name  string
		story func(*lab)
		needs []string
	}{
		{"deploy and recover", deployAndRecover, nil},
		{"grow machines", growMachines, nil},
		{"grow pods", growPods, nil},
		{"shop on one machine", shopOnOneMachine, nil},
		{"shop on machines", shopOnMachines, nil},
		{"shop in pods", shopInPods, nil},
		{"gateway on machines", gatewayOnMachines, nil},
		{"gateway in pods", gatewayInPods, nil},
		{"proxies", proxies, []string{"nginx", "haproxy"}},
		{"firewall", firewall, []string{"nft"}},
	} {
		stories.Go(func() {
			t.Run(s.name, func(t *testing.T) {
				need(t, s.needs...)
				isolate(t, s.story)
			})
		})
	}
}

// unitStep returns the commands of a numbered step in the top comment of the printed unit.
func (l *lab) unitStep(step int) string {
	commands, err := l.try("laptop", fmt.Sprintf(`sed -n '/^# %d\./,/^# [^ ]/s/^#   //p' imroute.service | grep .`, step))
	l.check(err)
	return commands
}

// installPackage does what the .deb and the .rpm do.
func (l *lab) installPackage(hosts ...string) {
	l.hosts(hosts...)
	for _, host := range hosts {
		l.run(host, `sh /run/lab/package/preinstall.sh
			ln -s /run/lab/imctl /usr/local/bin
			imctl deploy systemd --config /etc/imroute/imroute.yaml > /etc/systemd/system/imroute.service
			install -d -m 750 -g imroute /etc/imroute
			install -m 640 -g imroute /run/lab/package/imroute.yaml /etc/imroute`)
	}
}

// startWith starts the package's service with a shared secret and these flags.
func (l *lab) startWith(host, flags string) {
	l.run(host, `printf '%s\n' 'data: /var/lib/imroute/data' "name: $HOSTNAME" 'cluster: chat' 'secret: correct-horse-battery' > /etc/imroute/imroute.yaml
		sed -i '/^ExecStart=/s/yaml.*/yaml `+strings.TrimSpace(flags)+`/' /etc/systemd/system/imroute.service
		systemctl restart imroute`)
}

func deployAndRecover(l *lab) {
	l.hosts("a", "b", "c")
	l.run("laptop", l.guide("deploy.md", "Three machines with TLS and tokens"))
	l.run("laptop", l.unitStep(1)+l.unitStep(2))
	l.await("a", health, `\bok\b`, "may fail: 1")
	l.await("a", l.unitStep(3), "^tokens +ok +clients and operators need one", "^links +ok")
	l.run("laptop", l.guide("deploy.md", "Operate it from another computer"), "may fail: 1")
	l.run("laptop", store+" --ca client.crt")
	l.await("laptop", "imctl cluster health", `\bok\b`, "may fail: 1")
	l.await("a", asOperator+read, "precious")
	l.run("laptop", l.guide("recovery.md", "Back up by hand"))

	l.Log("two machines are replaced, and their nodes wait, also after a restart without the survivor")
	const replace = "for h in b c; do ssh $h 'systemctl poweroff; rm -r /var/lib/imroute'; done\n"
	const restart = "for h in b c; do ssh $h systemctl restart imroute; done"
	l.run("laptop", replace+restart)
	l.await("laptop", "for h in b c; do ssh $h test -e /var/lib/imroute/data/seen-cluster.txt; done; echo seen", "^seen")
	l.await("a", journal, `no answer from node b at \S+:7900/udp, node c .*firewall`)
	l.run("laptop", "ssh a systemctl stop imroute\n"+restart)
	for _, host := range []string{"b", "c"} {
		l.await(host, "imctl doctor", `^this node +problem .*has seen a member .*nothing is received from a:7904/udp \(10.0.0.1\)`)
	}
	l.run("a", l.guide("recovery.md", "When a majority is lost permanently"))
	l.run("a", rootsFiles, "^found$")
	l.await("laptop", "imctl cluster health", `\bok\b`, "may fail: 1")
	l.await("b", asOperator+read, "precious")
}

func growMachines(l *lab) {
	l.installPackage("a", "b", "c", "d", "e")
	l.run("a", "systemctl enable --now imroute")
	l.await("a", health, `\bok\b`)

	l.Log("root runs the node by hand, and changes the context")
	l.run("a", asOperator+`systemctl stop imroute
		imctl node start --config /etc/imroute/imroute.yaml > log 2>&1 &
		until grep -q 'is ready' log; do sleep 0.2; done
		`+store+`
		imctl context use mine --addr 127.0.0.1:7903
		kill $!; wait $!
		`+rootsFiles, "^found$")
	l.run("a", "systemctl start imroute")

	// The steps share a shell's functions, but the secret is made once.
	l.run("laptop", l.guide("joining.md", "On machines")+"declare -f > functions")
	step := func(commands string) { l.run("laptop", ". ./functions\n"+commands) }
	const restartFirst = "on a systemctl restart"
	newNodes, rest, _ := strings.Cut(l.guide("joining.md", "From one node to three"), restartFirst)
	step(newNodes)
	l.await("b", journal, "this node only joins.*nothing is received from a:7904/udp")
	step(restartFirst + rest)
	step(l.guide("joining.md", "From three nodes to five"))
	l.await("e", asOperator+read, "precious")
	step(l.guide("joining.md", "From five nodes to three"))

	l.Log("the unit gives up on a node that has left, and the cluster survives without its first node")
	l.run("e", "systemctl start imroute")
	l.await("e", "systemctl is-active imroute; "+journal, "^inactive", "^exited with 6")
	l.run("a", "systemctl stop imroute")
	l.await("b", asOperator+read, "precious")
	l.run("b", asOperator+store+" --ca /etc/imroute/client.crt")
}

func growPods(l *lab) {
	for i := range 5 {
		pod := fmt.Sprint("imroute-", i)
		l.boot(pod, i+1)
		l.names.Set(pod+".imroute-nodes.imroute.svc", address(i+1))
	}
	const inPod = "kubectl exec imroute-0 -- "
	l.run("laptop", l.guide("helm.md", "As a StatefulSet"))
	l.await("laptop", inPod+"imctl cluster health", `\bok\b`)
	l.run("laptop", inPod+store)

	l.Log("a new pod that cannot look up the first one founds nothing")
	const first = "imroute-0.imroute-nodes.imroute.svc"
	l.names.Set(first)
	l.run("laptop", "kubectl scale statefulset/imroute --replicas=2")
	l.await("imroute-1", journal, "only joins.*no address is found for "+first)
	l.names.Set(first, address(1))

	l.run("laptop", l.guide("helm.md", "Add pods"))
	l.run("laptop", l.guide("helm.md", "Remove pods"))
	l.await("laptop", inPod+"imctl cluster health", `\bok\b`, "may fail: 1")
	l.await("laptop", inPod+read, "precious")
}

func proxies(l *lab) {
	hosts := []string{"a", "b", "c"}
	l.installPackage(hosts...)
	flags := l.guide("security.md", "Proxies and load balancers")
	for i, host := range hosts {
		l.startWith(host, "--join 10.0.0.1,10.0.0.2,10.0.0.3 "+strings.ReplaceAll(flags, "10.0.0.1", address(i+1).String()))
	}
	l.await("a", health, "may fail: 1")
	l.run("a", "ss -Hlntu", `10\.0\.0\.1:7900`, `127\.0\.0\.1:7901`)
	l.run("a", asOperator+store)
	l.run("laptop", `ssh a cat /var/lib/imroute/data/identity/ca.crt > ca.crt
		ssh c cat /var/lib/imroute/data/secrets/admin.token > token
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=proxy -addext subjectAltName=DNS:example.com -keyout key -out site.crt
		cat site.crt key > example.com.pem`)
	for i, proxy := range []struct{ name, start string }{
		{"nginx", "mkdir /var/{lib,log}/nginx; echo 'error_log /root/log; events {} http { include /root/recipe; }' > all; nginx -c /root/all"},
		{"HAProxy", "haproxy -D -n 100 -f recipe"},
	} {
		l.boot(proxy.name, 10+i)
		l.names.Set("example.com", address(10+i))
		l.run("laptop", fmt.Sprintf("ssh %s mkdir /etc/imroute; scp ca.crt example.com.pem %[1]s:/etc/imroute", proxy.name))
		l.run(proxy.name, "cat > recipe <<'END'\n"+l.guide("security.md", proxy.name)+"END\n"+proxy.start)
		l.await("laptop", "imctl context use chat --addr https://example.com/ops/ --ca site.crt --token-file token; "+read, "precious")
		l.run("laptop", "curl -fsS --cacert site.crt -o sdk https://example.com/chat/v1/imroute.js")
		l.run("laptop", store+" --addr wss://example.com/chat/v1/ws --ca site.crt")
	}

	l.Log("a node leaves, and the laptop's token becomes invalid with it")
	l.run("laptop", "imctl node leave c --yes --addr https://10.0.0.3:7903 --ca ca.crt --token-file token", "c has left")
}

// firewall blocks the announcements of a cluster of one node, whose admin port stays on loopback.
func firewall(l *lab) {
	l.installPackage("a", "b", "c", "d")
	l.run("a", "nft 'add table inet f; add chain inet f in { type filter hook input priority 0; }; add rule inet f in iif eth0 udp dport 7904 drop'")
	l.startWith("a", "--join a --advertise a --bootstrap-expect 1")
	l.startWith("d", "--join d --advertise d --bootstrap-expect 1")
	l.await("a", health, `\bok\b`)
	l.run("a", asOperator+store)
	l.startWith("b", "--join a,b,c --advertise b")
	l.startWith("c", "--join a,b,c --advertise c")
	l.await("b", journal, `has answered at 10.0.0.1:7900.*nothing is received from a:7904/udp \(10.0.0.1\): .*firewall`)
	l.run("a", "nft delete table inet f")
	l.await("c", health, "may fail: 1")

	l.Log("two clusters meet")
	l.await("d", health, `\bok\b`)
	l.startWith("d", "--join a,d --advertise d")
	l.await("d", journal, "joins the one that has superseded it")
	l.await("a", asOperator+"imctl node list", `\bd .* up`)

	l.run("c", asOperator+"imctl node leave c --yes", "c has left")
	l.await("c", "systemctl is-active imroute", "^inactive")
}
