package faults

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// mqttEvidence is what the MQTT clients of a workload have seen. A time of 0 stands for never.
type mqttEvidence struct {
	Published  map[string][]mqttPublish // by topic. The payload of each is its index
	Wills      []mqttWill               // likewise
	Inboxes    []*mqttInbox
	Values     *valueEvidence  // nil without LoadOptions.values
	Forgotten  []string        // logins that found no session
	Starved    []time.Duration // when a client got no shape of filters, because another one had taken them
	Retained   map[string]int  // the payload of retainedTopic in the end, by node
	Unanswered bool            // in the end, a publisher still waits for the answer to a message

	Club map[string]*clubRound // by group
}

type mqttPublish struct {
	QoS         byte
	Sent, Acked time.Duration // Sent is the first attempt
}

// mqttWill belongs to one attempt to connect. Unless it is Due, it may be sent or not: the node may
// have died between the client's packet and the store.
type mqttWill struct {
	Due          bool // the connection was accepted, and has ended without DISCONNECT
	Began, Ended time.Duration
}

// mqttInbox has the messages of a persistent session that has subscribed before the first one, or with
// Clean those of one connection.
type mqttInbox struct {
	Client         string
	Share          string // of which the client is a member, or empty
	Clean          bool
	Asleep         bool          // the client is away until all faults are over
	Left           bool          // with Clean: the connection has ended
	Asked, Granted time.Duration // with Clean: SUBSCRIBE and SUBACK
	Got            []mqttReceipt
}

type mqttReceipt struct {
	Topic    string
	N        int
	Retained bool
	At       time.Duration
}

// mqttMessage names a message or a will.
type mqttMessage struct {
	topic string
	n     int
}

const willTopic = willTopics + "mortal"

// checkMQTT returns the broken promises.
func checkMQTT(e *mqttEvidence) []string {
	wrong := slices.Concat(e.Forgotten, e.missing(), checkValues(e.Values))
	if len(e.Starved) > 0 {
		wrong = append(wrong, fmt.Sprintf("one client left no shape of filters to another at %v", e.Starved))
	}
	if e.Unanswered {
		wrong = append(wrong, "a publisher has no answer to a message")
	}
	for _, inbox := range e.receivers() {
		wrong = append(wrong, e.doubles(inbox)...)
	}
	for _, inbox := range e.Inboxes {
		if inbox.Share == "" { // a repeat may go to another member
			wrong = append(wrong, e.disorder(inbox)...)
		}
		if inbox.Left && inbox.Share != crew {
			wrong = append(wrong, e.gaps(inbox)...)
		}
		if inbox.Clean {
			wrong = append(wrong, e.staleRetained(inbox)...)
		}
	}
	last := len(e.Published[retainedTopic]) - 1
	for _, node := range slices.Sorted(maps.Keys(e.Retained)) {
		if got := e.Retained[node]; got < e.lastAcked(retainedTopic, math.MaxInt64) || got > last {
			wrong = append(wrong, fmt.Sprintf("the retained message at %s is %d, but the last one is %d", node, got, last))
		}
	}
	return wrong
}

// receivers returns the inboxes, with one for all members of a share that has several. The crew counts
// as a connection that has ended, because its messages are lost with a member's node.
func (e *mqttEvidence) receivers() (all []*mqttInbox) {
	shares := map[string]*mqttInbox{}
	for _, inbox := range e.Inboxes {
		if inbox.Share != workers && inbox.Share != crew {
			all = append(all, inbox)
			continue
		}
		share := shares[inbox.Share]
		if share == nil {
			share = &mqttInbox{Client: "share " + inbox.Share, Share: inbox.Share, Clean: inbox.Clean, Left: inbox.Clean}
			shares[inbox.Share], all = share, append(all, share)
		}
		share.Got = append(share.Got, inbox.Got...)
	}
	return all
}

// firsts returns when each message came first.
func (in *mqttInbox) firsts() map[mqttMessage]time.Duration {
	firsts := map[mqttMessage]time.Duration{}
	for _, r := range slices.Backward(in.Got) {
		firsts[mqttMessage{r.Topic, r.N}] = r.At
	}
	return firsts
}

// missing finds acknowledged messages and due wills that a persistent subscriber lacks, or a connection
// that has lasted since before they were sent.
func (e *mqttEvidence) missing() (wrong []string) {
	for _, inbox := range e.receivers() {
		if inbox.Clean && (inbox.Left || inbox.Granted == 0) {
			continue
		}
		firsts := inbox.firsts()
		for _, topic := range slices.Sorted(maps.Keys(e.Published)) {
			for n, p := range e.Published[topic] {
				if p.Sent > inbox.Granted && p.Acked != 0 && firsts[mqttMessage{topic, n}] == 0 {
					wrong = append(wrong, fmt.Sprintf("%s lacks %s %d, which was acknowledged at %v", inbox.Client, topic, n, p.Acked))
				}
			}
		}
		for n, w := range e.Wills {
			if w.Due && w.Began > inbox.Granted && inbox.Share == "" && firsts[mqttMessage{willTopic, n}] == 0 {
				wrong = append(wrong, fmt.Sprintf("%s lacks will %d, whose connection ended at %v", inbox.Client, n, w.Ended))
			}
		}
	}
	return wrong
}

