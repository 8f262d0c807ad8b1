package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

var profiles = flag.String("profiles", "", "write CPU profiles of each turn and process of the Go programs into this folder")

// profileNames returns the files for the profiles of a side's next turn, one for each process. An empty name stands for none.
type profileNames func(system string, processes int) ([]string, error)

func noProfiles(_ string, processes int) ([]string, error) { return make([]string, processes), nil }

// profilesOf leaves out the first turn, which only warms up.
func profilesOf(load string) profileNames {
	turn := -1
	return func(system string, processes int) ([]string, error) {
		if turn++; turn == 0 {
			return noProfiles(system, processes)
		}
		return profileFiles(load, system, processes, turn)
	}
}

func profileFiles(load, system string, processes, round int) (files []string, _ error) {
	if *profiles == "" {
		return noProfiles(system, processes)
	}
	for i := range processes {
		files = append(files, filepath.Join(*profiles, fmt.Sprintf("%s.%s.process%d.round%d.pprof", load, system, i, round)))
	}
	return files, os.MkdirAll(*profiles, 0o755)
}
