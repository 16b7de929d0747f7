package oauth

import (
	"errors"
	"strings"
	"testing"
	"time"
)

// A token is requested once, and again before it expires. An error includes the provider's reason
// but never the secret.
func TestCredentials(t *testing.T) {
	now, asked := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC), 0
	response, status, failure := `{"access_token":"one","expires_in":100}`, 200, error(nil)
	c := Credentials{
		URL: "https://idp/token", ID: "tool", Secret: "se:cret", Scope: "kafka read", Now: func() time.Time { return now },
		Post: func(url, user, password, form string) ([]byte, int, error) {
			asked++
			if url != "https://idp/token" || user != "tool" || password != "se%3Acret" || form != "grant_type=client_credentials&scope=kafka+read" {
				t.Errorf("asked %s as %s:%s for %s", url, user, password, form)
			}
			return []byte(response), status, failure
		},
	}
	if err := c.Check(); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if token, err := c.Token(); err != nil || token != "one" {
			t.Fatalf("%q, %v", token, err)
		}
	}
	if asked != 1 {
		t.Errorf("asked %d times for one token", asked)
	}
	now, response = now.Add(81*time.Second), `{"access_token":"two","expires_in":100}`
	if token, err := c.Token(); err != nil || token != "two" {
		t.Errorf("before the end: %q, %v", token, err)
	}
	now, response, status = now.Add(time.Hour), `{"error":"invalid_client"}`, 401
	if _, err := c.Token(); err == nil || !strings.Contains(err.Error(), "invalid_client") || strings.Contains(err.Error(), "cret") {
		t.Errorf("rejected: %v", err)
	}
	failure = errors.New("no route")
	if _, err := c.Token(); !errors.Is(err, failure) {
		t.Errorf("out of reach: %v", err)
	}
}

func TestProviderQuotesTheSecret(t *testing.T) {
	c := Credentials{URL: "https://provider.example/token", ID: "app", Secret: "s3/cret", Now: time.Now}
	c.Post = func(_, _, secret, _ string) ([]byte, int, error) {
		return []byte(`{"error":"invalid_client","error_description":"unknown secret ` + secret + `"}`), 401, nil
	}
	if _, err := c.Token(); err == nil || strings.Contains(err.Error(), "s3") || !strings.Contains(err.Error(), "invalid_client") {
		t.Errorf("got %v", err)
	}
}
