package service

import (
	"strings"
	"testing"
)

func TestDecodeBodyRejectsRepeatedFields(t *testing.T) {
	for body, want := range map[string]string{
		`{"ksql":"a","note":1,"note":2}`:    "",
		`{"KSQL":"a"}`:                      "",
		`{"ksql":"b","ksql":"a"}`:           "more than once",
		`{"ksql":"b","Ksql":"a"}`:           "more than once",
		`{"ksql":"b","\u006bsql":"a"}`:      "more than once",
		`{"ksql":"b","\u212a\u017fql":"a"}`: "more than once",
		`{"ksql":"a"}{"ksql":"b"}`:          "after top-level value",
	} {
		var request struct{ Ksql string }
		err := DecodeBody([]byte(body), &request, 0)
		switch {
		case want == "" && (err != nil || request.Ksql != "a"):
			t.Errorf("%s: got %q, %v", body, request.Ksql, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: got %v, want %q", body, err, want)
		}
	}
	var config map[string]string
	err := DecodeBody([]byte(`{"a":"1","A":"2","a":"3"} }`), &config, FirstValue)
	if err != nil || config["a"] != "3" || config["A"] != "2" {
		t.Errorf("got %v, %v", config, err)
	}
}
