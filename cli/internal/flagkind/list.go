package flagkind

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"strings"
	"unicode"

	"imroute/node/textfile"
)

// Split reads the items of a list, which commas or line ends separate. An item in double quotes may
// contain commas. Empty items are dropped, because a script makes them of variables that are empty.
//
// Split never returns nil without an error: an empty list that was given differs from none.
func (k Kind) Split(text string) ([]string, error) {
	decoded, err := textfile.Decode([]byte(text)) // "$(cat FILE)" brings the file's encoding along
	if err != nil {
		return nil, err
	}
	reader := csv.NewReader(bytes.NewReader(decoded))
	reader.FieldsPerRecord, reader.TrimLeadingSpace = -1, true
	items := []string{}
	for {
		fields, err := reader.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		for _, field := range fields {
			items = append(items, k.itemsOf(field)...)
		}
	}
	return items, nil
}

// itemsOf returns the items in the text between two commas.
func (k Kind) itemsOf(field string) []string {
	if k != IsNames {
		return Words(field)
	}
	if name := strings.TrimSpace(field); name != "" {
		return []string{name}
	}
	return nil
}

// Words splits text at commas, semicolons and white space.
func Words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })
}
