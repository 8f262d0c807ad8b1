package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

const dartSource = "node/client/dart"

var pubspecVersion = regexp.MustCompile(`(?m)^version: .*$`)

// writeDart is the sdkWriter of the Dart package. Its one folder serves as a path dependency.
func writeDart(root, version, out string) (name string, err error) {
	version = npmVersion(version) // pub has semantic versions too
	source, files := os.DirFS(filepath.Join(root, dartSource)), map[string][]byte{}
	for _, part := range []string{"pubspec.yaml", "analysis_options.yaml", "README.md", "lib", "example"} {
		err := fs.WalkDir(source, part, func(file string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				files[file], err = fs.ReadFile(source, file)
			}
			return err
		})
		if err != nil {
			return "", err
		}
	}
	files["pubspec.yaml"] = pubspecVersion.ReplaceAllLiteral(files["pubspec.yaml"], []byte("version: "+version))
	name = "imroute-dart-" + version + ".tar.gz"
	return name, archiveFiles(filepath.Join(out, name), "imroute", files, writeTar)
}
