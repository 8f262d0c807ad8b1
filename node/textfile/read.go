package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// MaxAccountsFile is the limit in bytes of the largest files that people write: those with the passwords or rights of
// about two million MQTT users.
const MaxAccountsFile = 256 << 20

// Read reads a text file that people write: settings, keys, certificates, secrets. It returns UTF-8
// with "\n" as the line end. A file of more than limit bytes is refused without being read to its
// end. An error names the file.
func Read(path string, limit int) ([]byte, error) {
	b, err := ReadBytes(path, limit)
	if err != nil {
		return nil, err
	}
	return Content(path, b)
}

// ReadBytes is the first step of Read, for a file that may be binary.
func ReadBytes(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	tooLarge := fmt.Errorf("%s is larger than %d bytes", path, limit)
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > int64(limit) {
		return nil, tooLarge
	}
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1)) // a pipe has no size, and a file may grow
	if len(b) > limit {
		return nil, tooLarge
	}
	return b, err
}

// Content is the second step of Read, for the bytes of the file or URL with this name.
func Content(name string, b []byte) ([]byte, error) {
	text, err := Decode(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n")), nil
}
