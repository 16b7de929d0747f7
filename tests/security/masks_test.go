package security

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// doctor reports each mask that matches nothing. A mask for a field that the schema lacks hides the whole value.
func TestMisspelledMasks(t *testing.T) {
	t.Parallel()
	right := []string{
		"people:value.email", "people:value.old", "p*:value.email", "plain:value.cards.number", "plain:key",
	}
	wrong := map[string]string{
		"custmers:value.email": "matches no topic", "customers:value.emial": "no schema of its topics",
		"plain:value.cards.nummer": "recent records", "plain:header.tokn": "recent records",
	}
	masks := strings.Join(right, ",")
	for mask := range wrong {
		masks += "," + mask
	}
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", map[string]string{"console": "moldau.console.refresh.ms=200\nmoldau.console.masks=" + masks})
	s.moldau("topic", "create", "people", "customers", "plain", "-p", "1")
	record := func(fields ...string) string {
		list := `{\"type\":\"string\",\"name\":\"` + strings.Join(fields, `\"},{\"type\":\"string\",\"name\":\"`)
		return `{"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[` + list + `\"}]}"}`
	}
	const write = "console POST /api/clusters/-/topics/"
	const value = `{"value":"{\"name\":\"Ann\",\"email\":\"a@example.com\"}","valueSubject":`
	s.prepare(
		"registry POST /subjects/people-value/versions "+record("name", "email", "old"),
		"registry POST /subjects/people-value/versions "+record("name", "email"),
		"registry POST /subjects/customers-value/versions "+record("name", "email"),
		write+"people/records "+value+`"people-value"}`,
		write+"customers/records "+value+`"customers-value"}`,
		write+`plain/records {"value":"{\"cards\":[{\"number\":1}]}","headers":[["token","t"]]}`,
	)
	report := ""
	wait.True(t, waitTimeout, "doctor reports exactly the wrong masks", func() bool {
		output, err := s.run(nil, "doctor")
		report = strings.Join(strings.Fields(output), " ")
		return err != nil && strings.Count(report, "The console's mask") == len(wrong) &&
			strings.Contains(report, "no schema of its topics")
	})
	for mask, cause := range wrong {
		_, finding, _ := strings.Cut(report, `"`+mask+`"`)
		finding, _, _ = strings.Cut(finding, ".")
		if !strings.Contains(finding, cause) {
			t.Errorf("%s: got %q, want %q", mask, finding, cause)
		}
	}
	for topic, showsName := range map[string]bool{"people": true, "customers": false} {
		_, response := s.request("root", "console GET /api/clusters/-/topics/"+topic+"/record?partition=0&offset=0")
		if strings.Contains(response, "example.com") || strings.Contains(response, "Ann") != showsName {
			t.Errorf("%s: %s", topic, response)
		}
	}
}
