package oauthtoken

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/httpclient"
)

// lifetimeMax limits the lifetime of a token, so that a huge expires_in cannot overflow.
const lifetimeMax = 365 * 24 * time.Hour

var errInvalidURL = errors.New("the URL of the token endpoint is invalid")

// Response is an unparsed response of a token endpoint.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Grant is a response with a token.
type Grant struct {
	Token string
	// Lifetime is the value of expires_in, or zero if the response has no valid value.
	Lifetime time.Duration
	// Field returns another field of the response, such as refresh_token, or "".
	Field  func(name string) string
	Header http.Header
}

// Error is a response without a token. The secrets of the request are masked in its text.
type Error struct {
	Status int
	Header http.Header
	// Reason holds the fields error and error_description, or says why the response was not read.
	Reason string
	// Body is the start of an error response, for endpoints that use another format.
	Body string
}

func (e *Error) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("the OAuth provider returned no token (status %d): %s", e.Status, e.Reason), ": ")
}

// Temporary reports whether the same request may succeed after an error of Request.Do.
func Temporary(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		return httpclient.TemporaryStatus(e.Status)
	}
	return err != nil && !errors.Is(err, errInvalidURL)
}

// Parse parses the response to r, as RFC 6749 defines it in section 5. It also accepts two common
// deviations: expires_in as a string, and a form-encoded body.
func (r Request) Parse(resp Response) (Grant, error) {
	body, err := textfile.ToUTF8(resp.Body)
	if err != nil {
		return Grant{}, &Error{Status: resp.Status, Header: resp.Header, Reason: "the response is not valid text"}
	}
	field := fieldsOf(body)
	grant := Grant{Token: field(cmp.Or(r.TokenField, "access_token")), Field: field, Header: resp.Header}
	if resp.Status/100 != 2 || grant.Token == "" {
		e := &Error{Status: resp.Status, Header: resp.Header}
		e.Reason = r.excerpt(field("error") + " " + field("error_description"))
		if resp.Status >= 400 && field("access_token")+field("id_token")+field("refresh_token") == "" {
			e.Body = r.excerpt(string(resp.Body))
		}
		return Grant{}, e
	}
	seconds, err := strconv.ParseFloat(strings.TrimSpace(field("expires_in")), 64)
	if err == nil && seconds > 0 {
		grant.Lifetime = time.Duration(min(seconds, lifetimeMax.Seconds()) * float64(time.Second))
	}
	return grant, nil
}

// fieldsOf returns a function that looks up a string or a number in a JSON object or a form.
func fieldsOf(body []byte) func(name string) string {
	var object map[string]json.RawMessage
	if json.Unmarshal(body, &object) != nil {
		form, _ := url.ParseQuery(string(bytes.TrimSpace(body))) // any other body has no fields
		return form.Get
	}
	return func(name string) string {
		var text string
		if json.Unmarshal(object[name], &text) == nil {
			return text
		}
		var number json.Number
		_ = json.Unmarshal(object[name], &number) // a value of another type counts as absent
		return number.String()
	}
}
