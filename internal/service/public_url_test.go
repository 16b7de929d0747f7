package service

import (
	"net/http/httptest"
	"testing"
)

func TestValidPrefix(t *testing.T) {
	for prefix, want := range map[string]bool{
		"": true, "/kafka": true, "/tools/kafka-ui_1.0": true,
		"kafka": false, "/": false, "/kafka/": false, "//host": false, `/\host`: false, "/a/../b": false, "/a b": false, "/a%20b": false, `/a"b`: false, "/a;b": false,
	} {
		if got := ValidPrefix(prefix); got != want {
			t.Errorf("ValidPrefix(%q) = %t", prefix, got)
		}
	}
}

func TestStripPrefix(t *testing.T) {
	for path, want := range map[string]string{
		"/kafka": "/", "/kafka/": "/", "/": "/", "/kafka/a?b=c": "/a?b=c", "/a": "/a", "/kafka-eu/a": "/kafka-eu/a", "/kafka/kafka/a": "/kafka/a", "/kafka/a%2Fb": "/a%2Fb",
	} {
		if got := stripPrefix(httptest.NewRequest("GET", path, nil), "/kafka").URL.RequestURI(); got != want {
			t.Errorf("%s becomes %s, want %s", path, got, want)
		}
	}
}
