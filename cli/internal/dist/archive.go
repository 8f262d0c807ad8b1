package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

func writeArchive(file, dir string, write func(io.Writer, fs.FS) error) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(write(f, os.DirFS(dir)), f.Close())
}

// archiveFiles writes an archive that has the files in a folder, which may be "".
func archiveFiles(file, folder string, files map[string][]byte, write func(io.Writer, fs.FS) error) error {
	work, err := os.MkdirTemp("", "imroute-sdk-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	for name, content := range files {
		path := filepath.Join(work, folder, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, content, 0o644)); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return writeArchive(file, work, write)
}

func writeZip(w io.Writer, files fs.FS) error {
	z := zip.NewWriter(w)
	return errors.Join(z.AddFS(files), z.Close())
}

// writeTar does not use AddFS, which would record the owner and the modes of the building machine.
func writeTar(w io.Writer, files fs.FS) error {
	compressed := gzip.NewWriter(w)
	t := tar.NewWriter(compressed)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		b, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		h := &tar.Header{Name: name, Size: int64(len(b)), Mode: 0o644, ModTime: info.ModTime()}
		if d.Name() == "imctl" {
			h.Mode = 0o755
		}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		_, err = t.Write(b)
		return err
	})
	return errors.Join(err, t.Close(), compressed.Close())
}
