//go:build !windows && !plan9

package audit

import (
	"io"
	"log/syslog"
)

// openSyslog connects to the syslog server at an address; empty: that of this machine. The
// connection is made again when it breaks.
func openSyslog(network, addr string) (io.WriteCloser, error) {
	return syslog.Dial(network, addr, syslog.LOG_INFO|syslog.LOG_AUTHPRIV, "imroute")
}
