package passwd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"imroute/node/textfile"
)

// Parse returns the hash of each user in a password file. Of several lines for one user, the last one
// counts. An error begins with the number of the line.
//
// All functions of this package read UTF-8, and UTF-16 with a byte order mark, with the line ends of Unix
// or Windows. They refuse other text. Those that return a file write UTF-8, and keep comments and line ends.
func Parse(text []byte) (map[string]Hash, error) {
	lines, err := linesOf(text)
	if err != nil {
		return nil, err
	}
	users := map[string]Hash{}
	for i, l := range lines {
		if l.isComment() {
			continue
		}
		user, secret, err := l.split()
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		secret, _, _ = strings.Cut(secret, ":") // Mosquitto ignores further fields
		if users[user], err = ParseHash(strings.TrimSpace(secret)); err != nil {
			return nil, fmt.Errorf("line %d: user %.64q: %w", i+1, user, err)
		}
	}
	return users, nil
}

// Set returns a file in which a user has this hash.
func Set(text []byte, user string, h Hash) ([]byte, error) {
	if err := checkName(user); err != nil {
		return nil, err
	}
	if h.kind == "" {
		return nil, errors.New("the hash is empty")
	}
	lines, err := linesOf(text)
	if err != nil {
		return nil, err
	}
	found := false
	for i, l := range lines {
		if l.isOf(user) {
			lines[i], found = lineFor(user, h, l.end()), true
		}
	}
	if found {
		return join(lines), nil
	}
	end := "\n"
	if len(lines) > 0 && lines[0].end() == "\r\n" {
		end = "\r\n"
	}
	if last := len(lines) - 1; last >= 0 && lines[last].end() == "" {
		lines[last] += line(end)
	}
	return join(append(lines, lineFor(user, h, end))), nil
}

// Delete returns a file without a user. If the text is not valid, it finds none and returns the file as it is.
func Delete(text []byte, user string) (rest []byte, found bool) {
	lines, err := linesOf(text)
	if err != nil {
		return text, false
	}
	before := len(lines)
	lines = slices.DeleteFunc(lines, func(l line) bool { return l.isOf(user) })
	return join(lines), len(lines) < before
}

// HashPlain returns a file in which each line USER:PASSWORD has a hash instead. Hashes stay as they are.
func HashPlain(text []byte, kind Kind) ([]byte, error) {
	lines, err := linesOf(text)
	if err != nil {
		return nil, err
	}
	for i, l := range lines {
		if l.isComment() {
			continue
		}
		if lines[i], err = l.hashed(kind); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return join(lines), nil
}

func checkName(user string) error {
	switch {
	case user == "":
		return errors.New("the user name is empty")
	case !utf8.ValidString(user) || strings.ContainsFunc(user, unicode.IsControl) || strings.Contains(user, ":"):
		return fmt.Errorf("user name %.64q: want UTF-8 without a colon or a control character", user)
	case trim(user) != user || strings.HasPrefix(user, "#") || strings.HasPrefix(user, textfile.Mark):
		return fmt.Errorf("user name %.64q: it must not begin with # or a byte order mark, or have blanks at its ends", user)
	}
	return nil
}

// line is one line of a file, with its end.
type line string

func lineFor(user string, h Hash, end string) line { return line(user + ":" + h.String() + end) }

func linesOf(file []byte) (lines []line, err error) {
	text, err := textfile.Decode(file)
	for l := range strings.Lines(string(text)) {
		lines = append(lines, line(l))
	}
	return lines, err
}

func join(lines []line) (text []byte) {
	for _, l := range lines {
		text = append(text, l...)
	}
	return text
}

func trim(s string) string { return strings.Trim(s, " \t\r\n\v\f") }

func (l line) end() string {
	switch {
	case strings.HasSuffix(string(l), "\r\n"):
		return "\r\n"
	case strings.HasSuffix(string(l), "\n"):
		return "\n"
	}
	return ""
}

func (l line) isComment() bool {
	text := trim(string(l))
	return text == "" || text[0] == '#'
}

func (l line) isOf(user string) bool {
	name, _, err := l.split()
	return err == nil && !l.isComment() && name == user
}

func (l line) split() (user, secret string, err error) {
	user, secret, _ = strings.Cut(string(l), ":")
	user, secret = trim(user), trim(secret)
	if user == "" || secret == "" {
		return "", "", errors.New("want USER:HASH")
	}
	return user, secret, nil
}

func (l line) hashed(kind Kind) (line, error) {
	user, secret, err := l.split()
	if err != nil {
		return "", err
	}
	first, _, _ := strings.Cut(secret, ":")
	if _, err := ParseHash(trim(first)); !errors.Is(err, errUnknownKind) {
		return l, err // a damaged hash is no password
	}
	h, err := New(kind, secret)
	return lineFor(user, h, l.end()), err
}
