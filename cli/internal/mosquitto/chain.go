package mosquitto

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"

	"imroute/node/textfile"
)

// chainsOf returns the lines from whose files Mosquitto may complete a listener's certificate chain. OpenSSL
// does that if certfile has a single certificate. A file that cannot be read here counts as needed.
func (b *broker) chainsOf(l *listener) (lines []line) {
	if own, _ := readCertificates(b.pathOf(l.options["certfile"])); !l.encrypted() || len(own) > 1 {
		return nil
	}
	for _, option := range []line{l.options["cafile"], l.options["capath"]} {
		if option.given() && mayHaveIntermediate(b.pathOf(option)) {
			lines = append(lines, option)
		}
	}
	return lines
}

// mayHaveIntermediate looks at a file or a folder.
func mayHaveIntermediate(path string) bool {
	entries, err := os.ReadDir(path)
	var all []*x509.Certificate
	if err != nil {
		all, err = readCertificates(path)
	}
	for _, entry := range entries {
		some, _ := readCertificates(filepath.Join(path, entry.Name())) // the folder may hold keys and subfolders too
		all = append(all, some...)
	}
	return err != nil || slices.ContainsFunc(all, func(c *x509.Certificate) bool {
		return c.IsCA && !bytes.Equal(c.RawIssuer, c.RawSubject)
	})
}

func readCertificates(file string) (all []*x509.Certificate, err error) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil, err
	}
	text, err := textfile.Read(file, maxFile)
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all, err
}
