package raftgroup

import (
	"log"
	"os"
	"reflect"
)

// raft-wal imports etcd 3.3, whose logging package redirects the standard logger and clears its flags when it
// is initialised. The logger belongs to the program, so this undoes both.
func init() {
	writer := reflect.TypeOf(log.Writer())
	if writer == nil || writer.PkgPath() != "github.com/coreos/pkg/capnslog" {
		return
	}
	log.SetOutput(os.Stderr)
	if log.Flags() == 0 {
		log.SetFlags(log.LstdFlags)
	}
}
