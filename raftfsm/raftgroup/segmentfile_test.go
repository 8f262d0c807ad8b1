package raftgroup

import (
	"bytes"
	"log/slog"
	"runtime"
	"testing"

	"github.com/hashicorp/raft"
)

func TestFullSegmentsHoldNoBuffers(t *testing.T) {
	const entries, size = 32, 2 << 20
	log, err := openSegments(t.TempDir(), Config{SegmentBytes: size / 2, SegmentFS: osSegments(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	heap := func() int64 {
		runtime.GC()
		runtime.GC() // empties the pools
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	data := func(index uint64) []byte { return bytes.Repeat([]byte{byte(index)}, size) }

	before := heap()
	for index := uint64(1); index <= entries; index++ {
		if err := log.StoreLog(&raft.Log{Index: index, Term: 1, Data: data(index)}); err != nil {
			t.Fatal(err)
		}
	}
	if held := heap() - before; held > entries*size/4 {
		t.Errorf("a log of %d MiB holds %d MiB of memory", entries*size>>20, held>>20)
	}

	if err := log.DeleteRange(entries, entries); err != nil { // as after a change of leader
		t.Fatal(err)
	}
	if err := log.StoreLog(&raft.Log{Index: entries, Term: 2, Data: data(entries)}); err != nil {
		t.Fatal(err)
	}
	for index := uint64(1); index <= entries; index++ {
		var got raft.Log
		if err := log.GetLog(index, &got); err != nil || !bytes.Equal(got.Data, data(index)) {
			t.Fatalf("entry %d has %d bytes: %v", index, len(got.Data), err)
		}
	}
}
