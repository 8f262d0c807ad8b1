package pythontest

import (
	"path/filepath"
	"testing"

	"imroute/node/datadir"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/testpython"
)

// JSON needs six bytes for each character of the text. "Offline" shows that the node has accepted a message.
const largestPayload = `
import pathlib, sys, imroute
with imroute.Client(sys.argv[1], pathlib.Path(sys.argv[2]).read_text(), timeout=120) as client:
    for payload in "\x01" * (16 << 20), b"\xff" * (16 << 20):
        assert client.send_live(imroute.direct("shop", "offline"), payload) is False`

func TestLargestPayload(t *testing.T) {
	testpython.Interpreter(t)
	cfg := testcluster.Config(t)
	cfg.Dev, cfg.MaxPayload = false, 16<<20
	addr := testcluster.StartNode(t, cfg).Addrs().Admin
	key := filepath.Join(cfg.Data, string(datadir.AdminTok))
	if err := testpython.Example(t, root, nil, "-c", largestPayload, addr, key).Run(); err != nil {
		t.Fatal(err)
	}
}
