package cli

import (
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
)

// TestWholeCommandLine checks features that need the complete program: help topics, completion,
// and commands of several packages.
func TestWholeCommandLine(t *testing.T) {
	for _, c := range []struct {
		args     string
		code     int
		out, err string // expected parts of the output
	}{
		{"help exit-codes", kit.ExitOK, "4  no quorum", ""},
		{"help environment", kit.ExitOK, "IMCTL_ADDR", ""},
		{"completion bash", kit.ExitOK, "__start_imctl", ""},
		{"completion tcsh", kit.ExitError, "", `unknown command "tcsh" for "imctl completion"`},
		{"dev --nodes 0", kit.ExitError, "", "want 1 to 15"},
		{"status", kit.ExitError, "", `did you mean "imctl cluster status"`},
		{"health", kit.ExitError, "", `did you mean "imctl cluster health"?`},
		{"ps", kit.ExitError, "", `did you mean "imctl node list"?`},
		{"nodes", kit.ExitError, "", `did you mean "imctl node list"?`},
		{"list", kit.ExitError, "", `"imctl node list"`},
		{"join", kit.ExitError, "", `did you mean "imctl node start"?`},
		{"cluster init", kit.ExitError, "", "imctl node start --name n1 --data DIR --bootstrap"},
		{"cluster create --name n1", kit.ExitError, "", "--bootstrap"},
		{"node add n4", kit.ExitError, "", "imctl cluster token create"},
		{"raft init", kit.ExitError, "", `"imctl raft --help" lists the commands`},
		{"__complete node start --log-level ", kit.ExitOK, "debug\ninfo\nwarn\nerror\n", ""},
		{"__complete api key create --scope send,", kit.ExitOK, "send,presence\n", ""},
		{"stattus", kit.ExitError, "", `did you mean "imctl cluster status"`},
		{"rout get bob", kit.ExitError, "", `unknown command "rout" for "imctl"` + "\nhint: did you mean \"imctl route\"?"},
		{"client snd --to bob hi", kit.ExitError, "", `unknown command "snd" for "imctl client"` + "\nhint: did you mean \"imctl client send\"?"},
		{"client --to bob", kit.ExitError, "", "unknown flag: --to"},
	} {
		t.Run(c.args, func(t *testing.T) {
			w := clitest.NewWorld(t, commands)
			code, out, errs := w.Run(strings.Split(c.args, " ")...)
			if code != c.code || !strings.Contains(out, c.out) || !strings.Contains(errs, c.err) {
				t.Errorf("exit code %d, want %d\nstdout:\n%s\nstderr:\n%s\nwant %q and %q in them", code, c.code, out, errs, c.out, c.err)
			}
		})
	}
}
