package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// restateTable compares the example docs/examples/counters with the same counter on Restate. Callers use HTTP on both sides.
func restateTable() table {
	t := rateTable("restate", func() []rateRow {
		ours, theirs := shared(exampleCounters), shared(restateCounters)
		row := func(name, prefix string, callers, counters int) rateRow {
			return rateRow{name, webCounterSide(ours, prefix, callers, counters), "Restate", webCounterSide(theirs, prefix, callers, counters)}
		}
		return []rateRow{
			row("1,000 counters over HTTP, 256 callers", "many", 256, 1000),
			row("one counter over HTTP, one caller", "lone", 1, 1),
			row("one counter over HTTP, 64 callers", "hot", 64, 1),
		}
	}, restateVersion)
	return withLongTurns(t)
}

// webCounters is a cluster whose counters add one at each POST, and answer with the count.
type webCounters struct {
	web     *http.Client
	urls    []string // one for each node, with %s for the counter's name
	servers processes
}

func newWebClient(r *rig, t *http.Transport) *http.Client {
	t.MaxIdleConnsPerHost = 256
	r.atStop(t.CloseIdleConnections)
	return &http.Client{Timeout: patience, Transport: t}
}

// post returns the answer to a request with a body in JSON, or with none.
func post(web *http.Client, url, body string) (string, error) {
	req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := web.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s: %s: %.300s", url, resp.Status, answer)
	}
	return string(answer), err
}

func (w webCounters) add(node int, name string) (int64, error) {
	answer, err := post(w.web, fmt.Sprintf(w.urls[node%len(w.urls)], name), "")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(answer), 10, 64)
}

// awaitCounts waits until each node can count.
func (w webCounters) awaitCounts() error {
	return inParallel(len(w.urls), 1, func(node int) error {
		return eventually(func() error {
			_, err := w.add(node, "ready")
			return err
		})
	})
}

// webCounterSide fails if a count is not above one that was returned before its call began.
func webCounterSide(cluster func(*rig) (webCounters, error), prefix string, callers, counters int) side {
	return callersOf(func(r *rig) (operation, error) {
		w, err := cluster(r)
		if err != nil {
			return nil, err
		}
		r.servers = w.servers
		seen := make([]atomic.Int64, counters)
		add := func(node, counter int) error {
			before := seen[counter].Load()
			count, err := w.add(node, fmt.Sprint(prefix, counter))
			if err == nil && count <= before {
				return fmt.Errorf("counter %s%d has returned %d after %d", prefix, counter, count, before)
			}
			seen[counter].Store(count)
			return err
		}
		err = inParallel(counters, opensAtOnce, func(i int) error { return add(i, i) })
		return func(_ context.Context, caller int) error {
			return add(caller+rand.IntN(serverCount), rand.IntN(counters))
		}, err
	})(callers)
}

func exampleCounters(r *rig) (w webCounters, _ error) {
	program, err := r.build("../../../docs/examples/counters")
	if err != nil {
		return w, err
	}
	meshes := freeMeshes()
	for _, mesh := range meshes {
		data, err := r.folder()
		if err != nil {
			return w, err
		}
		listen := freeAddr()
		cmd := exec.Command(program, "-listen", listen, "-mesh", mesh, "-join", strings.Join(meshes, ","), "-data", data)
		cmd.Env = append(os.Environ(), "IMROUTE_SECRET=only for a comparison on loopback")
		if err := r.run(cmd, os.Kill); err != nil {
			return w, err
		}
		w.urls = append(w.urls, "http://"+listen+"/%s")
	}
	time.Sleep(votesWait) // the store then begins with three replicas
	w.web, w.servers = newWebClient(r, &http.Transport{}), r.servers
	return w, w.awaitCounts()
}

// Like imroute, Restate syncs each write to two of three disks. It keeps no journal of a call that has ended. The ports
// are free, because the nodes have a network of their own.
const restateConfig = `
cluster-name = "compare"
node-name = "n%[1]d"
base-dir = "data"
auto-provision = %[2]t
default-replication = 2
default-num-partitions = 6
default-journal-retention = "0s"
rocksdb-total-memory-size = "1 GiB"
disable-telemetry = true
log-filter = "warn"
listen-mode = "tcp"
bind-ip = "127.0.0.1"
advertised-host = "127.0.0.1"
bind-port = 512%[1]d

[metadata-client]
addresses = ["http://127.0.0.1:5121", "http://127.0.0.1:5122", "http://127.0.0.1:5123"]

[admin]
bind-port = 907%[1]d

[ingress]
bind-port = 808%[1]d
`

const (
	restateAdmin   = "http://127.0.0.1:9071"
	restateCounter = "http://127.0.0.1:808%d/restate/call/Counter/%%s/Add"
	restateService = "127.0.0.1:9080"
)

func restateServer() (string, error) {
	path, err := exec.LookPath("restate-server")
	if err != nil {
		return "", fmt.Errorf("this table needs \"make tools-restate\": %w", err)
	}
	return path, nil
}

// restateVersion also shows early whether the table can run.
func restateVersion() (line string, _ error) {
	var r rig
	defer r.stop()
	server, missing := restateServer()
	network, err := r.isolatedNetwork()
	if err := errors.Join(missing, err); err != nil {
		return "", err
	}
	err = network.inside(func() (err error) {
		line, err = firstLine(server, "--version")
		return err
	})
	return strings.Replace(line, "restate-server", "Restate", 1), err
}

// restateCounters starts three nodes and the service in the folder restate. They get a network of their own, because the
// server tries to reach the internet even without telemetry.
func restateCounters(r *rig) (w webCounters, _ error) {
	server, missing := restateServer()
	service, unbuilt := r.program("restate")
	dir, noFolder := r.folder()
	network, err := r.isolatedNetwork()
	if err := errors.Join(missing, unbuilt, noFolder, err); err != nil {
		return w, err
	}
	commands := []*exec.Cmd{exec.Command(service, "-listen", restateService)}
	for i := 1; i <= serverCount; i++ {
		config := filepath.Join(dir, fmt.Sprint(i, ".toml"))
		if err := os.WriteFile(config, fmt.Appendf(nil, restateConfig, i, i == 1), 0o600); err != nil {
			return w, err
		}
		commands = append(commands, exec.Command(server, "--config-file", config))
		w.urls = append(w.urls, fmt.Sprintf(restateCounter, i))
	}
	for _, cmd := range commands {
		cmd.Dir, cmd.Env = dir, []string{} // without the proxies and settings of the environment
		if err := network.inside(func() error { return r.run(cmd, os.Kill) }); err != nil {
			return w, err
		}
	}
	w.web, w.servers = newWebClient(r, &http.Transport{DialContext: network.dial}), r.servers
	time.Sleep(votesWait) // the nodes form their cluster, and divide the partitions
	err = eventually(func() error {
		_, err := post(w.web, restateAdmin+"/deployments", fmt.Sprintf(`{"uri":"http://%s"}`, restateService))
		return err
	})
	if err != nil {
		return w, err
	}
	return w, w.awaitCounts()
}
