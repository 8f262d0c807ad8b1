package pythontest

import (
	"path/filepath"
	"testing"

	"imroute/node/datadir"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/testpython"
)

const overTLS = `
import pathlib, sys, imroute, pytest
url, key, ca = sys.argv[1], pathlib.Path(sys.argv[2]).read_text(), pathlib.Path(sys.argv[3])
with imroute.Client(url, key, ca=ca, timeout=120) as client:
    assert client.token("ann")
for timeout in (0.3, 5, 60):  # a stall may use up the short ones
    with imroute.Client(url, key, timeout=timeout) as client, pytest.raises(imroute.Error) as refusal:
        client.token("ann")
    if "CERTIFICATE_VERIFY_FAILED" in str(refusal.value):
        sys.exit()
raise refusal.value`

func TestPrivateAuthority(t *testing.T) {
	testpython.Interpreter(t)
	cfg := testcluster.Config(t)
	cfg.Dev, cfg.AdminTLS.NodeCert = false, true
	url := "https://" + testcluster.StartNode(t, cfg).Addrs().Admin
	key, ca := filepath.Join(cfg.Data, string(datadir.AdminTok)), filepath.Join(cfg.Data, string(datadir.CACert))
	if err := testpython.Example(t, root, nil, "-c", overTLS, url, key, ca).Run(); err != nil {
		t.Fatal(err)
	}
}
