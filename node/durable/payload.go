package durable

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"

	"imroute/mesh/wire"
	"imroute/node/hold"
)

// The options for states, arguments and replies. Names match in any case, as callers in other languages write them.
var (
	lenient = json.JoinOptions(json.Deterministic(true), json.MatchCaseInsensitiveNames(true), jsonv1.FormatDurationAsNano(true))
	strict  = json.JoinOptions(lenient, json.RejectUnknownMembers(true))
)

// call is the payload of a message. That is an object with one member, which has the method's name and its argument. The
// other fields are members whose names begin with "@".
type call struct {
	Method string
	Arg    jsontext.Value

	First   wire.MessageID // the first attempt at this request; zero: this is it
	Callers []string       // the ids whose turns wait for this one
}

// envelope is a call as JSON has it.
type envelope struct {
	First   string                    `json:"@first,omitempty"`
	Callers []string                  `json:"@callers,omitempty"`
	Methods map[string]jsontext.Value `json:",embed"`
}

func (c *call) payload() ([]byte, error) {
	e := envelope{Callers: c.Callers, Methods: map[string]jsontext.Value{c.Method: c.Arg}}
	if c.First != (wire.MessageID{}) {
		e.First = c.First.String()
	}
	return json.Marshal(e)
}

func parseCall(payload []byte) (*call, error) {
	var e envelope
	err := json.Unmarshal(payload, &e)
	if err == nil && len(e.Methods) != 1 {
		err = errors.New("it must name one method")
	}
	c := &call{Callers: e.Callers}
	if err == nil && e.First != "" {
		c.First, err = wire.ParseMessageID(e.First)
	}
	if err != nil {
		return nil, fmt.Errorf(`the message is not a call such as {"Method": ARGUMENT}: %w`, err)
	}
	for name, arg := range e.Methods {
		c.Method, c.Arg = name, arg
	}
	return c, nil
}

// callOf returns the call of a method that is given as (*S).Name. n may be nil.
func callOf[S, A, R any](n hold.IDs, id string, method func(*S, *Turn, A) (R, error), arg A) (*call, error) {
	name, err := nameOf(method)
	if err == nil {
		err = checkRecipient(n, id, reflect.TypeFor[S]())
	}
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(arg, lenient)
	if err != nil {
		return nil, wire.Errorf(wire.BadRequest, "the argument of %s: %v", name, err)
	}
	return &call{Method: name, Arg: encoded}, nil
}
