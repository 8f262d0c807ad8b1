package scenario

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// apiClient ignores any proxy in the environment.
var apiClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 4 * parallel, IdleConnTimeout: 5 * time.Second}}

// tenantInBody matches the calls that do not take their tenant from the query.
var tenantInBody = regexp.MustCompile(`^(POST /messages|POST /import|PUT /(groups|bans)/[^/]+)$`)

// request calls the HTTP API of n1 in the scenario's tenant. The answer has the HTTP status in "status".
func (e *execution) request(ctx context.Context, method, path string, args fields) (fields, error) {
	query := url.Values{}
	if tenantInBody.MatchString(method + " " + path) {
		args["tenant"] = e.tenant
	} else {
		query.Set("tenant", e.tenant)
	}
	var body []byte
	if method == http.MethodGet {
		for name, value := range args {
			query.Set(name, plain(value))
		}
	} else if len(args) > 0 {
		body = encode(args)
	}
	target := url.URL{Scheme: "http", Host: e.cluster.nodes[0].Admin, Path: "/v1" + path, RawQuery: query.Encode()}
	request, err := http.NewRequestWithContext(ctx, method, target.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+e.cluster.adminToken)
	response, err := apiClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return nil, err
	}
	answer, err := decode([]byte(cmp.Or(string(body), "{}")))
	if err != nil {
		return nil, fmt.Errorf("%s %s: %s: %w", method, path, response.Status, err)
	}
	answer["status"] = response.StatusCode
	return answer, nil
}

// doAPI carries out a step "api". With "times" it repeats the call, and puts the count in place of each #.
// Each call has its own deadline.
func (e *execution) doAPI(s step) error {
	times := max(1, integer(s.fields["times"]))
	delete(s.fields, "times")
	for i := range times {
		number := func(v any) any {
			if text, ok := v.(string); ok {
				return strings.ReplaceAll(text, "#", strconv.Itoa(i+1))
			}
			return v
		}
		path, err := e.numberMessages(number(s.path).(string))
		if err != nil {
			return s.unlessTried(err)
		}
		args := mapValues(s.fields, number).(fields)
		ctx, cancel := context.WithTimeout(e.ctx, defaultWait)
		answer, err := e.request(ctx, s.name, path, args)
		cancel()
		if err != nil {
			return err
		}
		status := integer(answer["status"])
		e.journal.update(func() {
			e.sent.stored(plain(args["payload"]), integer(answer["seq"]))
			if user, ok := strings.CutPrefix(path, "/bans/"); ok && status < http.StatusBadRequest {
				e.banned[user] = s.name == http.MethodPut
			}
			e.journal.note("api: %s", described(answer))
		})
		mayFail := s.try && status > http.StatusUnauthorized // a malformed call is a fault of the scenario
		if status >= http.StatusBadRequest && !mayFail || !matches(s.outcome, answer, e.vars) {
			return fmt.Errorf("the answer is %s", describe(answer))
		}
	}
	return nil
}

// account is what the HTTP API returns for one user, with the field names of a driver's events.
type account struct {
	unread    int
	rows      map[string]fields         // by the name of the group or of the other user
	histories map[conversation][]fields // without those that the user may not read
}

// readAccount reads a user's list, and the history of its conversations and of further ones.
func (e *execution) readAccount(ctx context.Context, user string, further []conversation) (*account, error) {
	var failed error
	get := func(path string, query fields) fields {
		answer, err := e.request(ctx, http.MethodGet, "/users/"+user+path, query)
		if err == nil && answer["status"] != http.StatusOK && answer["status"] != http.StatusNotFound {
			err = fmt.Errorf("GET /users/%s%s: %s", user, path, describe(answer))
		}
		failed = cmp.Or(failed, err)
		return answer
	}
	a := &account{unread: integer(get("/unread", nil)["unread"]), rows: map[string]fields{}, histories: map[conversation][]fields{}}
	history := func(of conversation) []fields {
		if _, known := a.histories[of]; !known {
			if page := get("/conversations/"+of.String(), fields{"limit": 1000}); page["status"] == http.StatusOK {
				a.histories[of] = storedMessages(page)
			}
		}
		return a.histories[of]
	}
	for _, c := range objects(get("/conversations", nil)["conversations"]) {
		last := fields{"seq": nil}
		if messages := history(conversation{plain(c["kind"]), plain(c["with"])}); len(messages) > 0 {
			last = messages[len(messages)-1]
		}
		a.rows[plain(c["with"])] = fields{"seq": c["last"], "read": c["read"], "seen": c["seen"], "unread": c["unread"], "muted": c["muted"], "last": last}
	}
	for _, of := range further {
		history(of)
	}
	return a, failed
}

func storedMessages(page fields) (messages []fields) {
	for _, m := range objects(page["messages"]) {
		reactions, _ := m["reactions"].([]any)
		messages = append(messages, fields{
			"seq": m["seq"], "from": m["from"], "text": m["payload"], "recalled": m["recalled"], "edited": m["edited"] != nil, "reactions": reactions,
		})
	}
	return messages
}
