package security

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
)

// plantedConnectors returns connector configurations with secrets in every kind of place. The
// connectors fail, because server rejects every request and is not a database.
func plantedConnectors(server string) map[string]map[string]string {
	host := strings.TrimPrefix(server, "http://")
	return map[string]map[string]string{
		"orders": {
			"connector.class": "http-sink", "topics": "orders", "http.api.url": "http://ann:" + planted + "-url@" + host + "/in?api_key=" + planted + "-query",
			"headers": "X-Auth-Key:" + planted + "-custom|X-Api-Key:" + planted + "-header", "value.converter": "string",
		},
		"basic": {
			"connector.class": "http-sink", "topics": "orders", "http.api.url": server, "auth.type": "basic", "connection.user": "ann", "http.auth.password": planted + "-alias",
			"value.converter": "avro", "value.converter.schema.registry.url": "http://ann:" + planted + "-registry@" + host,
			"value.converter.basic.auth.user.info": "ann:" + planted + "-info", "value.converter.basic.auth.credentials.source": "USER_INFO",
		},
		"oauth": {
			"connector.class": "http-sink", "topics": "orders", "http.api.url": server, "auth.type": "oauth2", "oauth2.token.url": server, "oauth2.client.id": "id",
			"oauth2.client.secret": planted + "-oauth", "value.converter": "string",
		},
	}
}

