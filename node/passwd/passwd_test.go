package passwd

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// Hashes of "sesame" that other programs have made: mosquitto_passwd 2.0.11, and for the 64 bytes of salt
// of later versions OpenSSL and libargon2.
const (
	ofSHA512 = "$6$5Kv5SpCOBqPydXZj$AEFqhO1V+e3lalJKTpe9WGiV6nG93HiZE4XdQWVZsA5r0GCmJKcrzuYs3rcSv/PjeHMdEQo9CCpVpDvosKYdsw=="
	ofPBKDF2 = "$7$101$R4T5oEny8ZSioov9" +
		"$2hwDEdDtteCnrW9sb2Cx6CW18rb9da9Cm8K8CssRL49K+ojKX4EfUEIjk4uoNxWBXa+/heAiOfUd4iLXNfhJYw=="
	ofLongSalt = "$7$1000$hehoWpYPb0KVAnA3qHu0LYHeMlWgJmP+UN7/0g+pZP8wH5oi6lMMg1R5p31Gav3jaK2dueP4HhR3c4SJ0OALkA==" +
		"$eVDjgBIq8zzmFCZBGA1/pwq5ziNt/RlmKlnuM/bj+54dGI/pgodriAzaFdtuFUBH/NPVCdmrVjbA6ly8R4j61Q=="
	ofArgon2id = "$argon2id$v=19$m=47104,t=1,p=1" +
		"$hehoWpYPb0KVAnA3qHu0LYHeMlWgJmP+UN7/0g+pZP8wH5oi6lMMg1R5p31Gav3jaK2dueP4HhR3c4SJ0OALkA" +
		"$QXFx+WQ4H6wAAXvLAWjIydCn8B+hf3LO3mBaX2G3XUT2Cm7FgkdddK0EycLZSx4ETvazWboaqtUjthAiXBHEXg"
)

func TestHashesOfOthers(t *testing.T) {
	for _, text := range []string{ofSHA512, ofPBKDF2, ofLongSalt, ofArgon2id} {
		h, err := ParseHash(text)
		if err != nil || h.String() != text {
			t.Fatalf("%s is read as %s: %v", text, h, err)
		}
		for password, want := range map[string]bool{"sesame": true, "sesame\x00rest": true, "Sesame": false, "": false} {
			if h.Matches(password) != want {
				t.Errorf("%.12s matches %q: want %t", text, password, want)
			}
		}
	}
	if (Hash{}).Matches("") {
		t.Error("the zero hash matches")
	}
}

func TestNew(t *testing.T) {
	for _, kind := range []Kind{SHA512, PBKDF2, Argon2id} {
		h, err := New(kind, "pä ss:word")
		if err != nil {
			t.Fatal(err)
		}
		read, err := ParseHash(h.String())
		if err != nil || !read.Equal(h) || !read.Matches("pä ss:word") {
			t.Errorf("%s does not come back: %v", h, err)
		}
	}
	first, _ := New(SHA512, "x")
	if second, _ := New(SHA512, "x"); first.Equal(second) {
		t.Error("two hashes have the same salt")
	}
	for kind, password := range map[Kind]string{"md5": "x", SHA512: "", PBKDF2: "a\x00b"} {
		if _, err := New(kind, password); err == nil {
			t.Errorf("%s of %q is accepted", kind, password)
		}
	}
}

// asWindowsSaves returns a text with CRLF in each encoding of Notepad and PowerShell.
func asWindowsSaves(text string) [][]byte {
	text = strings.ReplaceAll(text, "\n", "\r\n")
	all := [][]byte{[]byte(text), []byte("\uFEFF" + text)}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		encoded, _ := binary.Append(nil, order, utf16.Encode([]rune("\uFEFF"+text)))
		all = append(all, encoded)
	}
	return all
}

const sample = "ann:" + ofPBKDF2 + "\n# old: users\n\n zoë b : " + ofArgon2id + " :note\nann:" + ofSHA512

