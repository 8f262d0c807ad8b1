package serve

import (
	"context"
	"log/slog"
	"os"

	"imroute/mesh/wire"
	"imroute/node"
)

// server is a running node, as "node start" uses it.
type server interface {
	Open(ctx context.Context) error
	Wait() error
	StepDown(ctx context.Context) error // moves clients and leadership to other nodes
	Close(ctx context.Context) error
	Reload() // reads the files that flags name again
	Ready() <-chan struct{}
	Addrs() wire.Addrs
	Bound() wire.Addrs // the addresses it listens at; valid after Open
	ClusterID() string // valid after Open
	Name() string      // valid after Open
	Dev() bool         // the mode of the cluster; valid after Open

	BindProblems() map[int]string // final once it is ready
	WhyNotReady() string          // why it takes no clients although Ready is closed, or ""
}

// serverStarter makes a server without starting it.
type serverStarter func(s settings, log *slog.Logger) (server, error)

// defaultBinds are the addresses that a node listens at by default.
var defaultBinds = func() wire.Addrs {
	d := node.DefaultConfig()
	return wire.Addrs{Mesh: d.Mesh.Bind, ClientTCP: d.ClientTCP.Bind, ClientWS: d.ClientWS.Bind, Admin: d.Admin.Bind}
}()

// startNode makes a node. Package node chooses the defaults of empty settings.
func startNode(s settings, log *slog.Logger) (server, error) {
	n, err := node.New(s.nodeConfig(), log)
	if err != nil {
		return nil, err
	}
	return nodeServer{n}, nil
}

type nodeServer struct{ *node.Node }

func (s nodeServer) BindProblems() map[int]string { return s.Node.BindProblems() }

func (s nodeServer) WhyNotReady() string { return s.Node.WhyNotReady() }

// ballast delays garbage collection. Its 32 MiB are never written, so they use no RAM. The
// collector runs when the heap has doubled. A small heap doubles several times while the clients of
// a dead node log in, and each collection delays messages: it scans all stacks, and allocating
// goroutines must help.
var ballast []byte

const ballastBytes = 32 << 20

// takeBallast allocates the ballast for the rest of the process, unless the user set GOGC or
// GOMEMLIMIT.
func takeBallast() {
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" && ballast == nil {
		ballast = make([]byte, ballastBytes)
	}
}
