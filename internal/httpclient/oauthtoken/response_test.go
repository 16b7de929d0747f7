package oauthtoken

import (
	"strings"
	"testing"
	"time"
)

func TestParseLifetimesAndFailures(t *testing.T) {
	for body, want := range map[string]time.Duration{
		`{"access_token":"t","expires_in":3599}`:                3599 * time.Second,
		`{"access_token":"t","expires_in":"3599"}`:              3599 * time.Second,
		`{"access_token":"t","expires_in":1.5,"error":null}`:    1500 * time.Millisecond,
		`{"access_token":"t","expires_in":1e30}`:                365 * 24 * time.Hour,
		`{"access_token":"t","expires_in":null,"scope":["a"]}`:  0,
		`{"access_token":"t","expires_in":""}`:                  0,
		`{"access_token":"t","expires_in":"NaN"}`:               0,
		`{"access_token":"t","expires_in":-1}`:                  0,
		"\ufeff" + `{"access_token":"t"}`:                       0,
		"access_token=t&token_type=bearer&expires_in=60" + "\n": time.Minute,
	} {
		got, err := Request{}.Parse(Response{Status: 200, Body: []byte(body)})
		if err != nil || got.Token != "t" || got.Lifetime != want {
			t.Errorf("%s: got %v, %v", body, got, err)
		}
	}
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{401, `{"error":"invalid_client","error_description":"wrong secret"}`, "(status 401): invalid_client wrong secret"},
		{200, `{"error":"invalid_scope"}`, "invalid_scope"},
		{500, `{"access_token":"t"}`, "status 500"},
		{200, `{"access_token":{}}`, "no token"},
		{200, `<html>Sign in</html>`, "no token"},
	} {
		_, err := Request{}.Parse(Response{Status: c.status, Body: []byte(c.body)})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d %s: got %v", c.status, c.body, err)
		}
	}
}
