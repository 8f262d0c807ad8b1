package flagkind

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
)

// Split reads the items of a list, which commas or line ends separate. An item in double quotes may
// contain commas. A line may be blank, and may begin or end with a comma. Nothing between two commas
// is an error, and so are separators without any item.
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
		for i, field := range fields {
			found := k.itemsOf(field)
			if len(found) == 0 && i > 0 && i < len(fields)-1 {
				line, _ := reader.FieldPos(i)
				return nil, emptyItem(text, line, i+1)
			}
			items = append(items, found...)
		}
	}
	if len(items) == 0 && strings.ContainsAny(text, ",;") {
		return nil, errors.New("the list has separators, but its items are empty")
	}
	return items, nil
}

func emptyItem(text string, line, item int) error {
	if strings.Contains(strings.TrimSpace(text), "\n") {
		return fmt.Errorf("item %d in line %d of the list is empty", item, line)
	}
	return fmt.Errorf("item %d of the list is empty", item)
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
