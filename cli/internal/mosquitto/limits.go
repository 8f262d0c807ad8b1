package mosquitto

import (
	"fmt"
	"regexp"
	"strconv"
)

// What a node allows at most.
const (
	maxPayload   = 16 << 20
	maxWindow    = 4096
	maxKeepAlive = 18 * 60 * 60 // seconds
	maxCount     = 1<<31 - 1
)

// In seconds.
const (
	hour = 60 * 60
	day  = 24 * hour
)

var (
	expiration = regexp.MustCompile(`^(\d{1,10})([shdwmy])$`)
	secondsIn  = map[string]int64{"s": 1, "h": hour, "d": day, "w": 7 * day, "m": 30 * day, "y": 365 * day}
)

func (t *translation) translateLimits() {
	s, o := &t.settings, t.options
	s.MaxPayload = lowest(t.limit(o["message_size_limit"], maxPayload), t.limit(o["max_packet_size"], maxPayload))
	if s.MaxPayload == 0 {
		t.report.add(line{}, Differs, "a node refuses messages over 1 MiB; max-payload allows up to 16 MiB")
	}
	s.Window = t.limit(o["max_inflight_messages"], maxWindow)
	if s.Window == 0 && o["max_inflight_messages"].given() {
		s.Window = maxWindow
		t.report.add(o["max_inflight_messages"], Differs, "no limit becomes %d, the most that a node allows", maxWindow)
	}
	s.QueueBytes = t.limit(o["max_queued_bytes"], maxCount)
	if s.QueueBytes == 0 && o["max_queued_bytes"].given() {
		t.report.add(o["max_queued_bytes"], Differs, "a session's queue is limited by --mqtt-queue-bytes, 64 MiB by default")
	}
	s.MaxSessions = t.limit(o["global_max_connections"], maxCount)
	for _, l := range t.listeners {
		if option := l.options["max_connections"]; len(t.listeners) == 1 || option.word() == "-1" {
			s.MaxSessions = lowest(s.MaxSessions, t.limit(option, maxCount))
		}
	}
	if option := o["max_keepalive"]; option.word() == "65535" { // the most that a client can ask for
		t.report.carried(option)
	} else if seconds := t.limit(option, maxKeepAlive); seconds > 0 {
		s.MaxKeepAlive = fmt.Sprint(seconds, "s")
	}
	if m := expiration.FindStringSubmatch(o["persistent_client_expiration"].word()); m != nil {
		const century = 100 * 365 * day
		n, _ := strconv.ParseInt(m[1], 10, 64) // these are digits
		switch seconds := n * secondsIn[m[2]]; {
		case seconds == 0 || seconds >= century:
		case seconds%hour == 0:
			s.MaxSessionExpiry = fmt.Sprint(seconds/hour, "h")
		default:
			s.MaxSessionExpiry = fmt.Sprint(seconds, "s")
		}
		t.report.carried(o["persistent_client_expiration"])
	}
}

// limit returns the number of an option, or 0 if it sets no limit.
func (t *translation) limit(l line, most int64) int64 {
	n, _ := strconv.ParseInt(l.word(), 10, 64) // checkValue has seen it
	t.report.carried(l)
	if n > most {
		t.report.add(l, Differs, "lowered to %d, the most that a node allows", most)
	}
	return max(0, min(n, most))
}

// lowest returns the lower of two limits, of which 0 is none.
func lowest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
