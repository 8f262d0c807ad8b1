package conformance

import (
	"context"

	"imroute/node/client"
	"imroute/node/internal/mqtt/packet"
)

// oddTextsStory stores names and properties over which mosquitto_sub would close each connection.
func oddTextsStory(r *rig) {
	sub := func(args string) string { return r.output(r.mosquitto("mosquitto_sub", second, args+" -W 20")) }
	const session = "-c -i TOPIClamp -t TOPIC/# -t $u/TOPIClamp -q 1"
	sub(session + " -E")

	eve, err := client.Dial(r.Context(), client.Config{Addrs: []string{r.sdk}, Client: r.prefix + "eve/\uffff"})
	if err != nil {
		r.Fatal(err)
	}
	defer eve.Close(context.Background())
	for _, to := range []client.Address{client.ToGroup(r.topic("room\ufdd0")), client.ToClient(r.prefix + "lamp")} {
		if _, err := eve.SendTo(r.Context(), to, []byte("x"), client.Keep()); err != nil {
			r.Fatal(err)
		}
	}
	r.publish("last", "wanted", 1)
	same(r, "queued", sub(session+" -C 3 -F %t"), r.topic("room\ufffd")+"\n$u/"+r.prefix+"lamp\n"+r.topic("last"))

	if r.v == packet.V5 {
		odd := packet.Properties{ContentType: packet.Some("a\x7fb"), User: []packet.UserProperty{{Name: "n\ufffe", Value: "two\nlines"}}}
		r.publisher().PublishWith(packet.Publish{Topic: r.topic("odd"), Payload: []byte("x"), QoS: 1, Retain: true, Properties: odd})
		same(r, "retained", sub("-t TOPIC/odd -C 1 -F %C,%P"), "a b,n\ufffd:two lines")
	}
}
