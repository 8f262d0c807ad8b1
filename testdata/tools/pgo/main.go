// Command pgo profiles nodes under a mix of work, and writes the profile with which the compiler optimizes
// imctl. "make pgo" runs it. The load generator is not profiled, since only benchmarks would gain from that.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/pprof/profile"
)

// mix has the arguments of "imctl bench" for each kind of work. All get the same time.
var mix = []string{
	"send",
	"send --size 1024 --window 64 --tls",
	"send --ack client",
	"send --ack owner --spread --window 8",
	"send --transport ws",
	"send --transport ws --only-json",
	"send --transport ws --only-json --tls --ack owner --window 4",
	"group --members 1000 --transport ws",
	"group --members 1000 --transport ws --only-json --keep",
	"send --ack stored --pairs 256 --size 700 --mix --transport ws --only-json",
	"login --transport ws --tls",
	"mqtt --pattern pairs --clients 200 --transport ws",
	"mqtt --pattern fan-out",
	"mqtt --qos 1 --persistent --clients 100 --tls",
}

var duration = flag.Duration("duration", 5*time.Second, "profiled time of each kind of work")

func main() {
	log.SetFlags(0)
	if flag.Parse(); flag.NArg() != 2 {
		log.Fatal("usage: pgo [-duration TIME] IMCTL PROFILE")
	}
	if err := renew(flag.Arg(0), flag.Arg(1)); err != nil {
		log.Fatal(err)
	}
}

// renew leaves the file as it is if a run fails.
func renew(imctl, file string) error {
	var all []*profile.Profile
	for _, args := range mix {
		fmt.Println("imctl bench", args)
		profiles, err := record(imctl, args)
		if err != nil {
			return fmt.Errorf("imctl bench %s: %w", args, err)
		}
		all = append(all, profiles...)
	}
	merged, err := condense(all)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := merged.Write(&b); err != nil {
		return err
	}
	fmt.Printf("%s: %d functions, %d bytes\n", file, len(merged.Function), b.Len())
	return os.WriteFile(file, b.Bytes(), 0o644)
}

// record returns the profiles of the nodes in one run.
func record(imctl, args string) (profiles []*profile.Profile, err error) {
	dir, err := os.MkdirTemp("", "pgo-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.Command(imctl, append(strings.Fields("bench "+args), "--duration", duration.String(), "--profiles", dir)...)
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return nil, err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		p, err := profile.ParseData(data)
		if err != nil {
			return nil, err
		}
		profiles = append(profiles, p)
	}
	if len(profiles) == 0 {
		return nil, errors.New("the run has written no profile")
	}
	return profiles, nil
}

// innermost is how many frames of a stack the compiler reads.
const innermost = 2

// condense merges profiles, and keeps only what the compiler uses: the names and lines of the innermost calls.
// The result names no file, so it has no path of the machine that recorded it.
func condense(profiles []*profile.Profile) (*profile.Profile, error) {
	for _, p := range profiles {
		p.Mapping, p.Comments, p.TimeNanos = nil, nil, 0
		for _, s := range p.Sample {
			s.Location = s.Location[:min(len(s.Location), innermost)]
			s.Label, s.NumLabel, s.NumUnit = nil, nil, nil
		}
		for _, l := range p.Location {
			l.Mapping, l.Address = nil, 0
		}
		for _, f := range p.Function {
			f.Filename, f.SystemName = "", ""
		}
	}
	return profile.Merge(profiles) // which drops what no sample refers to
}
