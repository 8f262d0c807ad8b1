// This program makes bob a persistent member of a group, with the SDK of a release:
//
//	join ADDRESS TOKEN GROUP
package main

import (
	"context"
	"errors"
	"log"
	"os"

	"imroute/node/client"
)

func main() {
	ctx := context.Background()
	bob, err := client.Dial(ctx, client.Config{Addrs: os.Args[1:2], Client: "bob", Token: os.Args[2]})
	if err == nil {
		err = errors.Join(bob.JoinForGood(ctx, os.Args[3]), bob.Close(ctx))
	}
	if err != nil {
		log.Fatal(err)
	}
}
