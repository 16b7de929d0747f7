package snowflake

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

const (
	// tokenLifetime is below Snowflake's limit of one hour, in case the clocks differ.
	tokenLifetime = 55 * time.Minute
	// statementSeconds is the timeout of a SQL statement.
	statementSeconds = 120
	statementPause   = 500 * time.Millisecond
	// doesNotExist is the error code for an object that is missing or that the role cannot see.
	doesNotExist = "002003"
)

// api is a client of an account. The SQL API accepts the user's JWT. Snowpipe Streaming has a host
// of its own, which accepts a token that is scoped to that host.
type api struct {
	*hosted.Client
	ingest                 *hosted.Client
	account                *url.URL
	ingestURL              string // set when the scoped token is fetched
	database, schema, role string
	fingerprint            string
	oauth                  bool // both hosts receive the same OAuth token
}

// accountURL completes the value of snowflake.url.name.
func accountURL(text string) string {
	if text = strings.TrimRight(strings.ToLower(text), "/"); !strings.Contains(text, "://") {
		return "https://" + text
	}
	return text
}

func newAPI(c *sdk.Config, now func() time.Time) (_ *api, err error) {
	a := &api{
		Client:   hosted.NewClient("Snowflake", c.Millis("snowflake.request.timeout.ms")),
		database: resolve(c.Text("snowflake.database.name")), schema: resolve(c.Text(schemaKey)), role: resolve(c.Text("snowflake.role.name")),
	}
	if a.account, err = url.Parse(accountURL(c.Text(urlKey))); err != nil {
		return nil, err
	}
	host := a.account.Hostname()
	a.account.Host = strings.ReplaceAll(a.account.Host, "_", "-") // the certificate has hyphens
	a.Explain, a.oauth = explain, usesOAuth(c)
	var fetch oauthtoken.Fetch
	if a.oauth {
		fetch, err = a.oauthTokens(c)
	} else {
		fetch, err = a.keyPairTokens(c, host, now)
	}
	if err != nil {
		return nil, err
	}
	a.Token = oauthtoken.NewCache(now, fetch)
	a.ingest = a.WithToken(oauthtoken.NewCache(now, a.scopedToken))
	return a, nil
}

func explain(body []byte) (code, message string) {
	var e struct {
		Code, Message string
		ErrorCode     string `json:"error_code"`
	}
	if json.Unmarshal(body, &e) != nil {
		_ = json.Unmarshal(body, &e.Code) // some errors are a bare string
	}
	return cmp.Or(e.Code, e.ErrorCode), e.Message
}

func (a *api) accountRequest(method, path string, body any) hosted.Request {
	kind := "KEYPAIR_JWT"
	if a.oauth {
		kind = "OAUTH"
	}
	return hosted.Request{Method: method, URL: a.account.String() + path, Body: body, Header: http.Header{tokenTypeHeader: {kind}}}
}

// word returns the value of a response that is either a JSON object with one field or plain text.
func (a *api) word(ctx context.Context, r hosted.Request, field string) (string, error) {
	resp, err := a.Do(ctx, r)
	if err != nil {
		return "", fmt.Errorf("cannot obtain the %s for Snowpipe Streaming: %w", field, err)
	}
	text, object := strings.Trim(string(resp.Body), "\" \r\n"), map[string]any{}
	if json.Unmarshal(resp.Body, &object) == nil {
		text, _ = object[field].(string)
	}
	if !regexp.MustCompile(`^[\w.:+/=~-]+$`).MatchString(text) {
		return "", sdk.Retriable(fmt.Errorf("the response of Snowflake has no valid %s", field))
	}
	return text, nil
}

// scopedToken looks up the host of Snowpipe Streaming, and obtains a token for that host.
func (a *api) scopedToken(ctx context.Context) (string, time.Duration, error) {
	host, err := a.word(ctx, a.accountRequest(http.MethodGet, "/v2/streaming/hostname", nil), "hostname")
	if err != nil {
		return "", 0, err
	}
	host = strings.ReplaceAll(host, "_", "-")
	if a.ingestURL = a.account.Scheme + "://" + host; a.account.Port() != "" && !strings.Contains(host, ":") {
		a.ingestURL += ":" + a.account.Port()
	}
	if err := hosted.CheckURL(a.ingestURL); err != nil {
		return "", 0, fmt.Errorf("the URL of Snowpipe Streaming %w", err)
	}
	if a.oauth { // the request above has shown that the token is valid
		token, err := a.Token.Get(ctx)
		return token, time.Minute, err
	}
	form := url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "scope": {host}}
	if a.role != "" {
		form.Set("scope", host+" session:role:"+a.role)
	}
	token, err := a.word(ctx, a.accountRequest(http.MethodPost, "/oauth/token", form), "token")
	return token, 0, err
}

// stream sends a request to Snowpipe Streaming.
func (a *api) stream(ctx context.Context, method, path string, header http.Header, body, result any) error {
	if _, err := a.ingest.Token.Get(ctx); err != nil {
		return err
	}
	err := a.ingest.JSON(ctx, hosted.Request{Method: method, URL: a.ingestURL + "/v2/streaming" + path, Header: header, Body: body}, result)
	switch e := hosted.AsError(err); {
	case e.Status == http.StatusGone: // the pipe has failed over to another host
		a.ingest.Token.Expire()
		return sdk.Retriable(err)
	case e.Status == http.StatusNotFound, e.Status == http.StatusConflict,
		strings.HasPrefix(e.Code, "STALE_"), strings.Contains(e.Code, "CHANNEL"), strings.Contains(e.Code, "RETRY"):
		return sdk.Retriable(err) // after reopening the channel
	}
	return err
}

// statementResult is a response of the SQL API.
type statementResult struct {
	StatementHandle   string
	ResultSetMetaData *struct {
		RowType       []struct{ Name string }
		PartitionInfo []struct{}
	}
	Data [][]string
}

// execute runs a SQL statement and returns its rows, by column name in lower case.
func (a *api) execute(ctx context.Context, statement string) (rows []map[string]string, err error) {
	const path = "/api/v2/statements"
	body := map[string]any{"statement": statement, "timeout": statementSeconds, "database": a.database, "schema": a.schema}
	if a.role != "" {
		body["role"] = a.role
	}
	var result statementResult
	err = a.JSON(ctx, a.accountRequest(http.MethodPost, path, body), &result)
	handle := path + "/" + url.PathEscape(result.StatementHandle)
	for polls := 0; err == nil && result.ResultSetMetaData == nil; polls++ { // status 202
		if result.StatementHandle == "" || time.Duration(polls)*statementPause > statementSeconds*time.Second {
			return nil, sdk.Retriable(errors.New("the statement has no result"))
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(min(time.Duration(polls), 1) * statementPause):
		}
		err = a.JSON(ctx, a.accountRequest(http.MethodGet, handle, nil), &result)
	}
	for part := 1; err == nil && part < len(result.ResultSetMetaData.PartitionInfo); part++ {
		var more statementResult
		err = a.JSON(ctx, a.accountRequest(http.MethodGet, fmt.Sprint(handle, "?partition=", part), nil), &more)
		result.Data = append(result.Data, more.Data...)
	}
	if err != nil {
		return nil, err
	}
	for _, cells := range result.Data {
		row := map[string]string{}
		for i, column := range result.ResultSetMetaData.RowType[:min(len(cells), len(result.ResultSetMetaData.RowType))] {
			row[strings.ToLower(column.Name)] = cells[i]
		}
		rows = append(rows, row)
	}
	return rows, nil
}
