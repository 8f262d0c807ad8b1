package cli

import (
	"fmt"
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"go.uber.org/goleak"

	"imroute/cli/kit"
	"imroute/docs/examples/d1http"
)

func TestMain(m *testing.M) {
	testscript.Main(leakChecked{m}, map[string]func(){
		"imctl":    func() { os.Exit(Main(os.Args[1:], kit.System())) },
		"page":     pageMain,
		"device":   deviceMain,
		"cert":     certMain,
		"flood":    floodMain,
		"load":     loadMain,
		"deployed": deployedMain,
		"queries":  queriesMain,
		"d1http":   func() { os.Exit(d1http.Main(os.Args[1:])) }, // the example of that name
	})
}

type leakChecked struct{ m *testing.M }

func (l leakChecked) Run() int {
	code := l.m.Run()
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintln(os.Stderr, "leaked:", err)
			return 1
		}
	}
	return code
}
