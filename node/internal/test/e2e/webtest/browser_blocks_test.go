package webtest_test

import (
	"testing"

	"imroute/node/internal/test/faults"
)

// TestBrowserBlocks uses the JavaScript SDK, and so the JSON protocol, to block a user.
func TestBrowserBlocks(t *testing.T) { blocksStory(t, inChromium(t)) }

func blocksStory(t *testing.T, open opener) {
	c := faults.Start(t, faults.Options{Nodes: 1, Timings: faults.DefaultTimings()})
	p := open(t, "http://"+c.Nodes[0].ClientWS+"/")
	got := p.eval(`(async () => {
		const { Client } = await import("/v1/imroute.js");
		const [ann, bob] = [new Client({ client: "ann/web" }), new Client({ client: "bob" })];
		ann.on("message", () => {});
		await Promise.all([ann.connect(), bob.connect()]);
		const log = [];
		const reason = (call) => call.then((r) => r.reason, (err) => err.reason);
		let online;
		const sees = async (want) => {
			while (online !== want) await new Promise(requestAnimationFrame);
		};
		await bob.watch("ann", (p) => (online = p.online));
		await sees(true);

		await ann.block("bob");
		await sees(false);
		log.push(await ann.blocked(), await reason(bob.send("ann", "hi", { ack: "owner" })));
		log.push(await reason(ann.block("bob/web")), await reason(ann.block("ann")));

		await ann.unblock("bob");
		await sees(true);
		log.push(await ann.blocked(), await reason(bob.send("ann", "hi", { ack: "owner" })));
		await Promise.all([ann.close(), bob.close()]);
		return JSON.stringify(log);
	})()`)
	if want := `[["bob"],"offline","bad_request","bad_request",[],"delivered"]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
