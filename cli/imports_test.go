package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// TestImportRules checks the allowed imports between packages.
func TestImportRules(t *testing.T) {
	out, err := exec.Command("go", "list", "-json=ImportPath,Imports,TestImports,XTestImports", "imroute/...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	type pkg struct {
		ImportPath                         string
		Imports, TestImports, XTestImports []string
	}
	// The allowed imports of a package and of the packages below it. The longest matching prefix
	// applies. Every package may import mesh/wire, and those of a node also internal/base/backoff, internal/base/fair,
	// internal/base/walltime, dial, textfile, internal/api/refusal and internal/base/netconn. Parts of a node may import only parts further down in this list.
	all := []string{"imroute/"}
	allowed := map[string][]string{
		"imroute/cli":           {"imroute/node", "imroute/cli", "imroute/testdata/d1http", "imroute/testdata/ports", "imroute/testdata/tier", "imroute/testdata/wait"},
		"imroute/node/nodetest": all,
		"imroute/node/internal": all,
		"imroute/node":          all,
		"imroute/node/ops": parts(
			"internal/api/chat", "internal/front", "internal/history/removed", "member", "route", "own",
			"lead", "presence", "topic", "quorum", "clock", "admin", "auth", "assign", "gateway",
			"internal/history", "keep", "trace", "internal/api/hour", "internal/routing/everywhere", "internal/access",
			"internal/routing/filter", "internal/front/transports", "internal/mqtt/stored", "internal/history/ledger",
			"internal/mqtt/packet", "internal/history/nostore", "internal/api/apiid", "internal/api/settings",
		),
		"imroute/node/member": parts(
			"route", "own", "quorum", "clock", "datadir", "internal/base/scrub", "discover", "auth",
			"internal/history", "guard", "internal/history/homes", "internal/history/nostore",
			"reload",
		),
		"imroute/node/route":    parts("own", "topic", "quorum", "clock", "trace", "internal/routing/filter", "internal/routing/once"),
		"imroute/node/own":      parts("quorum", "clock", "pace", "internal/routing/succession"),
		"imroute/node/lead":     parts("quorum", "clock", "admin", "internal/history/nostore", "internal/routing/spread", "internal/routing/succession"),
		"imroute/node/quorum":   parts("clock"),
		"imroute/node/topic":    parts("clock"),
		"imroute/node/presence": parts("clock"),
		"imroute/node/hold":     parts("client", "quorum", "clock", "internal/routing/handover", "internal/routing/ondemand"),
		"imroute/node/guest": parts(
			"hold", "own", "quorum", "clock", "discover", "admin",
			"internal/routing/handover", "internal/routing/ondemand", "internal/front/slotmux",
		),
		"imroute/node/local": {"imroute/node", "imroute/node/guest"},
		"imroute/node/keep": parts(
			"datadir", "internal/history/homes", "internal/history/removed", "internal/history",
			"internal/routing/message", "route", "own", "topic", "quorum", "clock", "webhook", "guard", "admin",
			"internal/history/ledger", "internal/history/line", "internal/history/nostore",
		),
		"imroute/node/observe": all,
		"imroute/node/backend": parts("auth", "clock", "presence", "webhook", "internal/routing/message"),
		"imroute/node/clock":   {},
		"imroute/node/trace":   {"imroute/node/clock", "imroute/node/reload"},
		"imroute/node/gateway": {
			"imroute/node/own", "imroute/node/trace", "imroute/node/clock", "imroute/node/auth", "imroute/node/work",
			"imroute/node/recent", "imroute/node/guard", "imroute/node/internal", "imroute/node/reload",
		},
		"imroute/node/client": {
			"imroute/node/internal/routing/handover", "imroute/node/internal/front/slotmux",
			"imroute/node/internal/front/direct", "imroute/node/internal/front/wsconn",
			"imroute/node/internal/front/jsonframe", "imroute/node/recent", "imroute/node/work",
		},
		"imroute/node/webhook": {"imroute/node/admin", "imroute/node/auth", "imroute/node/work", "imroute/node/internal/base/budget"},
		"imroute/node/admin": {
			"imroute/node/internal/api/profiles", "imroute/node/admin",
			"imroute/node/auth", "imroute/node/guard", "imroute/node/work", "imroute/node/reload",
			"imroute/node/internal/front/proxy", "imroute/node/internal/api/apiid",
			"imroute/node/internal/base/budget",
		},
		"imroute/node/auth":     {},
		"imroute/node/passwd":   {},
		"imroute/node/textfile": {},
		"imroute/node/dial":     {},
		"imroute/node/datadir":  {},
		"imroute/node/discover": {"imroute/node/work", "imroute/node/guard"},
		"imroute/node/assign":   {},
		"imroute/node/web":      {"imroute/node/auth"},
		"imroute/node/pace":     {},
		"imroute/node/work":     {},
		"imroute/node/recent":   {},
		"imroute/node/reload":   {"imroute/node/work"},
		"imroute/node/guard":    {},
		"imroute/node/audit":    {},
		"imroute/raftfsm":       {},
		"imroute/raftfsm/store": {},
		"imroute/mesh":          {"imroute/mesh"},
		"imroute/mesh/lane":     {},
		"imroute/mesh/identity": {},
		"imroute/mesh/wire":     {},

		"imroute/node/internal/front/overlapped": {},
		"imroute/node/internal/routing/handover": {},
		"imroute/node/internal/front/slotmux":    {"imroute/node/work"},

		"imroute/node/internal/front": {
			"imroute/node/internal/front/direct", "imroute/node/internal/front/gate",
			"imroute/node/internal/front/overlapped", "imroute/node/auth", "imroute/node/guard",
			"imroute/node/internal/front/proxy", "imroute/node/internal/front/wsconn",
			"imroute/node/internal/front/jsonframe",
		},
		"imroute/node/internal/api/refusal":     {"imroute/node/trace", "imroute/node/recent"},
		"imroute/node/internal/base/backoff":    {},
		"imroute/node/internal/base/netconn":    {},
		"imroute/node/internal/front/direct":    {},
		"imroute/node/internal/front/gate":      {},
		"imroute/node/internal/base/walltime":   {"imroute/node/clock"},
		"imroute/node/internal/base/fair":       {},
		"imroute/node/internal/routing/filter":  {},
		"imroute/node/internal/history/nostore": {"imroute/raftfsm", "imroute/node/datadir"},
		"imroute/node/internal/api/hour":        {},
		"imroute/node/internal/front/wsconn":    {},
		"imroute/node/internal/front/jsonframe": {},

		// The store imports these two, so they must not import a client protocol.
		"imroute/node/internal/routing/message": {},
		"imroute/node/internal/history/ledger": {
			"imroute/node/internal/routing/filter", "imroute/node/internal/history/ledger",
			"imroute/node/internal/routing/message",
		},

		"imroute/node/internal/mqtt/stored": parts(
			"internal/routing/everywhere", "internal/history/removed", "internal/history",
			"internal/routing/message", "clock", "guard", "trace", "internal/routing/filter",
			"internal/history/ledger", "internal/history/line",
		),
		"imroute/node/internal/history/line": parts("internal/history", "clock"),

		"imroute/node/internal/history": parts("admin", "clock", "guard", "internal/history", "internal/history/ledger", "internal/history/nostore"),
		"imroute/node/admin/metrics":    {"imroute/raftfsm/store"},

		"imroute/node/internal/access": {
			"imroute/raftfsm", "imroute/node/auth", "imroute/node/clock", "imroute/node/work",
			"imroute/node/internal/routing/filter", "imroute/node/internal/routing/message",
			"imroute/node/internal/routing/everywhere", "imroute/node/internal/access/accounts",
			"imroute/node/internal/access/acl",
		},
	}
	allowed["imroute/node/admin/server"] = append([]string{"imroute/node/internal/api/chat"}, allowed["imroute/node/admin"]...)
	const store = "imroute/node/internal/history"
	allowed[store+"/embedded"] = append(parts("datadir", "internal/base/scrub"), allowed[store]...)
	allowed["imroute/node/internal/base/scrub"] = []string{"imroute/node/clock"}
	allowed[store+"/postgres"] = allowed[store]
	allowed[store+"/historytest"] = allowed[store]
	allowed[store+"/homes"] = append([]string{store + "/embedded", store + "/postgres"}, allowed[store]...)
	seen := 0
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		seen++
		rule := ""
		for prefix := range allowed {
			if covers(prefix, p.ImportPath) && len(prefix) > len(rule) {
				rule = prefix
			}
		}
		if rule == "" {
			t.Errorf("%s: no rule for this package: give it one here", p.ImportPath)
			continue
		}
		common := []string{"imroute/mesh/wire"}
		if strings.HasPrefix(p.ImportPath, "imroute/node/") {
			common = append(common, "imroute/node/internal/base/backoff", "imroute/node/internal/base/netconn")
			common = append(common, "imroute/node/internal/base/fair", "imroute/node/internal/api/refusal")
			common = append(common, "imroute/node/internal/api/order", "imroute/node/textfile")
			common = append(common, "imroute/node/internal/base/walltime", "imroute/node/dial")
		}
		for _, imp := range p.Imports {
			if strings.HasPrefix(imp, "imroute/") && !allows(allowed[rule], imp) && !allows(common, imp) {
				t.Errorf("%s imports %s, which the rules forbid", p.ImportPath, imp)
			}
			if imp == "imroute/cli/clitest" || strings.HasPrefix(imp, "imroute/node/nodetest") && p.ImportPath != "imroute/node/nodetest" {
				t.Errorf("%s imports test code: %s", p.ImportPath, imp)
			}
		}
	}
	if seen < 10 {
		t.Fatalf("only %d packages were seen", seen)
	}
}

// parts returns packages of a node, plus the packages that all parts may use: table, store,
// mesh and the policy.
func parts(names ...string) []string {
	out := []string{"imroute/raftfsm", "imroute/mesh", "imroute/node/work", "imroute/node/recent", "imroute/node/internal/access"}
	for _, name := range names {
		out = append(out, "imroute/node/"+name)
	}
	return out
}

func allows(rules []string, imp string) bool {
	for _, r := range rules {
		if covers(r, imp) {
			return true
		}
	}
	return false
}

// covers reports whether a name in the rules stands for a package. The folders of node/internal
// group unrelated parts by role, so a name there stands for one package alone.
func covers(name, pkg string) bool {
	if strings.HasPrefix(name, "imroute/node/internal/") {
		return pkg == name
	}
	return pkg == name || strings.HasPrefix(pkg, strings.TrimSuffix(name, "/")+"/")
}
