package wire

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// MaxScheduleKey limits the key of a scheduled message, in bytes.
const MaxScheduleKey = 255

// CheckScheduleKey tells why a text cannot be the key of a scheduled message.
func CheckScheduleKey(key string) error {
	if key == "" || len(key) > MaxScheduleKey || !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl) {
		return fmt.Errorf("the key of a scheduled message is %.40q, of %d bytes: want 1 to %d bytes of UTF-8 without control characters",
			key, len(key), MaxScheduleKey)
	}
	return nil
}

// DueOf returns Frame.Due for a time. It rounds up, so that no message is early. The zero time and any other time
// before 1970 become the first millisecond, which a node refuses.
func DueOf(t time.Time) uint64 { return uint64(max(t.Add(time.Millisecond-1).UnixMilli(), 1)) }

// Schedules reports whether a send frame schedules its message, or removes a scheduled one.
func (f *Frame) Schedules() bool { return f.Schedule != "" || f.Due != 0 || f.Unschedule != "" }

// schedule checks the fields of a scheduled message.
func (f *Frame) schedule() error {
	switch {
	case !f.Schedules(), f.Type == TypeDeliver && f.At != 0 && f.Unschedule == "":
		return nil
	case f.Type != TypeSend || f.Keep == 0:
		return errors.New("schedule, due and unschedule are allowed only in messages that are stored: set keep")
	case f.Open != 0 || len(f.Refs) > 0 || f.Re != 0:
		return errors.New("a scheduled message cannot be open, forward others, or be an answer")
	case f.Unschedule != "" && (f.Schedule != "" || f.Due != 0 || len(f.Payload) > 0 || f.Data != ""):
		return errors.New("unschedule takes no schedule, due, payload or data")
	case f.Unschedule != "":
		return CheckScheduleKey(f.Unschedule)
	case f.Due == 0 || f.Due > math.MaxInt64:
		return errors.New("a scheduled message needs a due time after 1970")
	}
	return CheckScheduleKey(f.Schedule)
}
