package runtime

import _ "unsafe" // for linkname

// orderRand is SplitMix64.
type orderRand uint64

//go:nosplit
func (r *orderRand) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	return orderMix(uint64(*r))
}

func (r *orderRand) below(n uint64) uint64 { return r.next() % n }

//go:nosplit
func orderMix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// orderRandom returns the source of the caller's random numbers, or nil for Go's own.
//
//go:nosplit
func orderRandom() *orderRand {
	gp := getg()
	if o := orderOf(gp); o != nil {
		if orderEnv.log {
			orderLog("random")
		}
		return &o.random
	}
	if gp.goid == 1 && orderEnv.seed != 0 {
		return &orderEnv.atInit
	}
	return nil
}

//go:linkname sysrand_orderFill crypto/internal/sysrand.orderFill
func sysrand_orderFill(b []byte) bool {
	r := orderRandom()
	for i := 0; r != nil && i < len(b); i++ {
		b[i] = byte(r.next())
	}
	return r != nil
}

// orderDate stands for the real date, in seconds since 1970.
const orderDate = 1_790_000_000

// orderNow gives packages a fixed date while they initialize, because they measure virtual time from it.
func orderNow() (sec int64, nsec int32, mono int64) {
	sec, nsec, mono = time_now()
	if gp := getg(); orderEnv.seed != 0 && gp.goid == 1 && gp.lockedm != 0 {
		return orderDate, 0, mono
	}
	return sec, nsec, mono
}

var orderWrites int64

// os_orderWriteDate returns the date for a file that was just written, in nanoseconds, or 0 to keep the kernel's.
// The kernel's dates are coarse, so whether two of them are equal depends on real time.
//
//go:linkname os_orderWriteDate os.orderWriteDate
func os_orderWriteDate() int64 {
	if orderOf(getg()) == nil {
		return 0
	}
	orderWrites++
	return orderDate*1e9 + orderWrites*1e3
}

// os_orderFileDate replaces a date that the kernel has set during this run, such as that of a folder.
//
//go:linkname os_orderFileDate os.orderFileDate
func os_orderFileDate(sec, nsec int64) (int64, int64) {
	if now, _, _ := time_now(); orderOf(getg()) != nil && orderEnv.began-1 <= sec && sec <= now {
		return orderDate, 0
	}
	return sec, nsec
}
