//go:build ignore

// This program freezes the client frames of a release. Copy it into a checkout of that release and
// run it there:
//
//	go run write_frames.go > client-frames.jsonl
//
// Each line has one frame three times: its values by their names in Go, its binary form and its
// JSON form. The tests of node/internal/transport read the last release's file. Never edit it.
package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"

	"imroute/mesh/wire"
)

// more has the fields that the examples in testdata/wire lack. A release ignores those that it
// does not know.
const more = `
json {"type":"login","client":"bob","instance":"1","attempt":"1","version":1,"if_free":true}
json {"type":"welcome","instance":"77","epoch":"1","node":"n1","idle_ms":1,"max_payload":1,"clock":123456}
json {"type":"kick","code":103,"text":"by an operator"}
json {"type":"result","id":"1","code":13,"retry_ms":250}
json {"type":"fetch","to":"bob","id":"1","after":"5","first":"1"}
json {"type":"welcome","instance":"77","epoch":"1","node":"n1","idle_ms":1,"max_payload":1,"addr":"n1.example:7902"}
json {"type":"ping","id":"1","foreground":true}
json {"type":"login","client":"bob","instance":"1","attempt":"1","version":1,"progress":true}
json {"type":"entry","to":"alice","from":"bob","id":"2","re":"3","seq":"413","at":"90234","incomplete":true,"imported":true}
json {"type":"head","kind":"group","to":"lobby","room_at":"90250","own_at":"90251"}
json {"type":"prefer","to":"alice","id":"19","own_data":"pinned","set_own_data":true}
json {"type":"presence","client":"alice","last_seen":"1700000000000"}
json {"type":"edit","to":"alice","id":"23","seq":"415","order":"9","if_version":"90260","payload":"hello"}
json {"type":"entry","to":"alice","from":"bob","id":"2","re":"3","seq":"415","at":"90260","stopped":true}
json {"type":"ping","id":"1","handover":1}
json {"type":"send","to":"room-7","id":"24","request":true,"once":true,"payload":"book"}
json {"type":"login","client":"bob","instance":"1","attempt":"1","version":1,"wait_ms":5000}
json {"type":"login","client":"server/1","instance":"1","attempt":"1","version":1,"slots":true,"bundles":true}
json {"type":"login","slot":1,"client":"bob","instance":"1","attempt":"1","version":1,"age_ms":1500}
json {"type":"kick","slot":2,"code":111,"retry_ms":1000,"full":true}
json {"type":"deliver","to_slots":[1,2,5],"kind":"group","to":"lobby","from":"alice","id":"2","instance":"5501","ack":"client","payload":"hi"}
json {"type":"ack","to_slots":[1,2,5],"id":"2","instance":"5501"}
json {"type":"welcome","instance":"77","epoch":"1","node":"n1","idle_ms":1,"max_payload":1,"receipts":true}
json {"type":"login","client":"room-7","instance":"1","attempt":"1","version":1,"description":"a room","hides_sender":true}
`

func main() {
	examples, err := os.ReadFile("testdata/wire/frames.txt")
	if err != nil {
		log.Fatal(err)
	}
	for line := range strings.Lines(string(examples) + more) {
		var f wire.Frame
		text, ok := strings.CutPrefix(line, "json ")
		if ok && wire.UnmarshalFrameJSON([]byte(text), &f) == nil {
			write(f)
		}
	}
	for code := wire.Code(1); code < 256; code++ {
		if !strings.HasPrefix(code.String(), "code_") {
			write(wire.Frame{Type: wire.TypeResult, ID: 1, Code: code})
		}
	}
}

func write(f wire.Frame) {
	values := map[string]any{}
	v := reflect.ValueOf(f)
	for i := range v.NumField() {
		if !v.Field(i).IsZero() {
			values[v.Type().Field(i).Name] = v.Field(i).Interface()
		}
	}
	if f.Kind != 0 {
		values["Kind"] = f.Kind.String()
	}
	text, err := wire.AppendFrameJSON(nil, &f)
	if err != nil {
		log.Fatal(err)
	}
	frame, err := json.Marshal(values)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf(`{"frame":%s,"binary":%q,"json":%s}`+"\n", frame, hex.EncodeToString(wire.AppendFrame(nil, &f)), text)
}
