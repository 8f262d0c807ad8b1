package sys

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func expect(t *testing.T, m *Meter, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for _, v := range m.Values() {
		got[strings.TrimPrefix(v.Topic, Prefix)] = v.Payload
	}
	for name, payload := range want {
		if got[name] != payload {
			t.Errorf("%s is %q, want %q", name, got[name], payload)
		}
	}
}

func TestValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("v1.2.3")
		first, second, refused, foreign := b.Open("a"), b.Open("a"), b.Open("a"), b.Open("b")
		first.Connected()
		second.Connected()
		first.In.Count(60, true)
		second.In.Count(40, false)
		second.Out.Count(7, true)
		second.Subscribed(2)
		first.Close(true)
		refused.Close(false)
		time.Sleep(time.Minute)
		expect(t, second, map[string]string{
			"version": "imroute version v1.2.3", "uptime": "60 seconds",
			"clients/connected": "1", "clients/maximum": "2", "subscriptions/count": "2",
			"messages/received": "2", "publish/messages/received": "1", "bytes/received": "100",
			"messages/sent": "1", "publish/messages/sent": "1", "bytes/sent": "7",
			"load/bytes/received/1min": "63.21", "load/bytes/received/5min": "18.13",
		})
		expect(t, foreign, map[string]string{"clients/maximum": "0", "bytes/received": "0", "subscriptions/count": "0"})
		time.Sleep(time.Minute)
		expect(t, second, map[string]string{"load/bytes/received/1min": "23.25"})
	})
}

func TestIdleTenantsAreForgotten(t *testing.T) {
	b := New("")
	b.Open("busy").Connected()
	for i := range 3 * keptTenants {
		b.Open(strconv.Itoa(i)).Close(false)
	}
	if len(b.tenants) > keptTenants {
		t.Errorf("%d tenants are kept", len(b.tenants))
	}
	expect(t, b.Open("busy"), map[string]string{"clients/connected": "1"})
}

func TestPastTenantsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("1")
		stays := b.Open("stays")
		b.Open("").Close(false)
		b.Open("gone").Close(false)
		after := func(pause time.Duration, want int) {
			t.Helper()
			time.Sleep(pause)
			synctest.Wait()
			b.mu.Lock()
			defer b.mu.Unlock()
			if len(b.tenants) != want {
				t.Fatalf("%d tenants, want %d", len(b.tenants), want)
			}
		}
		after(keptFor/2, 3)
		after(keptFor, 2)
		stays.Close(false)
		after(keptFor-time.Second, 2)
		after(keptFor, 1)
	})
}
