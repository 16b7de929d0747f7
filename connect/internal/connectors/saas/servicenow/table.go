package servicenow

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// row holds the values of a row by field name.
type row map[string]any

func (r row) text(name string) string { text, _ := r[name].(string); return text }

// table is a client of one table. It is not safe for concurrent use.
type table struct {
	client *hosted.Client
	url    string
	header http.Header
	clock  hosted.Clock
	// cookies holds the session. Without it, the instance would create a session for each request.
	cookies map[string]*http.Cookie
}

func newTable(c *sdk.Config, now func() time.Time) *table {
	base := strings.TrimRight(c.Text(urlKey), "/")
	t := &table{client: hosted.NewClient("ServiceNow", c.Millis(timeoutKey)), url: base + "/api/now/table/" + c.Text(tableKey), clock: hosted.Clock{Local: now}, cookies: map[string]*http.Cookie{}}
	t.client.Explain = func(body []byte) (code, message string) {
		var e struct {
			Error struct{ Message, Detail string }
		}
		_ = json.Unmarshal(body, &e) // the error then quotes the body
		return e.Error.Message, e.Error.Detail
	}
	if key := strings.TrimSpace(c.Text(apiKeyKey)); key != "" {
		t.header = http.Header{"X-Sn-Apikey": {key}}
		return t
	}
	if c.Text(clientKey) == "" {
		t.header = http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(c.Text(userKey)+":"+c.Text(passwordKey)))}}
		return t
	}
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {c.Text(clientKey)}, "client_secret": {c.Text(secretKey)}}
	if c.Text(userKey) != "" {
		form["grant_type"], form["username"], form["password"] = []string{"password"}, []string{c.Text(userKey)}, []string{c.Text(passwordKey)}
	}
	t.client.Token = oauthtoken.NewCache(now, t.client.Fetch(oauthtoken.Request{URL: base + "/oauth_token.do", Form: form}))
	return t
}

// newSession returns a client of the same table that shares the connections and the token, but not the session.
// An instance runs the requests of one session one at a time.
func (t *table) newSession() *table {
	other := *t
	other.cookies = map[string]*http.Cookie{}
	return &other
}

func check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	if c.Text(userKey)+c.Text(clientKey)+c.Text(apiKeyKey) == "" {
		return []sdk.Problem{{Key: userKey, Text: fmt.Sprintf("set %s and %s, or %s and %s, or %s", userKey, passwordKey, clientKey, secretKey, apiKeyKey)}}
	}
	t := newTable(c, time.Now)
	defer t.client.Close()
	rows, _, err := t.list(ctx, url.Values{"sysparm_limit": {"1"}})
	switch status := hosted.AsError(err).Status; {
	case status == http.StatusUnauthorized && c.Text(apiKeyKey) != "":
		return []sdk.Problem{{Key: apiKeyKey, Text: err.Error() + ": check the key, and that an access policy allows it for the Table API"}}
	case status == http.StatusUnauthorized:
		return []sdk.Problem{{Key: passwordKey, Text: err.Error() + ": check the credentials"}}
	case status == http.StatusBadRequest || status == http.StatusForbidden:
		return []sdk.Problem{{Key: tableKey, Text: err.Error() + ": check the table's name, and give the user a role that can read the table"}}
	case err != nil:
		return []sdk.Problem{{Key: urlKey, Text: err.Error()}}
	}
	if name := c.Text(timestampKey); name != "" && len(rows) > 0 && rows[0][name] == nil {
		return []sdk.Problem{{Key: timestampKey, Text: "the table has no readable field " + name + ": grant access, or use another field, such as sys_created_on"}}
	}
	return checkRange(ctx, t, c.Text(timestampKey))
}

// checkRange verifies that the instance applies the range conditions of a source. It ignores or rejects
// a condition that a query_range ACL denies.
func checkRange(ctx context.Context, t *table, field string) []sdk.Problem {
	if field == "" { // a sink
		return nil
	}
	for _, c := range [][2]string{{field, "9000-01-01 00:00:00"}, {"sys_id", strings.Repeat("z", 32)}} {
		_, total, err := t.list(ctx, url.Values{"sysparm_query": {c[0] + ">" + c[1]}, "sysparm_limit": {"1"}})
		if status := hosted.AsError(err).Status; total > 0 || status == http.StatusBadRequest || status == http.StatusForbidden {
			return []sdk.Problem{{Key: tableKey, Text: "the instance does not apply a range condition: check that the user may query by " + c[0] + ", which requires passing the query_range ACL of that field"}}
		}
	}
	return nil
}