func TestParse(t *testing.T) {
	for _, text := range append(asWindowsSaves(sample), []byte(sample)) {
		users, err := Parse(text)
		if err != nil || len(users) != 2 || users["ann"].String() != ofSHA512 || users["zoë b"].String() != ofArgon2id {
			t.Errorf("%.20q: got %v, %v", text, users, err)
		}
	}
}

var faulty = map[string]string{
	"bob":                      "want USER:HASH",
	"bob:":                     "want USER:HASH",
	":" + ofSHA512:             "want USER:HASH",
	"bob:hunter2":              "begins with $6$",
	"bob:" + ofPBKDF2[:60]:     "cut off",
	"bob:$6$hunter2":           "want $6$SALT$HASH",
	"bob:$6$!$hunter2":         "salt",
	"bob:$7$0$AAAA$AAAA":       "rounds",
	"bob:$7$99999999$AAAA$AAA": "rounds",
	"zo\xeb:" + ofSHA512:       "save it as UTF-8",

	"bob:$argon2id$v=19$m=4000000,t=1,p=1$AAAA$AAAAAAAA": "memory",
	"bob:$argon2id$v=19$m=64,t=1,p=256$AAAA$AAAAAAAA":    "lanes",
	"bob:$argon2id$v=16$m=64,t=1,p=1$AAAA$AAAAAAAA":      "v=19",
}

func TestFaultyLineIsNamed(t *testing.T) {
	for line, want := range faulty {
		_, err := Parse([]byte("# users\nann:" + ofSHA512 + "\n" + line + "\n"))
		if err == nil || !strings.HasPrefix(err.Error(), "line 3: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		} else if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the error has the password: %v", err)
		}
	}
}

func TestEdit(t *testing.T) {
	h, _ := ParseHash(ofSHA512)
	text, err := Set(asWindowsSaves("# users\nann:" + ofPBKDF2 + "\ncat:" + ofPBKDF2)[2], "bob", h)
	if err == nil {
		text, err = Set(text, "ann", h)
	}
	text, found := Delete(text, "cat")
	if want := "# users\r\nann:" + ofSHA512 + "\r\nbob:" + ofSHA512 + "\r\n"; err != nil || !found || string(text) != want {
		t.Errorf("got %q, %t, %v", text, found, err)
	}
	if _, found := Delete(text, "cat"); found {
		t.Error("a user is deleted twice")
	}
	for _, name := range []string{"", "a:b", "a\nb", "#a", " a", "\xff"} {
		if _, err := Set(nil, name, h); err == nil {
			t.Errorf("the name %q is accepted", name)
		}
	}
}

func TestHashPlain(t *testing.T) {
	text, err := HashPlain([]byte("# users\nann:"+ofPBKDF2+"\nbob:open:up\n"), SHA512)
	if err != nil {
		t.Fatal(err)
	}
	if users, err := Parse(text); err != nil || users["ann"].String() != ofPBKDF2 || !users["bob"].Matches("open:up") {
		t.Errorf("got %q, %v", text, err)
	}
	if _, err := HashPlain([]byte("ann:"+ofPBKDF2[:60]), SHA512); err == nil {
		t.Error("a damaged hash is taken for a password")
	}
}

// FuzzParse: a file is refused with its line, or its hashes come back and an edit changes one user only.
func FuzzParse(f *testing.F) {
	for _, text := range asWindowsSaves(sample) {
		f.Add(text)
	}
	for _, line := range slices.Sorted(maps.Keys(faulty)) {
		f.Add([]byte(line))
	}
	added, _ := ParseHash(ofSHA512)
	f.Fuzz(func(t *testing.T, text []byte) {
		users, err := Parse(text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "line ") {
				t.Fatalf("the error names no line: %v", err)
			}
			return
		}
		for _, h := range users {
			if again, err := ParseHash(h.String()); err != nil || !again.Equal(h) {
				t.Fatalf("%s does not come back: %v", h, err)
			}
		}
		edited, _ := Set(text, "ann", added)
		users["ann"] = added
		if after, err := Parse(edited); err != nil || !maps.EqualFunc(after, users, Hash.Equal) {
			t.Fatalf("after an edit the file is %q: %v", edited, err)
		}
	})
}
