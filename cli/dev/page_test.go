package dev

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

// ask sends a request to the page of d. headers are names and values in turn.
func (d *runningDev) ask(t *testing.T, method, path string, headers ...string) (status int, body string) {
	t.Helper()
	page := regexp.MustCompile(`Start here.* (http://\S+)/`).FindStringSubmatch(d.out.String())
	if page == nil {
		t.Fatalf("no page in:\n%s", d.out.String())
	}
	r, err := http.NewRequestWithContext(t.Context(), method, page[1]+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if host := r.Header.Get("Host"); host != "" {
		r.Host = host
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

func (d *runningDev) expect(t *testing.T, method, path string, status int, part string) {
	t.Helper()
	if got, body := d.ask(t, method, path); got != status || !strings.Contains(body, part) {
		t.Fatalf("%s %s: %d %s, want %d with %q", method, path, got, body, status, part)
	}
}

func TestPageOutlivesAllNodes(t *testing.T) {
	d := startDev(t, ports.Base(t), "ok")
	d.ready(t, "")
	for _, name := range []string{"n1", "n2"} {
		d.expect(t, "GET", "/v1/cluster", http.StatusOK, `"voters":3`)
		d.expect(t, "POST", "/dev/nodes/"+name+"/kill", http.StatusOK, `"name":"`+name+`","state":"stopped","buttons":["start"]`)
	}
	crash(d.cluster.Nodes[2])
	wait.Until(t, "the report", d.logged("dev | start it again with"))
	d.expect(t, "GET", "/", http.StatusOK, "<title>imroute dev</title>")
	d.expect(t, "GET", "/v1/cluster", http.StatusServiceUnavailable, "no node is running")
	d.expect(t, "POST", "/dev/nodes", http.StatusConflict, "no node is running")
	d.expect(t, "POST", "/dev/nodes/n2/kill", http.StatusConflict, "cannot kill n2, which is stopped")
	d.expect(t, "POST", "/dev/nodes/n4/start", http.StatusConflict, "has not started a node")

	d.expect(t, "POST", "/dev/nodes/n2/start", http.StatusOK, "n2")
	wait.Until(t, "n2", func() bool {
		status, _ := d.ask(t, "GET", "/v1/cluster")
		return status == http.StatusOK
	})
	d.expect(t, "POST", "/dev/nodes", http.StatusOK, `"name":"n4","state":"running"`)
	wait.Until(t, "the join", d.logged("n4 | level=INFO msg=up join=["+d.cluster.Nodes[1].Mesh+"] token=secret-token bootstrap=false"))
	d.end(t)
}

func TestPausedNodeIsAvoidedAndStopsInOrder(t *testing.T) {
	if !canPause {
		t.Skip("this system cannot pause a process")
	}
	d := startDev(t, ports.Base(t), "ok")
	d.ready(t, "")
	d.expect(t, "POST", "/dev/nodes/n1/pause", http.StatusOK, `"name":"n1","state":"paused","buttons":["kill","resume"]`)
	d.expect(t, "GET", "/v1/cluster", http.StatusOK, `"voters":3`)
	d.end(t)
	if d.logged("killing them")() {
		t.Error(d.errs.String())
	}
}

func TestPageDoesNotReturnToAResumedNode(t *testing.T) {
	if !canPause {
		t.Skip("this system cannot pause a process")
	}
	d := startDev(t, ports.Base(t), "ok")
	d.ready(t, "")
	d.expect(t, "GET", "/v1/folder", http.StatusOK, "n1")
	for _, button := range []string{"pause", "resume"} {
		d.expect(t, "POST", "/dev/nodes/n1/"+button, http.StatusOK, "n1")
		d.expect(t, "GET", "/v1/folder", http.StatusOK, "n2")
	}
	d.end(t)
}

func TestNoOtherSitePressesAButton(t *testing.T) {
	d := startDev(t, ports.Base(t), "ok")
	d.ready(t, "")
	for _, headers := range [][]string{
		{"Sec-Fetch-Site", "cross-site"},
		{"Sec-Fetch-Site", "same-site"}, // another port of this machine
		{"Origin", "http://example.org"},
		{"Origin", "null"},
		{"Host", "example.org", "Origin", "http://example.org", "Sec-Fetch-Site", "same-origin"},
	} {
		for _, path := range []string{"/dev/nodes/n1/kill", "/dev/nodes", "/v1/nodes/n1/drain", "/admin/v1/nodes/n1/drain"} {
			if status, body := d.ask(t, "POST", path, headers...); status != http.StatusForbidden {
				t.Errorf("%s with %q: %d %s", path, headers, status, body)
			}
		}
	}
	d.expect(t, "GET", "/dev/nodes/n1/kill", http.StatusMethodNotAllowed, "")
	if _, body := d.ask(t, "GET", "/dev/nodes"); strings.Count(body, `"running"`) != 3 || strings.Contains(body, "n4") {
		t.Error(body)
	}
	d.end(t)
}
