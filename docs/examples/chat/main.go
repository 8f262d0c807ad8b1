// Chat is a chat server in any number of instances. People use it with `nc HOST PORT`. Everybody
// hears everybody, whatever the instance. On several machines, all need the same IMROUTE_SECRET.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"strings"

	"imroute/node"
	"imroute/node/client"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:5000", "address for people")
	mesh := flag.String("mesh", "127.0.0.1:7900", "address of this instance for the others")
	join := flag.String("join", "127.0.0.1:7900", "mesh addresses of all instances")
	expect := flag.Int("expect", 0, "instances that begin together; default: all")
	data := flag.String("data", "chat-data", "data folder")
	flag.Parse()
	n, err := node.Start(context.Background(), node.Config{
		Data: *data, Mesh: node.Bind{Bind: *mesh}, Join: strings.Split(*join, ","),
		Discover: node.Discover{Cluster: "chat", Secret: os.Getenv("IMROUTE_SECRET"), Expect: *expect},
	}, nil)
	if err != nil {
		log.Fatal(err)
	}
	go func() { <-n.Done(); log.Fatal(n.Err()) }() // without its node, this instance is of no use
	l, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready at", l.Addr())
	for {
		c, err := l.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go serve(n, c)
	}
}

// serve holds a person's name for as long as the connection lasts. Whoever comes with the same name
// takes it over.
func serve(n *node.Node, c net.Conn) {
	defer c.Close()
	fmt.Fprint(c, "your name: ")
	lines := bufio.NewScanner(c)
	if !lines.Scan() {
		return
	}
	me, err := n.Hold(context.Background(), lines.Text(), node.Handler{
		Public:  true,
		Groups:  []string{"everybody"},
		Message: func(m node.Message) { fmt.Fprintf(c, "%s %s\n", m.From, m.Payload) },
	})
	if err != nil {
		fmt.Fprintln(c, err)
		return
	}
	defer me.Release()
	context.AfterFunc(me.Context(), func() { c.Close() })
	say := func(text string) {
		_, _ = me.SendTo(context.Background(), client.ToGroup("everybody"), []byte(text))
	}
	say("enters")
	defer say("leaves")
	for lines.Scan() {
		say("says: " + lines.Text())
	}
}
