package client

import "testing"

func TestOnlyDoneMessagesSkipTheHandlerInALaterSession(t *testing.T) {
	var d doneLog
	expect := func(at uint64, want bool) {
		t.Helper()
		if got := d.takeRepeat(at); got != want {
			t.Errorf("message %d is a repeat: %t, want %t", at, got, want)
		}
	}
	d.enter(new(session))
	for _, at := range []uint64{3, 7, 8, 9} {
		d.add(at)
	}
	expect(3, false) // only another session repeats messages

	d.enter(new(session))
	expect(5, false) // it was set aside, and is retried now
	expect(7, true)
	expect(7, false)

	d.enter(new(session))
	expect(8, true)
	expect(10, false)
	expect(9, false) // the node has passed it
}
