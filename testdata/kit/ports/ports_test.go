package ports

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
)

func TestReservedPortIsNotGivenAgain(t *testing.T) {
	addr := Free(t)
	if release, err := reserve(int(netip.MustParseAddrPort(addr).Port()) + guardOffset); err == nil {
		release()
		t.Errorf("%s was reserved twice", addr)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
}

func TestRangesAreNotShared(t *testing.T) {
	seen := map[int]bool{}
	for range ranges / 4 {
		base := Base(t)
		if seen[base] {
			t.Fatalf("the range at %d was reserved twice", base)
		}
		seen[base] = true
	}
}

func TestStoriesKeepOutOfTheRange(t *testing.T) {
	stories, err := filepath.Glob("../../script/*.txtar")
	if len(stories) == 0 {
		t.Fatalf("no stories: %v", err)
	}
	const perCluster = 100 // ports above --port-base
	fixedPort := regexp.MustCompile(`(?:127\.0\.0\.1:|--port-base )(\d+)`)
	for _, story := range stories {
		text, err := os.ReadFile(story)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range fixedPort.FindAllStringSubmatch(string(text), -1) {
			port, _ := strconv.Atoi(match[1])
			overlaps := func(first, count int) bool { return port+perCluster > first && port < first+count }
			if overlaps(lowest, blocks*blockSize) || overlaps(lowestRange, ranges*rangeSize) {
				t.Errorf("%s uses port %d, which another test may reserve", story, port)
			}
		}
	}
}
