package iceberg

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/emulator"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
)

func (l *lake) azure(t *testing.T) {
	const host = "moldau.dfs.core.windows.net"
	server := emulator.Azurite(t)
	l.inEmulator(t, server, "azure", "abfss://lake@"+host,
		"iceberg.catalog.adls.connection-string="+server.Endpoint+" iceberg.catalog.adls.sas-token."+host+"="+emulator.SAS("rwd", "2099-01-01T00:00:00Z"))
}

func (l *lake) google(t *testing.T) {
	server := emulator.GCS(t, func(token string) bool { return token == "granted" })
	l.inEmulator(t, server, "google", "gs://lake", "iceberg.catalog.gcs.oauth2.token=granted iceberg.catalog.gcs.service.host="+server.Endpoint)
}

// inEmulator appends rows, merges manifests and expires snapshots, which writes, reads and deletes files.
func (l *lake) inEmulator(t *testing.T, server *emulator.Server, table, bucket, properties string) {
	fakeidentity.Setenv(t, fakeidentity.Start(t).Env()...)
	b := l.bench(t, strings.ReplaceAll(inS3(table), "s3://lake", bucket)+merging+expiring+properties)
	records, files := conntest.Numbered("t", 16), fmt.Sprintf("Downloads(%q)", server.Download)
	var want []any
	for i := range records {
		must(t, b.TryPut(records[i:i+1]))
		want = append(want, ids(i)...)
		if i == 0 {
			l.expect(t, "len("+files+".new_input(first := table('db."+table+"').current_snapshot().manifest_list)) > 0", true)
		}
	}
	l.expect(t, files+".rows('db."+table+"')", want)
	l.expect(t, "failure(lambda: "+files+".new_input(first))[:14]", "HTTP Error 404")
}

func TestAzureLocations(t *testing.T) {
	for _, c := range [][3]string{
		{"c@a.dfs.core.windows.net", "adls.sas-token.a.dfs.core.windows.net=1 adls.sas-token=2", "a c https://a.blob.core.windows.net 1"},
		{"c@a.blob.core.chinacloudapi.cn", "adls.sas-token.a=1 adls.sas-token.b=2", "a c https://a.blob.core.chinacloudapi.cn 1"},
		{"c@a.dfs.core.windows.net", "adls.connection-string.a=https://private.test?sig=1", "a c https://private.test sig=1"},
		{"c", "adls.connection-string=AccountName=a;SharedAccessSignature=1", "a c https://a.blob.core.windows.net 1"},
	} {
		o, err := azureOptions(conntest.Config{}.With(c[1]), c[0])
		if got := strings.Join([]string{o.Account, o.Container, o.Endpoint, o.SAS.Value}, " "); err != nil || got != c[2] {
			t.Errorf("%v: got %s and %v", c, got, err)
		}
	}
}

func TestCatalogsCredentials(t *testing.T) {
	fakeidentity.Setenv(t, fakeidentity.Start(t).Env()...)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer server.Close()
	settings := map[string]string{"gcs.service.host": server.URL}
	s := newStorage(conntest.Task(Sink(), nil).Config, &catalog{settings: settings})
	for _, location := range []string{"gs://b/f", "abfss://c@" + server.Listener.Addr().String() + "/f"} {
		conntest.WantError(t, s.put(t.Context(), &loaded{}, location, nil), "connector.host.identity.enable")
	}
	settings["gcs.oauth2.token"] = "configured"
	for token, renewable := range map[string]bool{"configured": false, "vended": true} {
		err := s.put(t.Context(), &loaded{Config: map[string]string{"gcs.oauth2.token": token}}, "gs://b/f", nil)
		if err == nil || sdk.IsRetriable(err) != renewable {
			t.Errorf("a rejected %s token gives %v", token, err)
		}
	}
}
