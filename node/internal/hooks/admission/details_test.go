package admission

import (
	"encoding/json"
	"testing"

	"imroute/node/internal/base/mqttmsg"
)

func TestDetailsInJSON(t *testing.T) {
	all := mqttmsg.Details{
		QoS: 1, Retain: true, Will: true,
		ContentType: "text", ResponseTopic: "back", CorrelationData: []byte("7"), UserProperties: [][2]string{{"a", "1"}, {"a", "2"}},
	}
	for want, d := range map[string]*mqttmsg.Details{
		`null`:                     nil,
		`{"qos":0,"retain":false}`: {},
		`{"qos":0,"retain":false,"correlation_data_b64":"/w=="}`: {CorrelationData: []byte{0xff}},
		`{"qos":1,"retain":true,"will":true,"content_type":"text","response_topic":"back","correlation_data":"7",` +
			`"user_properties":[["a","1"],["a","2"]]}`: &all,
	} {
		if got, err := json.Marshal(detailsInJSON(d)); string(got) != want {
			t.Errorf("got %s, want %s: %v", got, want, err)
		}
	}
}
