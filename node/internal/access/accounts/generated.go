package accounts

import (
	"regexp"
	"strings"
)

// generatedID matches the client ids that are drawn at random for a client that sets none.
var generatedID = regexp.MustCompile("^(" + strings.Join([]string{
	`auto-[a-z2-7]{16}`,       // by a node
	`mosq[-/][0-9A-Za-z]{18}`, // libmosquitto
	`mosq(pub|sub)[|/]\d+-.*`, // older mosquitto_pub and mosquitto_sub
	`(mqttjs_|mqtt-explorer-|mqttx_)[0-9a-f]{8}`,
	`nodered_?[0-9a-f]{16}`,
	`paho(\d{10,}|/[0-9A-F]{18})`,
}, "|") + ")$")

// Generated reports whether an id in the cluster is made of such a client id. Nobody else
// knows it, and the client's next run is another user.
func Generated(id string) bool {
	if _, clientID, ok := namesIn(id); ok {
		id = clientID
	}
	return generatedID.MatchString(id)
}
