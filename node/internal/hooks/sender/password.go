package sender

import (
	"context"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/webhook"
)

// passwordLogin describes a client that logs in with a password. Only the back end can say who it
// is, so Client is just what it asks for, and Tenant and User are empty.
type passwordLogin struct {
	webhook.Login
	UserName string `json:"username"`

	// A password is in base64 if it is not UTF-8. JSON would make different ones the same.
	Password    *string `json:"password,omitempty"`
	PasswordB64 []byte  `json:"password_b64,omitempty"`
}

// Authenticate asks who has this user name and password, and what that client may do. clientID is
// the id that the client asks for.
//
// The id is empty if the answer names none. Then the back end has not looked at the password, and
// the caller must refuse the login. The status 401 is a *Denied here, because it means a wrong password.
func (a *Asker) Authenticate(ctx context.Context, clientID, userName, password, node string) (id wire.ClientID, lists auth.Lists, err error) {
	login := passwordLogin{Client: clientID, Node: node, UserName: userName, Password: &password}
	if !utf8.ValidString(password) {
		login.Password, login.PasswordB64 = nil, []byte(password)
	}
	question := map[string]passwordLogin{"login": login}
	texts := map[string]*string{"client": &id.ID, "tenant": &id.Tenant}
	err = a.ask(ctx, question, func(name string, value json.RawMessage) error {
		to, isText := texts[name]
		if !isText {
			return allowed(&lists, name, value)
		}
		if json.Unmarshal(value, to) != nil {
			return fmt.Errorf("%s must be a string", name)
		}
		return nil
	})
	return id, lists, err
}