// doubles finds wills and QoS 2 messages that came twice, and messages that nobody sent.
func (e *mqttEvidence) doubles(inbox *mqttInbox) (wrong []string) {
	seen := map[mqttMessage]bool{}
	for _, r := range inbox.Got {
		m, isWill := mqttMessage{r.Topic, r.N}, r.Topic == willTopic && r.N < len(e.Wills)
		switch {
		case !isWill && r.N >= len(e.Published[r.Topic]):
			wrong = append(wrong, fmt.Sprintf("%s got %s %d, which nobody sent", inbox.Client, r.Topic, r.N))
		case seen[m] && (isWill || e.Published[r.Topic][r.N].QoS == 2):
			wrong = append(wrong, fmt.Sprintf("%s got %s %d again at %v", inbox.Client, r.Topic, r.N, r.At))
		}
		seen[m] = true
	}
	return wrong
}

// sentAfter reports whether a receipt is of a message that was first sent after a time.
func (e *mqttEvidence) sentAfter(r mqttReceipt, at time.Duration) bool {
	all := e.Published[r.Topic]
	return r.N < len(all) && all[r.N].Sent > at
}

// disorder finds messages that came for the first time after a later one. A connection may get the
// repeat of a message from before its subscription. A new writer may publish the retained message again,
// so a clean session may get that one early.
func (e *mqttEvidence) disorder(inbox *mqttInbox) (wrong []string) {
	seen, highest, second := map[mqttMessage]bool{}, map[string]int{}, map[string]int{}
	for _, r := range inbox.Got {
		m := mqttMessage{r.Topic, r.N}
		counts := r.Retained || e.sentAfter(r, inbox.Granted) && (!inbox.Clean || inbox.Granted != 0)
		passed := highest[r.Topic]
		if inbox.Clean && r.Topic == retainedTopic && !r.Retained {
			passed = second[r.Topic]
		}
		if counts && !seen[m] && r.N < passed {
			wrong = append(wrong, fmt.Sprintf("%s got %s %d after %d, at %v", inbox.Client, r.Topic, r.N, highest[r.Topic], r.At))
		}
		if !seen[m] {
			second[r.Topic] = max(second[r.Topic], min(highest[r.Topic], r.N))
		}
		seen[m], highest[r.Topic] = true, max(highest[r.Topic], r.N)
	}
	return wrong
}

// gaps finds messages that a connection lacks although they were sent after its SUBACK, and acknowledged
// before another one was sent that it has.
func (e *mqttEvidence) gaps(inbox *mqttInbox) (wrong []string) {
	firsts, latest := inbox.firsts(), map[string]time.Duration{}
	for _, r := range inbox.Got {
		if inbox.Granted != 0 && e.sentAfter(r, inbox.Granted) {
			latest[r.Topic] = max(latest[r.Topic], e.Published[r.Topic][r.N].Sent)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(latest)) {
		for n, p := range e.Published[topic] {
			if p.Sent > inbox.Granted && p.Acked != 0 && p.Acked < latest[topic] && firsts[mqttMessage{topic, n}] == 0 {
				wrong = append(wrong, fmt.Sprintf("%s, which subscribed at %v, lacks %s %d, sent at %v", inbox.Client, inbox.Granted, topic, n, p.Sent))
			}
		}
	}
	return wrong
}

// lastAcked returns the last message of a topic up to which all were acknowledged before a time, or -1.
func (e *mqttEvidence) lastAcked(topic string, before time.Duration) int {
	open := slices.IndexFunc(e.Published[topic], func(p mqttPublish) bool { return p.Acked == 0 || p.Acked >= before })
	if open < 0 {
		open = len(e.Published[topic])
	}
	return open - 1
}

// staleRetained finds a retained message that had been replaced before the subscription.
func (e *mqttEvidence) staleRetained(inbox *mqttInbox) (wrong []string) {
	for _, r := range inbox.Got {
		if last := e.lastAcked(r.Topic, inbox.Asked); r.Retained && r.N < last {
			wrong = append(wrong, fmt.Sprintf("%s got the retained message %d, although %d was acknowledged before", inbox.Client, r.N, last))
		}
	}
	return wrong
}

// served returns the time from since until every persistent subscriber had a later message of each topic,
// and the wills of the connections that ended between since and until.
func (e *mqttEvidence) served(since, until time.Duration) (took time.Duration, err error) {
	var lacks []string
	for _, inbox := range e.receivers() {
		if inbox.Clean || inbox.Share != "" || inbox.Asleep {
			continue
		}
		for topic := range e.Published {
			i := slices.IndexFunc(inbox.Got, func(r mqttReceipt) bool { return r.Topic == topic && e.sentAfter(r, since) })
			if i < 0 {
				lacks = append(lacks, inbox.Client+" lacks "+topic)
				continue
			}
			took = max(took, inbox.Got[i].At-since)
		}
		firsts := inbox.firsts()
		for n, w := range e.Wills {
			at := firsts[mqttMessage{willTopic, n}]
			if w.Due && w.Ended >= since && w.Ended <= until {
				took = max(took, at-w.Ended)
				if at == 0 {
					lacks = append(lacks, fmt.Sprint(inbox.Client, " lacks will ", n))
				}
			}
		}
	}
	if len(lacks) > 0 || len(e.Published) == 0 {
		return 0, fmt.Errorf("%d topics so far; %s", len(e.Published), strings.Join(lacks, ", "))
	}
	return took, nil
}

func (e *mqttEvidence) operations() int {
	n := len(e.Wills) + len(e.Inboxes)
	for _, all := range e.Published {
		n += len(all)
	}
	return n
}
