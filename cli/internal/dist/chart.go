package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// chartFolder has the Helm chart, from the root of the module.
const chartFolder = "cli/deploy/chart"

// writeChart writes the chart into the folder out, as "helm package" would, and returns the file's name.
func writeChart(root, version, out string) (name string, err error) {
	chart, files := os.DirFS(filepath.Join(root, chartFolder)), map[string][]byte{}
	err = fs.WalkDir(chart, ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[path], err = fs.ReadFile(chart, path)
		}
		return err
	})
	if err != nil {
		return "", err
	}
	tag := strings.ReplaceAll(version, "+", "-") // of the image, as "imctl deploy" writes it
	versions := strings.NewReplacer("version: 0.0.0-dev", "version: "+npmVersion(version), "appVersion: dev", "appVersion: "+strconv.Quote(tag))
	files["Chart.yaml"] = []byte(versions.Replace(string(files["Chart.yaml"])))
	name = "imroute-chart-" + npmVersion(version) + ".tgz"
	return name, archiveFiles(filepath.Join(out, name), "imroute", files, writeTar)
}
