// Package s3test runs SeaweedFS as an S3 server on loopback, for tests.
package s3test

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// The server's only bucket and user.
const (
	Bucket    = "acme-backups"
	AccessKey = "test-access-key"
	SecretKey = "test-secret-key"
)

const users = `{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
	"credentials": [{"accessKey": "` + AccessKey + `", "secretKey": "` + SecretKey + `"}]}]}`

// Start returns the variables with which clients reach a server that runs until the test ends.
// It delays further uploads until it has run for 15 seconds.
func Start(t *testing.T) map[string]string {
	t.Helper()
	tier.Long(t, "starts an S3 server")
	if _, err := exec.LookPath("weed"); err != nil {
		t.Skip("SeaweedFS is missing: `make tools` installs it where there is micromamba")
	}
	addr := launch(t)
	transport, _ := minio.DefaultTransport(false)
	defer transport.CloseIdleConnections()
	client, err := minio.New(addr, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Transport: transport, MaxRetries: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the S3 server stores an object", func() error {
		_ = client.MakeBucket(t.Context(), Bucket, minio.MakeBucketOptions{}) // an earlier try may have made it
		_, err := client.PutObject(t.Context(), Bucket, "probe", strings.NewReader("x"), 1, minio.PutObjectOptions{})
		return err
	})
	return map[string]string{
		"AWS_ACCESS_KEY_ID": AccessKey, "AWS_SECRET_ACCESS_KEY": SecretKey, "AWS_ENDPOINT_URL": "http://" + addr,
	}
}

func launch(t *testing.T) (addr string) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "users.json"), []byte(users), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{
		"-logtostderr", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.peers=none", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=1MiB",
		"-s3", "-s3.config=users.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock",
	}
	ports := freePorts(t, 8)
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, ports[2*i]), fmt.Sprintf("-%s.port.grpc=%d", part, ports[2*i+1]))
	}
	var log strings.Builder
	server := exec.CommandContext(t.Context(), "weed", args...)
	server.Dir, server.Env, server.Stderr = dir, []string{"HOME=" + dir, "TMPDIR=" + dir}, &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _ = server.Wait(); t.Failed() {
			t.Logf("the S3 server's log ends:\n%s", log.String()[max(log.Len()-2000, 0):])
		}
	})
	return fmt.Sprint("127.0.0.1:", ports[0])
}

// freePorts stays below the ports that the system and other tests give out, because the server takes
// seconds to bind all of its own. The first port of a block is held to reserve the block.
func freePorts(t *testing.T, n int) (ports []int) {
	listen := func(port int) (net.Listener, error) { return net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)) }
	wait.For(t, "a block of free ports", func() error {
		first := 6100 + rand.N(50)*(n+1)
		reservation, err := listen(first)
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = reservation.Close() })
		ports = nil
		for port := first + 1; port <= first+n; port++ {
			l, err := listen(port)
			if err != nil {
				return err
			}
			_ = l.Close()
			ports = append(ports, port)
		}
		return nil
	})
	return ports
}
