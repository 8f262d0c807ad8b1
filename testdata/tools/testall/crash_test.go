package main

import "testing"

const dump = `=== RUN   TestHangs
panic: TestHangs: virtual time stands still

goroutine 7 [running]:
sample.watch()
	/src/sample/watch.go:40 +0x1d

goroutine 8 [sleep (durable), synctest bubble 1]:
sample.holder()
	/src/sample/lock.go:12 +0x25

goroutine 9 [sync.Mutex.Lock, 5 minutes, synctest bubble 1]:
sync.(*Mutex).Lock(...)
	/go/src/sync/mutex.go:46
sample.waiter()
	/src/sample/lock.go:20 +0x25

goroutine 10 [chan receive]:
sample.outside()
	/src/sample/other.go:3 +0x25
`

func TestCrash(t *testing.T) {
	const want = `
    panic: TestHangs: virtual time stands still
    running: sample/watch.go:40
    sync.Mutex.Lock, 5 minutes, synctest bubble 1: sync/mutex.go:46 < sample/lock.go:20`
	if got := crash(dump); got != want {
		t.Errorf("got%s\nwant%s", got, want)
	}
	if got := crash("--- FAIL: TestSum\n"); got != "" {
		t.Errorf("without a crash: %s", got)
	}
}
