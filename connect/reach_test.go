package connect_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
)

// Each property whose description mentions a file of the worker must be subject to the worker's list.
func TestEveryFilePropertyIsChecked(t *testing.T) {
	namesFile := regexp.MustCompile(`^The [\w#, ]*file\b(,| with| to| on| used| of| that| in)|or its path`)
	checked := 0
	for _, c := range connect.Connectors() {
		for _, k := range c.Config {
			if strings.HasPrefix(k.Doc, "The password") || (!namesFile.MatchString(k.Doc) && !k.Path) {
				continue
			}
			checked++
			for _, name := range append(slices.Clone(k.Also), k.Name) {
				paths, _ := connect.Connectors().Needs(map[string]string{"connector.class": c.Name, name: "/private/x"})
				if !slices.Contains(paths, "/private/x") {
					t.Errorf("%s: %s is not checked", c.Name, name)
				}
			}
		}
	}
	if checked < 25 {
		t.Errorf("only %d properties name files", checked)
	}
}

func TestPropertiesReachOnlyListedFiles(t *testing.T) {
	const login = `Krb5LoginModule required keyTab="FILE:/private/x" principal="a";`
	w := worker.New(worker.Config{Connectors: connect.Connectors()}, worker.Edges{
		Secrets: &worker.Secrets{Files: sdk.LimitFiles(worker.PathsSetting, nil)},
	})
	for _, test := range [][3]string{
		{"file-sink", "file", "/private/x"},
		{"file-source", "file", "/private/x/*/*.csv"},
		{"sql-sink", "connection.url", "jdbc:sqlite:/private/x"},
		{"sql-source", "connection.url", "jdbc:postgresql://db.test/a?sslkey=%2Fprivate%2Fx"},
		{"sql-source", "connection.url", "jdbc:mariadb://db.test/a?serverSslCert=/private/x"},
		{"mongodb-sink", "connection.uri", "mongodb://db.test/?tlsCAFile=/private/x"},
		{"mongodb-source", "mongodb.connection.string", "mongodb://db.test/?tlsCertificateKeyFile=/private/x"},
		{"iceberg-sink", "iceberg.catalog.warehouse", "file:///private/x"},
		{"postgres-source", "database.hostname", "db.test,/private/x"},
		{"postgres-source", "signal.consumer.ssl.keystore.location", "/private/x"},
		{"mysql-source", "signal.consumer.sasl.jaas.config", login},
	} {
		config := map[string]string{"connector.class": test[0], test[1]: test[2]}
		if !slices.ContainsFunc(w.Validate(t.Context(), config).Problems, func(p sdk.Problem) bool {
			return p.Key == test[1] && strings.Contains(p.Text, worker.PathsSetting)
		}) {
			t.Errorf("%v is within reach", test)
		}
		if paths, _ := w.Connectors.Needs(config); fmt.Sprint(paths) != "[/private/x]" {
			t.Errorf("%v needs %v", test, paths)
		}
	}
}

func TestWorkerAllowsOnlyWhatIsListed(t *testing.T) {
	listed, private := filepath.Join(t.TempDir(), "new"), t.TempDir()
	t.Setenv("SHOP_TOPIC", "lines")
	o := start(t, fakeCluster(t), "moldau.connector.paths="+listed+"/", "moldau.connector.variables=SHOP_*")
	write(t, private+"/key.txt", "word=secret\n")
	write(t, listed+"/a.properties", "word=lines\n")
	source := func(file, topic string) map[string]string {
		return map[string]string{"connector.class": "file-source", "file": file, "topic": topic}
	}
	const attach = "SELECT 1; ATTACH 'x' AS y"
	for want, config := range map[string]map[string]string{
		"key.txt is outside":                          source(private+"/key.txt", "lines"),
		"add its directory to " + worker.PathsSetting: source(listed, "${file:"+private+"/key.txt:word}"),
		"add it to " + worker.VariablesSetting:        source(listed, "${env:PATH}"),
		"ATTACH": {
			"connector.class": "sql-source", "connection.url": "jdbc:sqlite:" + listed + "/a.db", "mode": "bulk",
			"topic.prefix": "rows", "query": attach,
		},
	} {
		status, reply := o.call("PUT", "/connectors/c/config", config)
		if status != http.StatusBadRequest || !strings.Contains(reply, want) {
			t.Errorf("%v: got %d %s, want %q", config, status, reply, want)
		}
	}
	o.must("PUT", "/connectors/c/config", source(listed+"/*.txt", "${file:"+listed+"/a.properties:word}"))
	o.must("PUT", "/connectors/c/config", source(listed+"/*.txt", "${env:SHOP_TOPIC}"))
	if err := os.Symlink(private+"/key.txt", listed+"/link.txt"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "true", func() string {
		_, status := o.call("GET", "/connectors/c/status", nil)
		return fmt.Sprint(strings.Contains(status, "link.txt is outside"))
	})
}

func TestURLSecretsAreMaskedForAdministrators(t *testing.T) {
	const url = "http://ann:s3cret@127.0.0.1:1/in?api_key=s3cret&a=b"
	o := start(t, fakeCluster(t))
	config := map[string]string{"connector.class": "http-sink", "topics": "t", "http.api.url": url}
	definition := map[string]any{"name": "c", "config": config, "initial_state": "STOPPED"}
	responses := o.must("POST", "/connectors", definition)
	responses += o.must("GET", "/connectors?expand=info", nil)
	if err := json.Unmarshal([]byte(o.must("GET", "/connectors/c/config", nil)), &config); err != nil {
		t.Fatal(err)
	}
	config["topics"] = "other"
	responses += o.must("PUT", "/connector-plugins/http-sink/config/validate", config)
	responses += o.must("PUT", "/connectors/c/config", config)
	if strings.Contains(responses, "s3cret") {
		t.Errorf("a response has the secret: %s", responses)
	}
	if got := o.must("GET", "/connectors/c/config?moldau.secrets=show", nil); !strings.Contains(got, url) {
		t.Errorf("the change has lost the secret: %s", got)
	}
	config["http.api.url"] = strings.Replace(config["http.api.url"], ":1/", ":2/", 1)
	if status, reply := o.call("PUT", "/connectors/c/config", config); !strings.Contains(reply, "real value") {
		t.Errorf("a changed URL with a mask got %d %s", status, reply)
	}
}
