package main

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const pythonSource = "node/admin/python"

// The wheel is written here so that a release needs only Go. TestPythonPackage compares it with what
// pip builds from pyproject.toml.
const (
	wheelMetadata = `Metadata-Version: 2.1
Name: imroute
Version: %s
Summary: The imroute client for back ends: tokens, messages, rooms, streamed messages and the feed
Requires-Python: >=3.15
Requires-Dist: aiohttp>=3.12,<4
Description-Content-Type: text/markdown

%s`
	wheelFormat = "Wheel-Version: 1.0\nGenerator: imroute\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
)

// writeWheel is the sdkWriter of the Python package.
func writeWheel(root, version, out string) (name string, err error) {
	version = pythonVersion(version)
	files, err := wheelFiles(filepath.Join(root, pythonSource), version)
	if err != nil {
		return "", err
	}
	name = "imroute-" + version + "-py3-none-any.whl"
	return name, archiveFiles(filepath.Join(out, name), "", files, writeZip)
}

func wheelFiles(source, version string) (map[string][]byte, error) {
	readme, err := os.ReadFile(filepath.Join(source, "README.md"))
	if err != nil {
		return nil, err
	}
	modules, err := filepath.Glob(filepath.Join(source, "imroute", "*.py"))
	if err != nil {
		return nil, err
	}
	info := "imroute-" + version + ".dist-info/"
	files := map[string][]byte{
		"imroute/py.typed": nil,
		info + "METADATA":  fmt.Appendf(nil, wheelMetadata, version, readme),
		info + "WHEEL":     []byte(wheelFormat),
	}
	for _, module := range modules {
		if files[path.Join("imroute", filepath.Base(module))], err = os.ReadFile(module); err != nil {
			return nil, err
		}
	}
	var record []byte
	for _, name := range slices.Sorted(maps.Keys(files)) {
		sum := sha256.Sum256(files[name])
		record = fmt.Appendf(record, "%s,sha256=%s,%d\n", name, base64.RawURLEncoding.EncodeToString(sum[:]), len(files[name]))
	}
	files[info+"RECORD"] = append(record, info+"RECORD,,\n"...)
	return files, nil
}

// pythonVersion returns a version as PEP 440 has them: v1.2.3-4-gabc is 1.2.3.dev0+4.gabc.
func pythonVersion(version string) string {
	release, rest, isEarly := strings.Cut(npmVersion(version), "-")
	if !isEarly {
		return release
	}
	return release + ".dev0+" + strings.ToLower(rest)
}
