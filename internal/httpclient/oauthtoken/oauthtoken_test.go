package oauthtoken

import (
	"context"
	"io"
	"testing"
	"time"
)

func TestCacheRenews(t *testing.T) {
	for lifetime, want := range map[time.Duration]int{time.Hour: 2, 0: 15, SingleUse: 60} {
		now, fetched := time.Unix(0, 0), 0
		c := NewCache(func() time.Time { return now }, func(context.Context) (string, time.Duration, error) {
			fetched++
			return "token", lifetime, nil
		})
		for range 60 {
			if token, err := c.Get(t.Context()); token != "token" || err != nil {
				t.Fatal(token, err)
			}
			now = now.Add(time.Minute)
		}
		if fetched != want {
			t.Errorf("lifetime %v: got %d requests in an hour, want %d", lifetime, fetched, want)
		}
	}
}

func TestOnlyAnIDToken(t *testing.T) {
	grant, err := Request{TokenField: "id_token"}.Parse(Response{Status: 200, Body: []byte(`{"id_token":"a","refresh_token":"b"}`)})
	if err != nil || grant.Token != "a" || grant.Field("refresh_token") != "b" {
		t.Errorf("got %q, %v", grant.Token, err)
	}
}

func TestTemporary(t *testing.T) {
	for err, want := range map[error]bool{
		nil: false, errInvalidURL: false, &Error{Status: 401}: false, &Error{Status: 501}: false,
		io.ErrUnexpectedEOF: true, &Error{Status: 429}: true, &Error{Status: 503}: true,
	} {
		if Temporary(err) != want {
			t.Errorf("%v: want %v", err, want)
		}
	}
}
