package kit

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// timeUnits go from the longest to the shortest. The first name of each is the one that is printed.
var timeUnits = []struct {
	length time.Duration
	names  []string
}{
	{365 * day, []string{"year", "y", "yr"}},
	{7 * day, []string{"week", "w", "wk"}},
	{day, []string{"day", "d"}},
	{time.Hour, []string{"hour", "h", "hr"}},
	{time.Minute, []string{"minute", "m", "min"}},
	{time.Second, []string{"second", "s", "sec"}},
	{time.Millisecond, []string{"millisecond", "ms", "msec"}},
}

var durationPart = regexp.MustCompile(`^(\d+(?:\.\d+)?)\s*(\pL+)\s*`)

var errDuration = errors.New("want a number and a unit, such as 500ms, 30s, 5m, 1h30m, 7d or 1y")

// ParseDuration reads a duration of Go, or one as people write it: 30d, 1h 30m, 2 weeks.
func ParseDuration(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if text == "" {
		return 0, errDuration
	}
	var sum float64
	for text != "" {
		part := durationPart.FindStringSubmatch(text)
		if part == nil {
			return 0, errDuration
		}
		unit, err := timeUnit(part[2])
		if err != nil {
			return 0, err
		}
		n, _ := strconv.ParseFloat(part[1], 64) // digits; too many of them give infinity
		sum += n * float64(unit)
		text = text[len(part[0]):]
	}
	if sum >= math.MaxInt64 {
		return 0, errors.New("this time is too long")
	}
	return time.Duration(math.Round(sum)), nil
}

func timeUnit(name string) (time.Duration, error) {
	lower := strings.ToLower(name)
	if name == "M" || strings.HasPrefix(lower, "mo") {
		return 0, errors.New("months are no unit: write days, such as 30d, or m for minutes")
	}
	for _, unit := range timeUnits {
		for _, known := range unit.names {
			if lower == known || len(known) > 1 && lower == known+"s" {
				return unit.length, nil
			}
		}
	}
	return 0, errDuration
}

// bareMinutes matches a duration that ends with the unit m, and has no hours: 6m or 1y 6m, but not 1h30m.
var bareMinutes = regexp.MustCompile(`^(?:[\d.]+\s*[yY]\pL*\s*)?\+?([\d.]+)\s*m$`)

// ParseLifetime is ParseDuration for a time after which data is deleted. It refuses the unit m for numbers up
// to mostMonths, because somebody who means months would lose that data within minutes.
func ParseLifetime(text string, mostMonths float64) (time.Duration, error) {
	if match := bareMinutes.FindStringSubmatch(strings.TrimSpace(text)); match != nil {
		if n, _ := strconv.ParseFloat(match[1], 64); n > 0 && n <= mostMonths {
			return 0, fmt.Errorf("m could mean minutes or months: write %smin, or %gd for months", match[1], n*30)
		}
	}
	return ParseDuration(text)
}

// AnyMonths is the mostMonths of a time that may be years.
const AnyMonths = math.MaxFloat64

// Lifetime is a flag that ParseLifetime reads.
type Lifetime struct {
	To         *time.Duration
	MostMonths float64
}

// Set implements pflag.Value.
func (l Lifetime) Set(text string) error {
	d, err := ParseLifetime(text, l.MostMonths)
	if err == nil {
		*l.To = d
	}
	return err
}

// String is "0" for 0, so that the help shows no default.
func (l Lifetime) String() string {
	if *l.To == 0 {
		return "0"
	}
	return l.To.String()
}

// Type implements pflag.Value.
func (Lifetime) Type() string { return "duration" }

// DurationInWords writes a duration so that nobody takes minutes for months: "6 minutes".
func DurationInWords(d time.Duration) string {
	for _, unit := range timeUnits {
		if d > 0 && d%unit.length == 0 {
			plural := "s"
			if d == unit.length {
				plural = ""
			}
			return fmt.Sprintf("%d %s%s", d/unit.length, unit.names[0], plural)
		}
	}
	return d.String()
}