// do sends a request, and decodes the result unless result is nil. id may be empty.
func (t *table) do(ctx context.Context, method, id string, query url.Values, body, result any) (*hosted.Response, error) {
	target := t.url
	if id != "" {
		target += "/" + url.PathEscape(id)
	}
	query.Set("sysparm_exclude_reference_link", "true")
	resp, err := t.client.Do(ctx, hosted.Request{Method: method, URL: target + "?" + query.Encode(), Header: t.headers(), Body: body})
	if err != nil && len(t.cookies) > 0 && hosted.AsError(err).Status == http.StatusUnauthorized { // the session has ended
		clear(t.cookies)
		return t.do(ctx, method, id, query, body, result)
	}
	if err != nil {
		return nil, err
	}
	t.clock.Observe(resp.Header)
	t.keepCookies(resp.Header)
	if result == nil && resp.Status == http.StatusNoContent {
		return resp, nil
	}
	var envelope struct {
		Result json.RawMessage
		Error  *struct{ Message string } // follows the rows if the transaction is canceled
	}
	switch {
	case json.Unmarshal(resp.Body, &envelope) == nil && envelope.Error != nil:
		return nil, sdk.Retriable(fmt.Errorf("the response of ServiceNow is incomplete: %.300s: a source needs a lower %s", envelope.Error.Message, pageRowsKey))
	case json.Unmarshal(envelope.Result, result) != nil:
		return nil, sdk.Retriable(fmt.Errorf("the response is not from the Table API: check %s, and whether the instance is hibernating", urlKey))
	}
	return resp, nil
}

// cookiesMax is the maximum number of cookies that a task keeps.
const cookiesMax = 32

func (t *table) keepCookies(header http.Header) {
	for _, c := range (&http.Response{Header: header}).Cookies() {
		delete(t.cookies, c.Name)
		if c.Value != "" && c.MaxAge >= 0 && len(t.cookies) < cookiesMax {
			t.cookies[c.Name] = c
		}
	}
}

// headers returns the credentials and the cookies.
func (t *table) headers() http.Header {
	r := &http.Request{Header: http.Header{}}
	maps.Copy(r.Header, t.header)
	for _, name := range sdk.SortedKeys(t.cookies) {
		r.AddCookie(t.cookies[name])
	}
	return r.Header
}

// list returns a page of rows. total counts the matching rows of all pages. It includes the rows that
// ACLs hide, which ServiceNow removes from a page after it has applied the limit.
func (t *table) list(ctx context.Context, query url.Values) (rows []row, total int64, err error) {
	query.Set("sysparm_suppress_pagination_header", "true") // ServiceNow rejects a query that makes the Link header too long
	resp, err := t.do(ctx, http.MethodGet, "", query, nil, &rows)
	if err != nil {
		return nil, 0, err
	}
	if total, err = strconv.ParseInt(resp.Header.Get("X-Total-Count"), 10, 64); err != nil {
		return nil, 0, errors.New("the response of ServiceNow has no header X-Total-Count: check that no proxy removes it")
	}
	return rows, total, nil
}

// find returns the row with a sys_id, if it also matches the conditions. found is nil if the row does
// not exist, or if it exists and ACLs hide it.
func (t *table) find(ctx context.Context, id string, conditions ...string) (found row, exists bool, err error) {
	query := strings.Join(append(conditions, "sys_id="+escape(id)), "^")
	rows, total, err := t.list(ctx, url.Values{"sysparm_query": {query}, "sysparm_limit": {"1"}})
	if len(rows) > 0 {
		found = rows[0]
	}
	if total > 1 || found != nil && !strings.EqualFold(found.text("sys_id"), id) {
		return nil, false, errors.New("the instance has ignored a condition: allow the user to read sys_id and to query by it")
	}
	return found, total > 0, err
}

// escape makes a value literal in an encoded query.
func escape(value string) string { return strings.ReplaceAll(value, "^", "^^") }

func retry(ctx context.Context, t *sdk.Task, f func() error) error {
	return hosted.Retry(ctx, t, t.Config.Number(retriesKey), time.Second, f)
}
