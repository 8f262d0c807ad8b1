package flagkind

import (
	"encoding/csv"
	"errors"
	"io"
	"strings"
	"unicode"
)

// Split reads the items of a list, which commas or line ends separate. An item in double quotes may
// contain commas. Empty items are dropped, because a script makes them of variables that are empty.
//
// Split never returns nil without an error: an empty list that was given differs from none.
func (k Kind) Split(text string) ([]string, error) {
	reader := csv.NewReader(strings.NewReader(text))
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
	if name := strings.TrimFunc(field, blank); name != "" {
		return []string{name}
	}
	return nil
}

// Words splits text at commas, semicolons and white space.
func Words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || blank(r) })
}

// blank includes the byte order mark, which "$(cat FILE)" brings along.
func blank(r rune) bool { return r == '\uFEFF' || unicode.IsSpace(r) }
