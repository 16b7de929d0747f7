package produce

import (
	"fmt"
	"strings"
	"testing"
)

func TestRecordsOfKcat(t *testing.T) {
	const start = `{"topic":"t","partition":0,"offset":3,"tstype":"create","ts":1700,"broker":1,`
	for line, want := range map[string]string{
		start + `"headers":["a","1","b",null],"key":"k","payload":"v"}`: `1700 "k" "v" false [{a [49]} {b []}]`,
		start + `"key":"k","payload":null}`:                             `1700 "k" "" true []`,
		start + `"headers":["a"],"payload":"v"}`:                        "the last header has no value",
		`{"payload":"data of an application"}`:                          `has no field "value"`,
	} {
		r, err := new(producer).recordFromJSON([]byte(line))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%d %q %q %t %v", r.Timestamp.UnixMilli(), r.Key, r.Value, r.Value == nil, r.Headers)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
