package runtime

import "unsafe"

func orderLogTurn(turn uint64, gp *g) {
	orderLine(func() { print("turn ", turn, " at ", gp.bubble.now, " ns: ", funcname(findfunc(gp.startpc))) })
}

// orderLog prints an event within a turn, and its callers.
func orderLog(event string) {
	var callers [9]uintptr
	n := fpTracebackPCs(unsafe.Pointer(getfp()), callers[:])
	orderLine(func() {
		print(event)
		for _, pc := range callers[1:n] {
			if f := findfunc(pc); f.valid() {
				_, line := funcline(f, pc-1)
				print(" < ", funcname(f), ":", line)
			}
		}
	})
}

var orderLineBuffer [4096]byte

// orderLine writes what its argument prints with one system call.
func orderLine(prints func()) {
	mp, gp := acquirem(), getg()
	gp.writebuf = orderLineBuffer[:0]
	prints()
	print("\n")
	line := gp.writebuf
	gp.writebuf = nil
	writeErr(line)
	releasem(mp)
}
