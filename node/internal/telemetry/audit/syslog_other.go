//go:build windows || plan9

package audit

import (
	"errors"
	"io"
)

func openSyslog(_, _ string) (io.WriteCloser, error) {
	return nil, errors.New("this system has no syslog: name a file")
}
