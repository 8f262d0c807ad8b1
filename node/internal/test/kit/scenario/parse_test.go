package scenario

import (
	"os"
	"strings"
	"testing"
)

const root = "../../../../../"

// TestFilesAreComplete checks that each scenario states its rule, and can lose it.
func TestFilesAreComplete(t *testing.T) {
	scripts, err := load(root + "testdata/scenarios")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range scripts {
		if text, _ := os.ReadFile(s.path); !strings.HasPrefix(string(text), "# ") {
			t.Errorf("%s does not begin with a comment", s.name)
		}
		if !s.has("without") {
			t.Errorf("%s has no line \"without\"", s.name)
		}
	}
}

func TestWrongLinesAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		`ann`:                               "want a command or an event",
		`ann send text="open`:               "quotation mark is not closed",
		`ann send text=`:                    "want a value",
		`ann send hello`:                    "unexpected hello",
		`ann send ids=[a b`:                 "want a value",
		`ann send at=$at`:                   "no earlier line has ?at",
		`ann send text=99999999*x`:          "at most",
		`ann send x=[[[[[[[[[[[]]]]]]]]]]]`: "nested too deeply",
		`ann sees message -> text=a`:        "unexpected ->",
		`at ann sideways send -> drop`:      "want up or down",
		`at ann up send`:                    "want ->",
		`without ann up send -> cut`:        "want drop or",
		`without ann command send -> drop`:  "want set or unset",
		`kill n9`:                           "want n1 or n2",
	} {
		_, err := parse("core/a.txt", "# rule\n"+line)
		if err == nil || !strings.HasPrefix(err.Error(), "core/a.txt:2: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

func TestPatterns(t *testing.T) {
	got, err := decode([]byte(`{"seq":"9007199254740993","count":2,"open":false,"messages":[{"text":"a"},{"text":"b","seq":2}]}`))
	if err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string]bool{
		`seq=9007199254740993 count="2"`:   true,
		`seq=9007199254740992`:             false,
		`open=false absent=0 nothing=[]`:   true,
		`open=true`:                        false,
		`count=0`:                          false,
		`messages=[a {seq=2}]`:             true,
		`messages=[b a]`:                   false,
		`messages=[a]`:                     false,
		`messages=[]`:                      false,
		`count=[]`:                         false,
		`absent={text=a}`:                  false,
		`count=?n`:                         true,
		`absent=?n`:                        false,
		`messages=[{text=a} {text="b c"}]`: false,
	} {
		if want != matches(tokenize(pattern, map[string]bool{}).fields(0), got, fields{}) {
			t.Errorf("%s: want %v", pattern, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("needs views\nann connect tokens=[{exp=1} {}]\nawait ann down welcome epoch=?e\nann send text=3*x at=$e -> error=\"a\\n\"")
	f.Add("at every ann up sync -> unset at first\nwithout ann command send -> set to=b\nkill n2\ntell ann kick code=1")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := parse("core/a.txt", text)
		if err != nil {
			return
		}
		for _, st := range s.steps {
			if st.verb == "" || st.line == 0 {
				t.Errorf("incomplete step %+v", st)
			}
			describe(resolve(st.fields, fields{})) // it panics if a value is no JSON
		}
	})
}
