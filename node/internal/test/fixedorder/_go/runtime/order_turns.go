package runtime

import "internal/abi"

// orderEnv has the settings of this process. Without a seed, Go behaves as always.
var orderEnv struct {
	seed   uint64
	stalls bool
	log    bool      // print each turn, and what happens in it
	atInit orderRand // for the main goroutine, which initializes the packages
	began  int64     // real time, in seconds
}

func orderInit() {
	e := &orderEnv
	for _, digit := range []byte(gogetenv("IMROUTE_ORDER")) {
		e.seed = 10*e.seed + uint64(digit-'0')
	}
	if e.seed == 0 {
		return
	}
	e.stalls, e.log = gogetenv("IMROUTE_ORDER_STALLS") != "", gogetenv("IMROUTE_ORDER_LOG") != ""
	e.atInit = orderRand(^e.seed)
	e.began, _, _ = time_now()
	if e.stalls { // time must pass while a stalled goroutine holds a lock
		isIdleInSynctest[waitReasonSyncMutexLock] = true
		isIdleInSynctest[waitReasonSyncRWMutexLock] = true
		isIdleInSynctest[waitReasonSyncRWMutexRLock] = true
	}
}

// order schedules the goroutines of one bubble.
//
// At most one of them has the turn, and only that one is ever in Go's run queues. It keeps the turn until it blocks or
// ends, so preemption, system calls and the garbage collector cannot change the order. The process has one P, which
// makes a lock unnecessary.
type order struct {
	random    orderRand
	shuffle   bool // the next goroutine is any that is ready, and not the one that has waited longest
	turn      guintptr
	turns     uint64 // so far; also the index of the first goroutine in ready
	end       uint64 // the index behind the last one
	trace     uint64
	stalled   int
	lockedOut int        // goroutines that wait for a lock
	visits    orderTable // by place in the code
	ready     [orderMaxReady]guintptr
}

// orderMaxReady is fixed, because the scheduler must not allocate.
const orderMaxReady = 1 << 18

func newOrder(root *g) *order {
	if orderEnv.seed == 0 {
		return nil
	}
	if gomaxprocs != 1 {
		fatal("IMROUTE_ORDER needs GOMAXPROCS=1")
	}
	o := new(order)
	o.random = orderRand(orderMix(orderEnv.seed))
	o.shuffle = o.random.below(2) == 0
	o.turn.set(root)
	return o
}

//go:nosplit
func orderOf(gp *g) *order {
	if gp.bubble == nil {
		return nil
	}
	return gp.bubble.order
}

// report prints the line by which two runs are compared.
func (o *order) report() {
	if o != nil {
		print("trace: ", hex(o.trace), " after ", o.turns, " turns\n")
	}
}

// queues reports whether a goroutine that has become ready must wait for its turn.
func (o *order) queues(gp *g) bool {
	if o == nil || o.turn.ptr() == gp {
		return false
	}
	if o.turn == 0 {
		o.turn.set(gp)
		return false
	}
	o.add(gp)
	return true
}

func (o *order) add(gp *g) {
	if o.end-o.turns == orderMaxReady {
		throw("too many goroutines are ready")
	}
	o.ready[o.end%orderMaxReady].set(gp)
	o.end++
}

// parked follows each gopark. A wait for one of the runtime's own semaphores depends on real time, and keeps the turn.
func (o *order) parked(gp *g) {
	if readgstatus(gp)&^_Gscan == _Gwaiting && gp.waitreason != waitReasonSemacquire {
		o.leave(gp)
	}
}

// leave passes the turn on.
func (o *order) leave(gp *g) {
	if o == nil || o.turn.ptr() != gp {
		return
	}
	o.turn = 0
	if o.turns == o.end {
		return
	}
	first := o.turns % orderMaxReady
	chosen := first
	if o.shuffle {
		chosen = (o.turns + o.random.below(o.end-o.turns)) % orderMaxReady
	}
	o.turn, o.ready[chosen] = o.ready[chosen], o.ready[first]
	o.turns++
	o.record(o.turn.ptr())
	runqput(getg().m.p.ptr(), o.turn.ptr(), false)
}

// record adds a turn to the trace. The state of the random numbers counts all that the turns before it have drawn.
func (o *order) record(gp *g) {
	start := gp.startpc - abi.FuncPCABIInternal(orderInit) // the same wherever the program is loaded
	o.trace = orderMix(o.trace ^ uint64(start) ^ uint64(gp.bubble.now) ^ uint64(o.random))
	if orderEnv.log {
		orderLogTurn(o.turns, gp)
	}
}

// orderYield is Gosched in a bubble.
func orderYield(gp *g) {
	casgstatus(gp, _Grunning, _Grunnable)
	dropg()
	o := orderOf(gp)
	o.add(gp)
	o.leave(gp)
	schedule()
}