// A secret in any place that takes one appears in no help text, error, log, metric or profile, and
// in no response to a caller who may only read.
func TestPlantedSecretsStayHidden(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadRequest) }))
	t.Cleanup(server.Close)
	host := strings.TrimPrefix(server.URL, "http://")
	withPassword := "http://ann:" + planted + "@" + host
	s := &stack{t: t, dir: t.TempDir()}
	check := func(where, text string) {
		t.Helper()
		if at := strings.Index(text, planted); at >= 0 {
			t.Errorf("%s shows a secret: %q", where, text[max(0, at-200):min(len(text), at+50)])
		}
	}
	s.file("secrets.properties", "key="+planted+"-provider")
	stores := strings.ReplaceAll("ssl.keystore.password=P\nssl.truststore.password=P\nconfig.providers=file\nssl.key.password=${file:DIR/secrets.properties:key}\n", "=P", "="+planted)
	a := &authority{t: t}
	s.file("ca.pem", string(a.issue("ca", time.Now().Add(-time.Hour), time.Now().Add(time.Hour))))
	s.start(stores+"ssl.keystore.location=DIR/ca.pem\nssl.truststore.location=DIR/ca.pem\nlistener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SSL\n"+
		"moldau.http.metrics.token.file="+s.file("token", scrapeToken)+"\n"+
		"moldau.log.level=debug\nmoldau.pyroscope.url="+withPassword+`
		sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="`+planted+`" user_node="`+planted+`";`,
		map[string]string{
			"registry": stores, "connect": stores + "connector.client.config.override.policy=None\nconfig.providers.file.param.allowed.paths=DIR\nadmin.listeners=\n" +
				"value.converter.basic.auth.user.info=ann:" + planted,
			"console": stores + "moldau.console.refresh.ms=200\nschema.registry.url=" + withPassword,
			"mirror":  stores + "source.ssl.truststore.password=" + planted + "\nsource.bootstrap.servers=" + node.Start(t, node.Options{}).Kafka,
		})
	s.setUser("reader", passwordOf("reader"))
	s.moldau("acl", "add", "--allow", "reader", "--operation", "read,describe-configs", "--topic", "orders")
	s.moldau("acl", "add", "--allow", "reader", "--operation", "read", "--topic", "connect-configs/", "--prefixed")
	s.moldau("acl", "add", "--allow", "reader", "--operation", "describe,describe-configs", "--cluster")
	s.moldau("acl", "add", "--allow", "moldau-connect-1", "--operation", "read", "--topic", "orders")
	s.moldau("topic", "create", "orders", "-p", "1")
	s.eventually("PUT", s.urls["registry"]+"/config", `{"compatibility":"BACKWARD"}`, "") // waits for the election
	s.moldau("produce", "orders", "--schema="+s.file("string.avsc", `"string"`), "--registry", s.urls["registry"])
	for name, config := range plantedConnectors(server.URL) {
		body, _ := json.Marshal(config)
		s.eventually("PUT", s.urls["connect"]+"/connectors/"+name+"/config", string(body), `"config"`)
	}
	for name := range plantedConnectors(server.URL) {
		s.eventually("GET", s.urls["connect"]+"/connectors/"+name+"/status", "", `"trace"`)
	}

	for setting, want := range map[string]string{
		`"headers":"${env:HOME}"`: "does not list the provider env", `"headers":"${file:/elsewhere:key}"`: "outside allowed.paths", `"consumer.override.fetch.min.bytes":"1"`: "override.policy",
	} {
		body := `{"connector.class":"http-sink","topics":"orders","http.api.url":"` + server.URL + `",` + setting + `}`
		if status, response := s.call("root", "PUT", s.urls["connect"]+"/connectors/restricted/config", body); status != http.StatusBadRequest || !strings.Contains(response, want) {
			t.Errorf("%s: got %d %s, want %q", setting, status, response, want)
		}
	}
	if status, _ := s.call("root", "GET", s.urls["connect"]+"/admin/loggers", ""); status != http.StatusNotFound {
		t.Errorf("got status %d despite an empty admin.listeners", status)
	}
	if _, config := s.call("reader", "GET", s.urls["connect"]+"/connectors/basic/config", ""); !strings.Contains(config, `"http.auth.password":"********"`) || !strings.Contains(config, `"connection.user":"ann"`) {
		t.Errorf("the reader got %s", config)
	}
	for _, r := range readRoutes(t) {
		if r.method == http.MethodGet {
			_, response := s.call("reader", r.method, r.url(s), "")
			check(r.key(), response)
		}
	}
	s.call(planted, "GET", s.urls["console"]+"/api/clusters", "") // a password typed as the user name
	s.call("", "GET", s.urls["console"]+"/api/sign-in/back?code="+planted, "")
	for _, path := range []string{"metrics", "readyz", "debug/slow", "debug/pprof/cmdline", "debug/pprof/heap", "debug/pprof/goroutine", "debug/pprof/goroutine?debug=2"} {
		response := getWithToken(t, "http://"+s.node.HTTP+"/"+path)
		if unpacked, err := gzip.NewReader(bytes.NewReader([]byte(response))); err == nil {
			b, _ := io.ReadAll(unpacked)
			response = string(b)
		}
		check(path, response)
	}

	client := s.file("client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.jaas.config=x required password=\""+planted)
	for _, command := range []string{
		"--help", "schema list --help", "connector list --help", "produce --help", "consume --help", "schema list", "connector list", "produce orders --schema",
		"schema list --registry ftp://ann:" + planted + "@" + host, "connector list --connect http://ann:" + planted + "/x@" + host,
		"topic list --user bob", "topic list --user= --command-config " + client,
		"start --set moldau.pyroscope.url=ann:" + planted + "@" + host + " --set node.id=x", "start --set sasl.jaas.confg=" + planted,
		"registry --set ssl.keystore.pasword=" + planted, "registry --set metadata.encoder.secret=" + planted + " --listen 127.0.0.1:0",
		"connect --set producer.sasl.jaas.config=" + planted, "console --listen 127.0.0.1:0 --set connect.url=ann:" + planted + "@" + host,
	} {
		out, _ := s.run([]string{"MOLDAU_REGISTRY=" + withPassword, "MOLDAU_CONNECT=" + withPassword}, strings.Fields(command)...)
		check(command, out)
	}
	check("the node's log", s.node.Log())
	check("the audit log", s.auditLog())
}

const scrapeToken = "the-token-of-the-scrapes"

// getWithToken returns the response of a node to a request with scrapeToken.
func getWithToken(t *testing.T, url string) string {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+scrapeToken)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode == http.StatusUnauthorized {
		t.Fatalf("%s: %s, %v", url, resp.Status, err)
	}
	return string(body)
}
