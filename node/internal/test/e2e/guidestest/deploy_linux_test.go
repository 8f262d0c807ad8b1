package guidestest

import (
	"fmt"
	"net/netip"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"imroute/testdata/kit/child"
)

var buildExamples = sync.OnceValues(func() (string, error) {
	dir, err := child.BuildDir()
	if err != nil {
		return "", err
	}
	build := exec.Command("go", "build", "-o", dir, "imroute/docs/examples/shop", "imroute/docs/examples/gateway")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return dir, nil
})

// examplesFolder returns a folder with the programs of the examples that can be deployed.
func examplesFolder(t *testing.T) string {
	dir, err := buildExamples()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// fetchExample gives the laptop the program of an example, and the files of its folder.
func (l *lab) fetchExample(example string) {
	l.setUp(`install "$EXAMPLES/` + example + `" /run/lab/program
		cp -r ` + repository + `docs/examples/` + example + ` /run/lab/example`)
	l.run("laptop", "cp -r /run/lab/example/* . && cp /run/lab/program "+example)
}

// deployStep returns commands of the guide. They deploy the shop, and serve another example under its name.
func (l *lab) deployStep(example, heading string) string {
	l.Helper()
	return strings.ReplaceAll(l.guide("deploy.md", heading), "shop", example)
}

// deployOnMachines runs an example as nodes on the hosts a to c, and as a guest on d.
func (l *lab) deployOnMachines(example string) {
	l.hosts("a", "b", "c", "d")
	l.fetchExample(example)
	l.run("laptop", l.deployStep(example, "On plain machines")+l.deployStep(example, "Add a machine"))
	l.run("a", "ln -s /run/lab/imctl /usr/local/bin")
	l.await("a", l.deployStep(example, "Operate the nodes"), `\bok\b`, "may fail: 1")
}

// deployInPods runs three nodes, and an example as their guests. Its pods take the hosts from pod-0 on, at 10.0.0.10.
func (l *lab) deployInPods(example string) {
	var nodes []netip.Addr
	for i := range 5 {
		pod := fmt.Sprint("imroute-", i)
		l.boot(pod, i+1)
		l.names.Set(pod+".imroute-nodes.imroute.svc", address(i+1))
		nodes = append(nodes, address(i+1))
	}
	l.names.Set("imroute-nodes.imroute.svc", nodes[:3]...)
	for i := range 7 {
		l.boot(fmt.Sprint("pod-", i), 10+i)
	}
	l.fetchExample(example)
	l.run("laptop", l.deployStep(example, "On Kubernetes"))
	l.await("laptop", "kubectl exec imroute-0 -- imctl cluster health", `\bok\b`, "may fail: 1")
}

// placeOrders fills a wallet, and places one order to be paid later, and one to expire.
func (l *lab) placeOrders(host string) {
	post := "curl -fs -H 'Idempotency-Key: first' " + host + ":8000"
	l.await("laptop", post+"/wallets/ann/credit -d 10", "^10$")
	l.await("laptop", post+`/orders/paid -d '{"Item": "tea", "Price": 3, "SecondsToPay": 3600}'`, "open")
	l.await("laptop", post+`/orders/late -d '{"Item": "jam", "Price": 4, "SecondsToPay": 10}'`, "open")
}

// finishOrders expects the states and the timer of placeOrders, and lets jobs ship an order.
func (l *lab) finishOrders(host string) {
	shop := "curl -fs " + host + ":8000"
	l.await("laptop", shop+`/wallets/ann/pay -H 'Idempotency-Key: second' -d '{"To": "paid", "Amount": 3}'`, "^7$")
	l.await("laptop", shop+"/orders/paid", "shipped")
	l.await("laptop", shop+"/orders/late", "cancelled")
}

// shopOnOneMachine starts instances as the Go guides do, and expects the output that the comment of each call shows.
func shopOnOneMachine(l *lab) {
	l.fetchExample("shop")
	_, instances, _ := strings.Cut(l.page("../build/go-programs.md"), "```sh\n")
	instances, _, _ = strings.Cut(instances, "```")
	for line := range strings.Lines(l.guide("../build/durable-ids.md", "Run the shop") + instances) {
		if start, ok := strings.CutSuffix(line, " &\n"); ok {
			l.run("laptop", "HOME=$PWD "+start+" >> shop.log 2>&1 &")
			continue
		}
		call, output, _ := strings.Cut(line, " # ")
		l.await("laptop", strings.Replace(call, "curl", "curl -s", 1), "^"+regexp.QuoteMeta(strings.TrimRight(output, "…\n")))
	}
}

func shopOnMachines(l *lab) {
	l.deployOnMachines("shop")
	l.placeOrders("d")
	l.run("laptop", l.deployStep("shop", "Deploy to the machines"))
	l.finishOrders("b")
}

func shopInPods(l *lab) {
	l.deployInPods("shop")
	l.placeOrders("pod-0")
	l.run("laptop", l.deployStep("shop", "Deploy and scale the guests")+"kubectl rollout status deployment/shop")
	l.run("laptop", l.deployStep("shop", "Restart the nodes"))
	l.finishOrders("pod-1")
}
