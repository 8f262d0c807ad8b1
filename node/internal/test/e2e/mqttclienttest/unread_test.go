package mqttclienttest

import (
	"strconv"
	"testing"

	"imroute/node/client"
)

// TestFirstSubscription: a phone subscribes for the first time while messages to it are being stored.
// It gets each one once and in order, and its next session gets none of them again.
func TestFirstSubscription(t *testing.T) {
	c := start(t, 2, nil)
	app := c.sdk(t, 0, "adam")
	const count = 60
	send := func(i int) error {
		_, err := app.Send(patient(t), "eve", []byte(strconv.Itoa(i)), client.Keep())
		return err
	}
	phone := c.device(t, 1, persistent("eve/phone"))
	begun, done := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < count && err == nil; i++ {
			err = send(i)
			if i == 5 || i < 5 && err != nil {
				close(begun)
			}
		}
		done <- err
	}()
	<-begun
	phone.Subscribe("$u/eve", 1)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	for i := range count {
		phone.Take("$u/eve", strconv.Itoa(i))
	}
	phone.Disconnect()

	c.device(t, 0, hello("eve/phone")).Disconnect() // discards the session
	if err := send(count); err != nil {
		t.Fatal(err)
	}
	phone = c.device(t, 1, persistent("eve/phone"))
	phone.Subscribe("$u/eve", 1)
	phone.Take("$u/eve", strconv.Itoa(count))
}
