package raftgroup

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestLargeEntriesAreNotCached(t *testing.T) {
	disk := raft.NewInmemStore()
	cache, err := newLogCache(8, disk, func(uint64) {})
	if err != nil {
		t.Fatal(err)
	}
	for size, wantCached := range map[int]bool{maxCachedEntry: true, maxCachedEntry + 1: false} {
		index := uint64(size)
		if err := cache.StoreLog(&raft.Log{Index: index, Data: make([]byte, size)}); err != nil {
			t.Fatal(err)
		}
		var got raft.Log
		if err := cache.GetLog(index, &got); err != nil || len(got.Data) != size {
			t.Fatalf("an entry of %d bytes comes back with %d: %v", size, len(got.Data), err)
		}
		if err := disk.DeleteRange(index, index); err != nil {
			t.Fatal(err)
		}
		if cached := cache.GetLog(index, &got) == nil; cached != wantCached {
			t.Errorf("an entry of %d bytes is cached: %t", size, cached)
		}
	}
}
