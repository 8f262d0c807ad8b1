package ops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/passwd"
	"imroute/node/textfile"
)

type passwdOptions struct {
	*kit.App
	file, user               string
	create, delete, fromText bool
	kind                     string
}

func newPasswdCmd(a *kit.App) *cobra.Command {
	o := &passwdOptions{App: a}
	cmd := &cobra.Command{
		Use: "passwd FILE [USER]", Short: "Add, change or delete a user in a password file",
		Long: `Passwd edits a file for --mqtt-password-file, which Mosquitto can read too. It asks for the password, or
reads it from the standard input if that is no terminal. The file is replaced in one step, and keeps its
comments, owner and permissions. Running nodes notice the change; each node needs the same file.`,
		Example: `  imctl mqtt passwd --create passwords sensor-1
  printf %s "$PASSWORD" | imctl mqtt passwd passwords sensor-2
  imctl mqtt passwd --delete passwords sensor-1`,
		Args: o.takeArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	f := cmd.Flags()
	f.BoolVarP(&o.create, "create", "c", false, "create the file, which must not have users yet")
	f.BoolVarP(&o.delete, "delete", "D", false, "delete the user")
	f.BoolVarP(&o.fromText, "hash-plain", "U", false, "replace the password in each line USER:PASSWORD by its hash")
	f.StringVarP(&o.kind, "hash", "H", string(passwd.PBKDF2),
		"kind of hash: sha512-pbkdf2, argon2id, which Mosquitto reads since 2.1, or sha512 for Mosquitto 1")
	flagkind.Declare(f, "hash", flagkind.IsText)
	kit.OneOf(cmd, "hash", string(passwd.PBKDF2), string(passwd.Argon2id), string(passwd.SHA512))
	cmd.MarkFlagsMutuallyExclusive("create", "delete", "hash-plain")
	return cmd
}

func (o *passwdOptions) takeArgs(cmd *cobra.Command, args []string) error {
	check := kit.Args(2, "FILE", "NAME") // a USER would have to be a valid id
	switch {
	case len(args) > 2: // mosquitto_passwd -b takes the password there, so it must not be quoted
		return kit.Usage("give the password on the standard input, where other users cannot see it",
			"there is one argument too many")
	case o.fromText:
		check = kit.Args(1, "FILE")
	case len(args) == 1:
		return kit.Usage("usage: "+cmd.UseLine(), "USER is missing")
	case len(args) == 2:
		o.user = args[1]
	}
	if err := check(cmd, args); err != nil {
		return err
	}
	o.file = args[0]
	return nil
}

func (o *passwdOptions) run(ctx context.Context) error {
	if _, err := os.Stat(o.file); errors.Is(err, fs.ErrNotExist) && !o.create {
		return kit.NotFound("--create makes a new file", "there is no file %s", o.file)
	}
	var hash passwd.Hash
	if !o.delete && !o.fromText {
		password, err := o.readPassword(ctx)
		if err != nil {
			return err
		}
		if hash, err = passwd.New(passwd.Kind(o.kind), password); err != nil {
			return kit.Usage("", "%w", err)
		}
	}
	var done string
	err := kit.EditFile(ctx, o.file, o.Timeout, func(text []byte) (edited []byte, err error) {
		if edited, done, err = o.edit(text, hash); err != nil {
			return nil, err
		}
		if _, err := passwd.Parse(edited); err != nil { // nodes would keep the former file
			return nil, kit.Fail("passwd", "correct that line first; --hash-plain hashes passwords that are in plain text",
				"%s: %w", o.file, err)
		}
		return edited, nil
	})
	if err != nil {
		return err
	}
	return o.Answer(map[string]string{"file": o.file, "user": o.user, "result": done}, func() {
		if o.fromText {
			o.Printf("hashed the passwords in %s\n", o.file)
		} else {
			o.Printf("%s the user %s in %s\n", done, o.user, o.file)
		}
	})
}

func (o *passwdOptions) edit(text []byte, hash passwd.Hash) (edited []byte, done string, err error) {
	if text, err = textfile.Decode(text); err != nil {
		return nil, "", kit.Fail("passwd", "", "%s: %w", o.file, err)
	}
	rest, known := passwd.Delete(text, o.user)
	switch {
	case o.fromText:
		if edited, err = passwd.HashPlain(text, passwd.Kind(o.kind)); err != nil {
			err = kit.Fail("passwd", "", "%s: %w", o.file, err)
		}
		return edited, "hashed", err
	case o.delete && !known:
		return nil, "", kit.NotFound("", "%s has no user %q", o.file, o.user)
	case o.delete:
		return rest, "deleted", nil
	}
	if users, err := passwd.Parse(text); o.create && (err != nil || len(users) > 0) {
		return nil, "", kit.Fail("passwd", "leave --create out to add a user, or remove the file to start again",
			"%s is not empty", o.file)
	}
	edited, err = passwd.Set(text, o.user, hash)
	if known {
		return edited, "changed", err
	}
	return edited, "added", err
}

// maxPassword is the most bytes that MQTT has for a password.
const maxPassword = 65535

func (o *passwdOptions) readPassword(ctx context.Context) (string, error) {
	if in, isFile := o.IO.In.(*os.File); isFile && o.IO.InTTY {
		return o.askPassword(ctx, int(in.Fd()))
	}
	text, err := kit.WithContext(ctx, func() ([]byte, error) { return io.ReadAll(io.LimitReader(o.IO.In, 4*maxPassword)) })
	if err != nil {
		return "", err
	}
	if text, err = textfile.DecodeMarked(text); err != nil { // MQTT allows any bytes in a password
		return "", kit.Usage("", "the standard input: %w", err)
	}
	password := strings.TrimSuffix(strings.TrimSuffix(string(text), "\n"), "\r")
	if len(password) > maxPassword || strings.ContainsAny(password, "\r\n") {
		return "", kit.Usage("", "the standard input must have one line with the password, of at most %d bytes", maxPassword)
	}
	return password, nil
}

func (o *passwdOptions) askPassword(ctx context.Context, terminal int) (string, error) {
	state, err := term.GetState(terminal)
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(terminal, state) }() // Ctrl-C would leave the echo off
	var typed []string
	for _, prompt := range []string{"Password: ", "Again: "} {
		fmt.Fprint(o.IO.Err, prompt)
		password, err := kit.WithContext(ctx, func() ([]byte, error) { return term.ReadPassword(terminal) })
		fmt.Fprintln(o.IO.Err)
		if err != nil {
			return "", err
		}
		typed = append(typed, string(password))
	}
	if typed[0] != typed[1] {
		return "", kit.Fail("passwd", "", "the two passwords differ, so nothing was changed")
	}
	return typed[0], nil
}
