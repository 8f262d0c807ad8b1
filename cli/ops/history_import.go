package ops

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/node/textfile"
)

// importBytes is the size of input after which a request is sent. Its last message may exceed that.
const importBytes = 128 << 10

// mostImportedBytes bounds the JSON of one message. A stored payload has up to 1 MiB, and JSON may write each byte as six.
const mostImportedBytes = 8 << 20

// importInput is a sequence of JSON values, each of a bounded size.
type importInput struct {
	*jsontext.Decoder
	items *textfile.ItemReader
}

func newImportInput(text io.Reader) importInput {
	items := textfile.NewItemReader(text, mostImportedBytes)
	return importInput{jsontext.NewDecoder(items), items}
}

func (o *historyOptions) newImportCmd() *cobra.Command {
	return &cobra.Command{
		Use: "import", Short: "Store messages from another system, with their original times",
		Long: `Import reads messages from standard input, one JSON object each, the oldest first. The objects follow
each other, or are in a JSON array. Import appends them to their conversations. They cause no push and
do not count as unread. Each has a key, such as its id in the other system, so after an error the same
input can be imported again.`,
		Example: `  echo '{"key":"1","from":"ann","kind":"user","to":"bob","time":"2024-05-01T12:00:00Z","payload":"hi"}' | imctl conversation import`,
		Args:    kit.Args(0),
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.importAll(cmd.Context()) },
	}
}

func (o *historyOptions) importAll(ctx context.Context) error {
	input := newImportInput(textfile.NewReader(o.IO.In))
	done := 0
	for {
		some, err := readImported(input)
		if err != nil {
			hint := ""
			if done > 0 {
				hint = fmt.Sprintf("the first %d messages are imported; correct the input, and import all of it again", done)
			}
			return kit.Usage(hint, "message %d of the standard input: %v", done+len(some)+1, err)
		}
		if len(some) == 0 {
			return o.Answer(map[string]int{"messages": done}, func() { o.Printf("%s imported\n", kit.Plural(done, "message", "messages")) })
		}
		_, err = kit.Call(ctx, o.App, func(c *admin.Client, ctx context.Context) (admin.ImportResult, error) {
			return c.Import(ctx, admin.ImportRequest{Tenant: o.of.Tenant, Messages: some})
		})
		if err != nil {
			f := kit.AsFailure(err, o.Timeout.String())
			if done > 0 {
				f.Hint = strings.TrimSpace(fmt.Sprintf("%s\nthe first %d messages are imported, so messages[0] is message %d of the input", f.Hint, done, done+1))
			}
			return f
		}
		done += len(some)
	}
}

// readImported returns the messages of the next request, and none at the end of the input.
func readImported(input importInput) (some []admin.ImportedMessage, _ error) {
	for start := input.InputOffset(); len(some) < admin.MaxImport && input.InputOffset()-start < importBytes; {
		value, err := nextImported(input)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return some, textfile.JSONError(err)
		}
		var m struct {
			admin.ImportedMessage
			Time importedTime `json:"time"`
		}
		if err := textfile.UnmarshalJSON(value, &m, json.RejectUnknownMembers(true)); err != nil {
			return some, err
		}
		m.ImportedMessage.Time = time.Time(m.Time)
		some = append(some, m.ImportedMessage)
	}
	return some, nil
}

// nextImported returns the next value, and skips the brackets of an array around the values.
func nextImported(input importInput) (jsontext.Value, error) {
	input.items.Next()
	for kind := input.PeekKind(); kind == ']' || kind == '[' && input.StackDepth() == 0; kind = input.PeekKind() {
		if _, err := input.ReadToken(); err != nil {
			return nil, err
		}
	}
	return input.ReadValue()
}

// importedTime reads the spellings of admin.ParseTime.
type importedTime time.Time

func (t *importedTime) UnmarshalJSON(value []byte) error {
	text, err := jsontext.AppendUnquote(nil, value)
	if err != nil {
		text = value // it is no string, and is refused
	}
	parsed, err := admin.ParseTime(string(text))
	*t = importedTime(parsed)
	return err
}
