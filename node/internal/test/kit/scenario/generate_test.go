package scenario

import (
	"slices"
	"strings"
	"testing"
)

func TestTheSeedsOfCIHaveEveryKindOfStep(t *testing.T) {
	var all strings.Builder
	for seed := range uint64(rareEvery) {
		all.WriteString(Generate(seed))
	}
	for _, want := range []string{
		"try send", "try enqueue", "try cancel", "try retry", "try read", "try markRead", "try edit", "try recall", "try react", "try unreact",
		"try join", "try leave", "try mute", "try closeThread", "try loadOlder", "try loadNewer", "try background", "try kill", "damaged=true",
		"history=all", "DELETE /groups/team\n", "/history\n", "\ncut ", "\nsilence ", "\noffline ", "\nslow ", "\nat ", "\nkill n2", "\ncheck fresh",
		"tab=true", "newestFirst=true", "try erase", "PUT /bans/", "502 Bad Gateway",
	} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("no seed has %q", want)
		}
	}
}

func TestASeedGivesOneScenarioThatCanBePrinted(t *testing.T) {
	for seed := range uint64(50) {
		s, err := parseSingle("seed", Generate(seed))
		if err != nil {
			t.Fatal(err)
		}
		if _, again, _ := strings.Cut(Generate(seed), "\n"); s.String() != again {
			t.Fatalf("seed %d is printed as\n%s\nand generated as\n%s", seed, s, again)
		}
	}
}

func TestMinimizeKeepsOnlyWhatAFailureNeeds(t *testing.T) {
	got := minimize([]byte("abcdefghijklmnopqrstuvwxyz"), func(rest []byte) bool {
		return slices.Contains(rest, 'c') && slices.Contains(rest, 'x') && strings.ContainsAny(string(rest), "hq")
	})
	if string(got) != "chx" && string(got) != "cqx" {
		t.Errorf("got %s", got)
	}
}

func TestAThreadMustBeAPartOfTheHistory(t *testing.T) {
	read := func(text string) fields { return tokenize(text, nil).fields(0) }
	bob := conversation{"user", "bob"}
	want := &account{histories: map[conversation][]fields{bob: storedMessages(read(`messages=[{seq=1} {seq=2} {seq=3 payload=c}]`))}}
	for thread, aspect := range map[string]string{
		`messages=[{seq=1} {seq=2} {seq=3 text=c}]`:               "",
		`messages=[{seq=2}] more=true moreNewer=true`:             "",
		`messages=[{seq=2}] more=true`:                            "messages of a thread",
		`messages=[{seq=2}] moreNewer=true`:                       "messages of a thread",
		`messages=[] more=true moreNewer=true`:                    "messages of a thread",
		`messages=[{seq=1} {seq=3 text=c}]`:                       "messages of a thread",
		`messages=[{seq=3 text=c} {seq=4}] more=true`:             "messages of a thread",
		`messages=[{seq=3 text=old}] more=true`:                   "text of a message",
		`messages=[{seq=3 text=c reactions=[{key=a}]}] more=true`: "reactions of a message",
		`messages=[{seq=3 text=c}] more=true stale=true`:          "stale of a thread",
	} {
		var got string
		if d := compareThread(bob, want, read(thread)); d != nil {
			got = d.aspect
		}
		if got != aspect {
			t.Errorf("%s: got %q, want %q", thread, got, aspect)
		}
	}
}
