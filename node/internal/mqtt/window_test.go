package mqtt

import (
	"testing"
	"testing/synctest"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// device takes messages through a window in virtual time. It needs `each` for one, and is `away` from the
// node and back. It returns how long all took, and how long the last one waited for its acknowledgement.
func device(w *window, messages int, each, away time.Duration) (took, waited time.Duration) {
	type flight struct {
		id          uint16
		sent, acked time.Time
	}
	var flights []flight
	begun, free := time.Now(), time.Now()
	for sent := 0; sent < messages || len(flights) > 0; flights = flights[1:] {
		for ; sent < messages && !w.full(len(flights)); sent++ {
			if arrives := time.Now().Add(away); arrives.After(free) {
				free = arrives
			}
			free = free.Add(each)
			flights = append(flights, flight{uint16(sent%60000 + 1), time.Now(), free})
			w.sent(flights[len(flights)-1].id, len(flights))
		}
		time.Sleep(time.Until(flights[0].acked))
		waited = time.Since(flights[0].sent)
		w.ended(flights[0].id)
	}
	return time.Since(begun), waited
}

func TestWindowFollowsTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWindow(&packet.Connect{Version: packet.V311}, 0)
		if device(&w, 500, 200*time.Millisecond, 0); w.size != leastWindow {
			t.Errorf("a device that takes five messages a second has a window of %d", w.size)
		}
		if _, waited := device(&w, 5000, 10*time.Millisecond, 0); waited > 2*windowTime {
			t.Errorf("a hundred messages a second: one waits for %v in a window of %d", waited, w.size)
		}
		const many, each, away = 200_000, 10 * time.Microsecond, 100 * time.Millisecond
		widest := newWindow(&packet.Connect{Version: packet.V311}, maxFlights)
		best, _ := device(&widest, many, each, away)
		w = newWindow(&packet.Connect{Version: packet.V311}, 0)
		if took, _ := device(&w, many, each, away); took > best+10*away || w.size != maxFlights {
			t.Errorf("a fast client far away needs %v instead of %v, and has a window of %d", took, best, w.size)
		}
		if device(&w, 10_000, 200*time.Millisecond, 0); w.size != leastWindow {
			t.Errorf("after it has slowed down, its window is %d", w.size)
		}
	})
}

func TestStatedWindowStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for want, w := range map[uint16]window{
			50:         newWindow(&packet.Connect{Version: packet.V5, ReceiveMaximum: 50}, 7),
			maxFlights: newWindow(&packet.Connect{Version: packet.V5}, 7),
			100:        newWindow(&packet.Connect{Version: packet.V311}, 100),
		} {
			device(&w, 1000, time.Millisecond, 0)
			if device(&w, 1000, time.Second, 0); w.size != want {
				t.Errorf("a window of %d has become %d", want, w.size)
			}
		}
	})
}

// consumer says how many of its unacknowledged messages, which have these ages, a client acknowledges now.
type consumer func(now time.Duration, ages []time.Duration) int

// consume offers 200 messages per second for two minutes. It returns how many still wait, and the widest window.
func consume(acknowledges consumer) (waiting int, widest uint16) {
	const step = 10 * time.Millisecond
	w := newWindow(&packet.Connect{Version: packet.V311}, 0)
	var ages []time.Duration
	var sent, ended uint16
	for now := step; now <= 2*time.Minute; now += step {
		time.Sleep(step)
		for i := range ages {
			ages[i] += step
		}
		for range min(acknowledges(now, ages), len(ages)) {
			ended++
			w.ended(ended)
			ages = ages[1:]
		}
		if now%windowTime == 0 && w.full(len(ages)) {
			w.widenIfSilent(false)
		}
		for waiting += 2; waiting > 0 && !w.full(len(ages)); waiting-- {
			sent++
			ages = append(ages, 0)
			w.sent(sent, len(ages))
		}
		widest = max(widest, w.size)
	}
	return waiting, widest
}

func every(interval time.Duration, count int) consumer {
	return func(now time.Duration, _ []time.Duration) int {
		if now%interval != 0 {
			return 0
		}
		return count
	}
}

func TestLateAcknowledgersKeepUp(t *testing.T) {
	for name, c := range map[string]consumer{
		"twice per second": every(time.Second/2, maxFlights),
		"every second":     every(time.Second, maxFlights),
		"every 10 s":       every(10*time.Second, maxFlights),
		"batches of 21":    func(_ time.Duration, ages []time.Duration) int { return len(ages) / 21 * 21 },
		"batches of 4,000": func(_ time.Duration, ages []time.Duration) int { return len(ages) / 4000 * 4000 },
		"each after 2 s": func(_ time.Duration, ages []time.Duration) (due int) {
			for due < len(ages) && ages[due] >= 2*time.Second {
				due++
			}
			return due
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			if waiting, widest := consume(c); waiting > 400 {
				t.Errorf("%s: %d messages wait for a window of at most %d", name, waiting, widest)
			}
		})
	}
}

func TestSlowDevicesAreNotFlooded(t *testing.T) {
	for each, want := range map[time.Duration]uint16{200 * time.Millisecond: 20, 2 * time.Second: 20, 5 * time.Second: 40} {
		synctest.Test(t, func(t *testing.T) {
			if _, widest := consume(every(each, 1)); widest != want {
				t.Errorf("%v for each message: a window of %d, want %d", each, widest, want)
			}
		})
	}
}

func TestWhatWidensAWindow(t *testing.T) {
	for name, c := range map[string]struct {
		client func(*window)
		want   uint16
	}{
		"a stalled line": {want: leastWindow, client: func(w *window) {
			time.Sleep(time.Hour)
			w.widenIfSilent(true)
			w.widenIfSilent(false)
		}},
		"a slow device with QoS 2": {want: leastWindow, client: func(w *window) {
			for range leastWindow {
				time.Sleep(time.Second)
				w.received()
			}
			w.ended(leastWindow)
		}},
		"several workers": {want: maxFlights, client: func(w *window) {
			for id := range uint16(leastWindow - 1) {
				time.Sleep(time.Second)
				w.ended(id + 1)
			}
			w.sent(leastWindow+1, 2)
			w.ended(leastWindow + 1)
			w.ended(leastWindow)
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWindow(&packet.Connect{Version: packet.V311}, 0)
			w.sent(leastWindow, leastWindow)
			if c.client(&w); w.size != c.want {
				t.Errorf("%s: a window of %d, want %d", name, w.size, c.want)
			}
		})
	}
}
