package storetest

import (
	"bufio"
	"fmt"
	"net/http"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// A copy that has just been opened may lack the first message, but not for longer than it exists.
func TestNewCopyHasNotLagged(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		began := time.Now()
		c.Start(3, testcluster.KeepLease)
		if _, err := c.Admin.Send(t.Context(), admin.SendRequest{Kind: "user", To: "bob", Payload: new("hi"), Keep: true}); err != nil {
			t.Fatal(err)
		}
		wait.For(t, "three complete copies", func() error {
			status, err := c.Admin.StoreStatus(t.Context())
			if err != nil {
				return err
			}
			complete := 0
			for _, n := range status.Nodes {
				if behind, age := time.Duration(n.BehindMS)*time.Millisecond, time.Since(began); behind > age {
					t.Errorf("%s has lagged for %v in a cluster that is %v old", n.Name, behind, age)
				}
				if n.Copy && n.Lag == 0 {
					complete++
				}
			}
			if complete < 3 {
				return fmt.Errorf("%+v", status.Nodes)
			}
			return nil
		})
	})
}

func TestStalledCallDoesNotFailTheStop(t *testing.T) {
	tier.CI(t, "waits for the call to be cut off")
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		conn, err := c.DialContext(c.Ctx, "tcp", n.Addrs().Admin)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "POST /v1/messages HTTP/1.1\r\nHost: %s\r\n"+
			"Content-Type: application/json\r\nContent-Length: 100\r\nExpect: 100-continue\r\n\r\n", n.Addrs().Admin)
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || answer.StatusCode != http.StatusContinue {
			t.Fatalf("the node does not wait for the body: %+v, %v", answer, err)
		}
		if err := n.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
