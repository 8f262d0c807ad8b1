package faults

import (
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestCheckOutage(t *testing.T) {
	good := func() (*outage, []Stored) {
		o := &outage{Cause: "denied", Total: true, Over: time.Minute, Senders: "access denied", Health: "n1: denied", Log: "err=denied"}
		return o, []Stored{
			{Code: wire.Stored, Call: time.Second, Return: 2 * time.Second},
			{Code: wire.Unavailable, Call: 61 * time.Second, Return: 62 * time.Second},
			{Code: wire.Stored, Call: 63 * time.Second, Return: 65 * time.Second},
		}
	}
	if found := checkOutage(good()); len(found) > 0 {
		t.Fatal(found)
	}
	for name, bad := range map[string]struct {
		spoil func(*outage, []Stored)
		says  string
	}{
		"senders are not told": {func(o *outage, _ []Stored) { o.Senders = "" }, "results of senders"},
		"health is ok":         {func(o *outage, _ []Stored) { o.Health = "" }, "the health"},
		"nothing is logged":    {func(o *outage, _ []Stored) { o.Log = "ready" }, "the log"},
		"storing resumes late": {func(_ *outage, sent []Stored) { sent[2].Return = 94 * time.Second }, "only after 34s"},
		"a message is stuck":   {func(_ *outage, sent []Stored) { sent[0].Code, sent[0].Return = wire.Timeout, 90*time.Second }, "30s after the outage"},
		"it never resumes":     {func(_ *outage, sent []Stored) { sent[2].Code = wire.Timeout }, "never resumed"},
	} {
		o, sent := good()
		bad.spoil(o, sent)
		wantOneViolation(t, name, checkOutage(o, sent), bad.says)
	}
}
