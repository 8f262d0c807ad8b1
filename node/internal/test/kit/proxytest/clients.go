package proxytest

import (
	"bufio"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"imroute/testdata/kit/wait"
)

// Silent accepts connections and never answers, as an inner address may look from outside.
func Silent(t testing.TB) *net.TCPListener {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// pagesScript logs clients of the browser SDK in, and prints a line when all are online.
const pagesScript = `import { Client } from "./imroute.mjs";
const [addr, token, ...ids] = process.argv.slice(2);
await Promise.all(ids.map((client) => {
  const page = new Client({ addrs: [addr], client, token });
  page.on("message", () => {}); // without a listener, messages wait and are not acknowledged
  return page.connect();
}));
console.log("online");`

// OpenPages connects clients of the browser SDK that know only the proxy, until the test ends.
func (p Proxy) OpenPages(t testing.TB, token string, ids []string) {
	t.Helper()
	var module []byte
	wait.For(t, "the browser SDK", func() (err error) { // HAProxy uses a node until its first check, which may fail
		module, err = p.sdk()
		return err
	})
	dir := t.TempDir()
	writeFiles(t, dir, map[string][]byte{"imroute.mjs": module, "pages.mjs": []byte(pagesScript)})
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command(Need(t, "node"), append([]string{"pages.mjs", p.WebSocket(), token}, ids...)...)
	cmd.Dir, cmd.Stdout, cmd.Env = dir, in, append(os.Environ(), "NODE_TLS_REJECT_UNAUTHORIZED=0")
	background(t, cmd)
	_ = in.Close() // the program has its own copy
	_ = out.SetReadDeadline(time.Now().Add(patience))
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("the pages did not log in: %v", err)
	}
}
