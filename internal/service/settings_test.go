package service

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
)

func TestLoad(t *testing.T) {
	def := Definition{Name: "x", Prefix: "store.", Settings: []Setting{
		{Name: "store.topic", Default: "_x"}, {Name: "wait.ms", Kind: Millis, Default: "500"}, {Name: "old", Kind: Ignored}, {Name: "count", Kind: Number, Default: "3"},
	}}
	s, warnings, err := Load(&def, []properties.Property{
		{Name: "store.bootstrap.servers", Value: "PLAINTEXT://a:1, b"},
		{Name: "wait.ms", Value: "0.02s"}, {Name: "old", Value: "1"},
		{Name: "store.security.protocol", Value: "SASL_SSL"}, {Name: "sasl.mechanism", Value: "PLAIN"}, {Name: "wait.mss", Value: "1", File: "f", Line: 7},
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"setting old has no effect here", `unknown setting "wait.mss" (f:7): did you mean "wait.ms"?`}
	if !slices.Equal(warnings, want) {
		t.Errorf("got warnings %q, want %q", warnings, want)
	}
	if s.Text("store.topic") != "_x" || s.Millis("wait.ms") != 20*time.Millisecond || s.Number("count") != 3 || s.client("security.protocol") != "SASL_SSL" || s.client("sasl.mechanism") != "PLAIN" {
		t.Errorf("got %+v", s.given)
	}
	if got, err := brokers(s.List("bootstrap.servers")); err != nil || !slices.Equal(got, []string{"a:1", "b:9092"}) {
		t.Errorf("got brokers %q, %v", got, err)
	}
	_, _, err = Load(&def, []properties.Property{{Name: "count", Value: "many"}, {Name: "moldau.http.log", Value: "some"}})
	if err == nil || !strings.Contains(err.Error(), `"many" for setting count`) || !strings.Contains(err.Error(), "want changes, all, none") {
		t.Errorf("got %v", err)
	}
}

func TestOwnSettingReplacesACommonSetting(t *testing.T) {
	own := Setting{Name: "host.name", Default: "own"}
	def := &Definition{Name: "x", Settings: []Setting{own}}
	rows := slices.DeleteFunc(Table(def), func(row Setting) bool { return row.Name != own.Name })
	if len(rows) != 1 || rows[0].Default != own.Default {
		t.Errorf("the table has the rows %+v, want only the service's own", rows)
	}
}
