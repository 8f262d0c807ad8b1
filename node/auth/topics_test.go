package auth

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestTopicPatterns(t *testing.T) {
	for _, c := range []struct {
		pattern, client string
		may, mayNot     []string
	}{
		{"topic:devices/%c/#", "d1", []string{"devices/d1", "devices/d1/#", "devices/d1/+/x"}, []string{"devices/+/x", "devices/d12", "#"}},
		{"topic:devices/%c/#", "ann/p", []string{"devices/ann/p/x"}, []string{"devices/ann/x", "devices/ann/+"}},
		{"topic:users/%u/+", "ann/p", []string{"users/ann/+", "users/ann/x"}, []string{"users/ann/#", "users/ann", "users/ann/x/y"}},
		{"topic:devices/%c/#", "+", nil, []string{"devices/d1/x", "devices/+/x"}},
		{"topic:devices/%c", "ann/#", nil, []string{"devices/ann/x", "devices/ann/#"}},
		{"topic:users/%u", "ann/#", []string{"users/ann"}, nil},
		{"topic:%u/%c", "%c", []string{"%c/%c"}, nil},
		{"topic:#", "d1", []string{"#", "+/a", "a", "/"}, []string{"$SYS/a", "$SYS/#"}},
		{"topic:$SYS/#", "d1", []string{"$SYS/+"}, []string{"#"}},
		{"group:room-*", "d1", []string{"room-1", "room-1/#", "room-/+"}, []string{"#", "+", "room/+"}},
		{"group:a/*", "d1", []string{"a/+", "a/b/#"}, []string{"a/#"}},
		{"group:a/#", "d1", nil, []string{"a/#", "a/b"}},
		{"group:*", "d1", []string{"#", "+/a"}, nil},
		{"*", "d1", []string{"#", "$SYS/#"}, nil},
	} {
		list := &[]string{c.pattern}
		g := grants(t, list, list).For(wire.ClientID{ID: c.client})
		check := func(filter string, want bool) {
			if may, _, _ := g.Subscribe(filter); may != want {
				t.Errorf("%s for %s: subscribing to %s is %v", c.pattern, c.client, filter, may)
			}
			if strings.ContainsAny(filter, "+#") {
				return
			}
			maySend, _, _ := g.Send(wire.ToGroup, filter)
			mayJoin, _, _ := g.Join(wire.TopicGroup, filter)
			if maySend != want || mayJoin != want {
				t.Errorf("%s for %s: sending to %s is %v, and joining %v", c.pattern, c.client, filter, maySend, mayJoin)
			}
		}
		for _, filter := range c.may {
			check(filter, true)
		}
		for _, filter := range c.mayNot {
			check(filter, false)
		}
	}
}

func TestTopicPatternsAllowNothingElse(t *testing.T) {
	list := &[]string{"topic:#", "topic:$x/%c"}
	g := grants(t, list, list)
	toClient, _, _ := g.Send(wire.ToClient, "bob")
	serve, _, _ := g.Join(wire.TopicService, "clock")
	unfilled, _, _ := g.Subscribe("$x/%c")
	if toClient || serve || unfilled {
		t.Errorf("a client: %v, a service: %v, a template: %v", toClient, serve, unfilled)
	}
}

func TestBadTopicPatterns(t *testing.T) {
	for pattern, want := range map[string]string{
		"topic": "want topic:FILTER", "topic:a+": "whole level", "topic:#/a": "at the end",
		"topic:" + strings.Repeat("x", maxTopicPattern+1): "longer",
	} {
		_, err := ParseGrants(ByToken, Lists{Join: &[]string{pattern}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %v, want %q in it", pattern, err, want)
		}
	}
	if _, err := ParseGrants(ByToken, Lists{Watch: &[]string{"topic:a"}}); err == nil {
		t.Error("a topic was taken for something that has presence")
	}
}

func TestANameOpensNoReservedTopic(t *testing.T) {
	g, err := ParseGrants(ByToken, Lists{Join: &[]string{"topic:%u/#", "topic:$presence/%u"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		user, filter string
		want         bool
	}{
		{"ann", "ann/#", true},
		{"ann", "$presence/ann", true},
		{"$u", "$u/bob", false},
		{"$SYS", "$SYS/#", false},
		{"$presence", "$presence/bob", false},
	} {
		if may, _, _ := g.For(wire.ClientID{ID: c.user}).Subscribe(c.filter); may != c.want {
			t.Errorf("%s may subscribe to %s: %t", c.user, c.filter, may)
		}
	}
}
