package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// npmFiles maps the files of the npm package to their sources, from the root of the module.
var npmFiles = map[string]string{
	"imroute.js":   "node/web/imroute.js",
	"imroute.d.ts": "node/web/imroute.d.ts",
	"README.md":    "node/web/sdk/README.md",

	"ai/index.js":     "node/web/ai/index.js",
	"ai/index.d.ts":   "node/web/ai/index.d.ts",
	"ai/chunks.js":    "node/web/ai/chunks.js",
	"ai/messages.js":  "node/web/ai/messages.js",
	"ai/parts.js":     "node/web/ai/parts.js",
	"ai/questions.js": "node/web/ai/questions.js",
	"ai/react.js":     "node/web/ai/react.js",
	"ai/react.d.ts":   "node/web/ai/react.d.ts",

	"holder/index.js":      "node/web/holder/index.js",
	"holder/index.d.ts":    "node/web/holder/index.d.ts",
	"holder/acks.js":       "node/web/holder/acks.js",
	"holder/check.js":      "node/web/holder/check.js",
	"holder/connection.js": "node/web/holder/connection.js",
	"holder/due.js":        "node/web/holder/due.js",
	"holder/failures.js":   "node/web/holder/failures.js",
	"holder/gaps.js":       "node/web/holder/gaps.js",
	"holder/held.js":       "node/web/holder/held.js",
	"holder/holding.js":    "node/web/holder/holding.js",
	"holder/keys.js":       "node/web/holder/keys.js",
	"holder/kind.js":       "node/web/holder/kind.js",
	"holder/lease.js":      "node/web/holder/lease.js",
	"holder/logins.js":     "node/web/holder/logins.js",
	"holder/mailbox.js":    "node/web/holder/mailbox.js",
	"holder/seen.js":       "node/web/holder/seen.js",
	"holder/signer.js":     "node/web/holder/signer.js",
	"holder/slot.js":       "node/web/holder/slot.js",
	"holder/turns.js":      "node/web/holder/turns.js",
	"holder/uplinks.js":    "node/web/holder/uplinks.js",
	"holder/work.js":       "node/web/holder/work.js",
}

// writeNPM writes the JavaScript SDK into the folder out, as "npm pack" would, and returns the
// file's name. root is the root of the module.
func writeNPM(root, version, out string) (name string, err error) {
	version = npmVersion(version)
	files := map[string][]byte{}
	if files["package.json"], err = npmManifest(version); err != nil {
		return "", err
	}
	for file, source := range npmFiles {
		if files[file], err = os.ReadFile(filepath.Join(root, source)); err != nil {
			return "", err
		}
	}
	name = "imroute-" + version + ".tgz"
	return name, archiveFiles(filepath.Join(out, name), "package", files, writeTar)
}

func npmManifest(version string) ([]byte, error) {
	// A struct, because resolvers take the first condition that fits.
	type conditions struct {
		Types   string `json:"types"`
		Default string `json:"default"`
	}
	optional := map[string]bool{"optional": true}
	return json.MarshalIndent(map[string]any{
		"name":        "imroute",
		"version":     version,
		"description": "The imroute client for browsers, React Native and Node.js: messages, groups, presence and stored conversations",
		"type":        "module",
		"main":        "./imroute.js",
		"types":       "./imroute.d.ts",
		"exports": map[string]any{
			".":              conditions{"./imroute.d.ts", "./imroute.js"},
			"./ai":           conditions{"./ai/index.d.ts", "./ai/index.js"},
			"./ai/react":     conditions{"./ai/react.d.ts", "./ai/react.js"},
			"./holder":       conditions{"./holder/index.d.ts", "./holder/index.js"},
			"./package.json": "./package.json",
		},
		// Any version: a range would make npm refuse apps that have another one and never import imroute/ai.
		"peerDependencies":     map[string]string{"ai": "*", "@ai-sdk/react": "*", "react": "*"},
		"peerDependenciesMeta": map[string]any{"ai": optional, "@ai-sdk/react": optional, "react": optional},
		"engines":              map[string]string{"node": ">=26"},
	}, "", "  ")
}

var digits = regexp.MustCompile(`^\d+$`)

// npmVersion returns a semantic version. npm drops what follows a plus sign, so commits after a
// release become a pre-release part: v1.2.3-4-gabc is 1.2.3-4.gabc. version must be numbered.
func npmVersion(version string) string {
	m := described.FindStringSubmatch(version)
	release, rest := []string{"0", "0", "0"}, m[2]+m[3]
	for i, number := range strings.Split(m[1], ".") {
		release[i] = strings.TrimLeft(number[:len(number)-1], "0") + number[len(number)-1:]
	}
	parts := strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune("-+.", r) })
	for i, part := range parts {
		if len(part) > 1 && part[0] == '0' && digits.MatchString(part) {
			parts[i] = "g" + part // a commit such as 0123456: numbers must not begin with 0
		}
	}
	return strings.TrimSuffix(strings.Join(release, ".")+"-"+strings.Join(parts, "."), "-")
}
