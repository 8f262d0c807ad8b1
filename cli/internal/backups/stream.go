package backups

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/member"
)

// Seal passes a backup to store, encrypted if there are recipients. It checks the backup on the way, so the
// reader that store gets reaches io.EOF only if the backup is whole.
func Seal(backup io.Reader, recipients []age.Recipient, store func(io.Reader) error) (member.BackupInfo, error) {
	r, w := io.Pipe()
	checked := make(chan member.BackupInfo)
	go func() {
		info, err := encrypt(w, backup, recipients)
		w.CloseWithError(err)
		checked <- info
	}()
	err := store(r)
	_ = r.Close()
	return <-checked, err
}

func encrypt(to io.Writer, backup io.Reader, recipients []age.Recipient) (info member.BackupInfo, err error) {
	if len(recipients) == 0 {
		return copyChecked(to, backup)
	}
	w, err := age.Encrypt(to, recipients...)
	if err != nil {
		return info, err
	}
	if info, err = copyChecked(w, backup); err != nil {
		return info, err
	}
	return info, w.Close()
}

func copyChecked(to io.Writer, backup io.Reader) (member.BackupInfo, error) {
	info, err := member.CheckBackup(io.TeeReader(backup, to))
	if errors.Is(err, wire.ErrNewer) { // an older imctl must still be able to back up a cluster
		_, err = io.Copy(to, backup)
	} else if fault, ok := errors.AsType[*admin.Error](err); ok {
		err = fmt.Errorf("reading from the node: %s", fault.Text) // its hint is about a restore
	}
	return info, err
}

const ageMagic = "age-encryption.org/"

// Description is what Check finds.
type Description struct {
	member.BackupInfo
	Encrypted bool `json:"encrypted"`
}

// unreadable is an error that says nothing about the content of a backup.
type unreadable struct{ error }

func (u unreadable) Unwrap() error { return u.error }

// watched remembers why a file could not be read. Its readers would report that as damage.
type watched struct {
	io.Reader
	err error
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && err != io.EOF {
		w.err = err
	}
	return n, err
}

// Check reads a whole backup, which may be encrypted.
func Check(file io.Reader, identities []age.Identity) (Description, error) {
	return check(file, func() ([]age.Identity, error) {
		if len(identities) == 0 {
			return nil, errors.New("the backup is encrypted: give the file with its private key with --identity")
		}
		return identities, nil
	})
}

// check asks for the identities only if the backup is encrypted.
func check(file io.Reader, identities func() ([]age.Identity, error)) (d Description, err error) {
	source := &watched{Reader: file}
	var plain io.Reader
	if plain, d.Encrypted, err = readPlain(source, identities); err == nil {
		d.BackupInfo, err = member.CheckBackup(plain)
	}
	if source.err != nil {
		return d, unreadable{fmt.Errorf("cannot read the backup, which may well be whole: %w", source.err)}
	}
	return d, err
}

// readPlain decrypts a file if it is encrypted.
func readPlain(file io.Reader, identities func() ([]age.Identity, error)) (_ io.Reader, encrypted bool, _ error) {
	plain := bufio.NewReader(file)
	start, err := plain.Peek(len(ageMagic))
	if encrypted = string(start) == ageMagic; encrypted {
		plain, err = decrypt(plain, identities)
	}
	if err == io.EOF { // a file that ends so early is no backup
		err = nil
	}
	return plain, encrypted, err
}

// decrypt reads ahead, because a file whose beginning is unreadable would be taken for no backup at all.
func decrypt(file io.Reader, getIdentities func() ([]age.Identity, error)) (*bufio.Reader, error) {
	identities, err := getIdentities()
	if err != nil {
		return nil, unreadable{err}
	}
	plain, err := age.Decrypt(file, identities...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, unreadable{errors.New("wrong key: the backup was encrypted to another key than the given identity")}
	}
	if err != nil {
		return nil, asDamage(err)
	}
	buffered := bufio.NewReader(decrypted{plain})
	_, err = buffered.Peek(1)
	return buffered, err
}

// decrypted explains the errors of age's reader.
type decrypted struct{ io.Reader }

func (d decrypted) Read(p []byte) (int, error) {
	n, err := d.Reader.Read(p)
	if err == io.EOF {
		return n, err
	}
	return n, asDamage(err)
}

func asDamage(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the encrypted backup is incomplete or damaged: %w", err)
}

// Unseal returns a backup as a cluster reads it, and that size. It checks an encrypted one first, because a
// failure to decrypt during the upload would look like a broken connection.
func Unseal(file io.ReaderAt, size int64, identities []age.Identity) (io.ReaderAt, int64, error) {
	start := make([]byte, len(ageMagic))
	if n, _ := file.ReadAt(start, 0); string(start[:n]) != ageMagic {
		return file, size, nil
	}
	if _, err := Check(io.NewSectionReader(file, 0, size), identities); err != nil && !errors.Is(err, wire.ErrNewer) {
		return nil, 0, err
	}
	return age.DecryptReaderAt(file, size, identities...)
}
