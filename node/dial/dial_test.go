package dial

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// connect behaves as the address says.
func connect(ctx context.Context, addr string) (string, error) {
	switch {
	case strings.HasPrefix(addr, "refuses"):
		return "", errors.New(addr)
	case addr == "dead":
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
		return "", errors.New(addr)
	case addr == "slow":
		time.Sleep(time.Second)
	}
	return addr, nil
}

func TestFirst(t *testing.T) {
	for _, c := range []struct {
		addrs, want, discarded string
		stagger, took          time.Duration
	}{
		{"dead dead dead good", "good", "", Stagger, 3 * Stagger},
		{"refuses refuses good dead", "good", "", Stagger, 0},
		{"dead refuses good", "good", "", Stagger, Stagger},
		{"slow dead", "slow", "", Stagger, time.Second},
		{"slow good", "good", "slow", Stagger, time.Second},
		{"dead refuses-1 refuses-2", "refuses-1", "", Stagger, time.Minute},
		{"dead good", "good", "", 0, time.Minute},
		{"", "there is no address", "", Stagger, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, discarded := time.Now(), ""
			got, err := First(t.Context(), strings.Fields(c.addrs), c.stagger, connect, func(s string) { discarded += s })
			if err != nil {
				got = err.Error()
			}
			if took := time.Since(began); got != c.want || discarded != c.discarded || took != c.took {
				t.Errorf("%+v: got %q after %v, and discarded %q", c, got, took, discarded)
			}
		})
	}
}

// The stagger alone would give the second address no turn before the deadline.
func TestDeadRecordsFitTheDeadline(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	d := Dialer{Stagger: time.Hour, Lookup: func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.2", "127.0.0.1", "127.0.0.2", "127.0.0.2", "127.0.0.2", "127.0.0.2", "127.0.0.2"}, nil
	}}
	d.Net.ControlContext = func(ctx context.Context, _, addr string, _ syscall.RawConn) error {
		if addr != l.Addr().String() {
			<-ctx.Done()
		}
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	conn, err := d.DialContext(ctx, "tcp", "chat.test:"+port)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

func TestTimeoutBeginsAfterTheLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lookupTime, timeout = 5 * time.Second, 3 * time.Second
		d := Dialer{Timeout: timeout, Lookup: func(context.Context, string) ([]string, error) {
			time.Sleep(lookupTime)
			return []string{"127.0.0.1"}, nil
		}}
		d.Net.ControlContext = func(ctx context.Context, _, _ string, _ syscall.RawConn) error {
			<-ctx.Done()
			return ctx.Err()
		}
		began := time.Now()
		if _, err := d.DialContext(t.Context(), "tcp", "node:1"); err == nil || time.Since(began) != lookupTime+timeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestFamiliesTakeTurns(t *testing.T) {
	var ips []net.IPAddr
	for _, ip := range []string{"::1", "::2", "::3", "127.0.0.1"} {
		ips = append(ips, net.IPAddr{IP: net.ParseIP(ip)})
	}
	if got := interleave(ips); !slices.Equal(got, []string{"::1", "127.0.0.1", "::2", "::3"}) {
		t.Errorf("the order is %v", got)
	}
}
