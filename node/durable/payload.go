package durable

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"

	"imroute/mesh/wire"
	"imroute/node/client"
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

	Once    bool           // the cluster does not repeat this message
	First   wire.MessageID // the first attempt at this request; zero: this is it
	Callers callChain      // the ids whose turns wait for this one
	Kind    declaredKind   // of the method, if the recipient is to check it
}

// envelope is a call as JSON has it.
type envelope struct {
	Once    bool                      `json:"@once,omitzero"`
	First   string                    `json:"@first,omitempty"`
	Callers callChain                 `json:"@callers,omitempty"`
	Kind    declaredKind              `json:",embed"`
	Methods map[string]jsontext.Value `json:",embed"`
}

func (c *call) payload() ([]byte, error) {
	e := envelope{Once: c.Once, Callers: c.Callers, Kind: c.Kind, Methods: map[string]jsontext.Value{c.Method: c.Arg}}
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
	c := &call{Once: e.Once, Callers: e.Callers, Kind: e.Kind}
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
func callOf[S, A, R any](n hold.IDs, id string, method func(*S, *Turn, A) (R, error), arg A, opts ...client.SendOption) (_ *call, err error) {
	c := new(call)
	if c.Method, err = nameOf(method); err != nil {
		return nil, err
	}
	if c.Kind, err = checkRecipient(n, id, declaredKind{Type: reflect.TypeFor[S]().String()}); err != nil {
		return nil, err
	}
	if client.HasKey(opts...) { // see declared.go
		c.Kind = declaredKind{}
	}
	if c.Arg, err = json.Marshal(arg, lenient); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "the argument of %s: %v", c.Method, err)
	}
	return c, nil
}
