package faults

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// goodMQTT has three messages on each of two topics, and a will.
func goodMQTT() *mqttEvidence {
	const once = loadTopics + "once"
	e := &mqttEvidence{
		Published: map[string][]mqttPublish{
			once:          {{2, 10, 11}, {2, 20, 21}, {2, 30, 31}},
			retainedTopic: {{1, 1, 2}, {1, 3, 4}, {1, 30, 31}},
		},
		Wills:    []mqttWill{{Due: true, Began: 4, Ended: 5}, {Began: 5}},
		Retained: map[string]int{"n1": 2},
	}
	got := func(topic string, numbers ...int) (all []mqttReceipt) {
		for _, n := range numbers {
			all = append(all, mqttReceipt{Topic: topic, N: n, At: 40})
		}
		return all
	}
	e.Inboxes = []*mqttInbox{
		{Client: "sub", Got: append(got(once, 0, 1, 2), append(got(retainedTopic, 0, 1, 0, 1, 2), got(willTopic, 0)...)...)},
		{Client: "visitor", Clean: true, Left: true, Asked: 5, Granted: 6, Got: append(got(once, 0, 1, 2), mqttReceipt{retainedTopic, 1, true, 7})},
		{Client: "worker1", Share: workers, Got: append(got(once, 0, 2), got(retainedTopic, 0, 1, 2)...)},
		{Client: "worker2", Share: workers, Got: got(once, 1)},
		{Client: "stayer", Clean: true, Asked: 2, Granted: 3, Got: slices.Concat(got(willTopic, 0, 1), got(retainedTopic, 2), got(once, 0, 1, 2))},
		{Client: "loner", Share: "own", Clean: true, Asked: 5, Granted: 6, Got: append(got(once, 1, 0, 2), got(retainedTopic, 2)...)},
		{Client: "crew1", Share: crew, Clean: true, Left: true, Asked: 5, Granted: 6, Got: got(once, 2)},
		{Client: "crew2", Share: crew, Clean: true, Asked: 5, Granted: 6, Got: got(once, 0)},
	}
	return e
}

func TestCheckMQTTNotices(t *testing.T) {
	if wrong := checkMQTT(goodMQTT()); len(wrong) > 0 {
		t.Fatalf("a good history: %q", wrong)
	}
	again := func(in *mqttInbox, r mqttReceipt) { in.Got = append(in.Got, r) }
	for want, spoil := range map[string]func(*mqttEvidence){
		"sub lacks load/once 0":               func(e *mqttEvidence) { e.Inboxes[0].Got = e.Inboxes[0].Got[1:] },
		"sub lacks will 1":                    func(e *mqttEvidence) { e.Wills[1].Due = true },
		"sub got load/once 0 again":           func(e *mqttEvidence) { again(e.Inboxes[0], e.Inboxes[0].Got[0]) },
		"sub got will/mortal 0 again":         func(e *mqttEvidence) { again(e.Inboxes[0], mqttReceipt{willTopic, 0, false, 50}) },
		"which nobody sent":                   func(e *mqttEvidence) { again(e.Inboxes[0], mqttReceipt{retainedTopic, 3, false, 50}) },
		"sub got load/once 0 after 1":         func(e *mqttEvidence) { e.Inboxes[0].Got[0].N, e.Inboxes[0].Got[1].N = 1, 0 },
		"share workers lacks load/once 1":     func(e *mqttEvidence) { e.Inboxes[3].Got = nil },
		"share workers got load/once 1 again": func(e *mqttEvidence) { again(e.Inboxes[3], e.Inboxes[3].Got[0]) },
		"lacks load/once 0, sent":             func(e *mqttEvidence) { e.Inboxes[1].Got = e.Inboxes[1].Got[1:] },
		"got the retained message 0":          func(e *mqttEvidence) { e.Inboxes[1].Got[3].N = 0 },
		"got load/state 1 after 2":            func(e *mqttEvidence) { e.Inboxes[1].Got[2] = mqttReceipt{retainedTopic, 2, false, 6} },
		"the retained message at n1 is 1":     func(e *mqttEvidence) { e.Retained["n1"] = 1 },
		"stayer lacks will 0":                 func(e *mqttEvidence) { e.Inboxes[4].Got = e.Inboxes[4].Got[1:] },
		"stayer lacks load/once 2":            func(e *mqttEvidence) { e.Inboxes[4].Got = e.Inboxes[4].Got[:5] },
		"loner lacks load/once 1":             func(e *mqttEvidence) { e.Inboxes[5].Got = e.Inboxes[5].Got[1:] },
		"share crew got load/once 2 again":    func(e *mqttEvidence) { again(e.Inboxes[7], e.Inboxes[6].Got[0]) },
		"left no shape":                       func(e *mqttEvidence) { e.Starved = []time.Duration{time.Second} },
		"has no answer":                       func(e *mqttEvidence) { e.Unanswered = true },
		"had no session":                      func(e *mqttEvidence) { e.Forgotten = []string{"sub had no session"} },
	} {
		e := goodMQTT()
		spoil(e)
		if wrong := checkMQTT(e); len(wrong) != 1 || !strings.Contains(wrong[0], want) {
			t.Errorf("want %q, got %q", want, wrong)
		}
	}
}
