package monitoring

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/health/scrape"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func TestTargets(t *testing.T) {
	type services = []healthapi.Service
	c := cluster{nodes: []member{
		{id: 1, host: "a", report: healthapi.Node{HTTP: &healthapi.Endpoint{Address: "192.0.2.1:1", TLS: true, Auth: scrape.Token}, Services: services{
			{Kind: "sql", URL: "https://a:2", ScrapeAuth: scrape.Token, Node: new(int32(1)), Trusted: true},
			{Kind: "console", URL: "http://127.0.0.1:3", Node: new(int32(1))},
			{Kind: "rest", Node: new(int32(1))},
			{Kind: "sql", URL: "http://gone:2", AgeMs: 9},
			{Kind: "sql", URL: "https://[2001:db8::1]:2", ScrapeAuth: scrape.Password, Principal: "User:x\ny"},
			{Kind: "x: y", URL: "http://other:2"},
		}}},
		{id: 2, host: "b", report: healthapi.Node{HTTP: &healthapi.Endpoint{Address: "[::]:4"}, Services: services{
			{Kind: "sql", URL: "http://gone:2", AgeMs: 1, Stopped: true},
			{Kind: "console", URL: "http://127.0.0.1:3", Node: new(int32(2))},
		}}},
		{id: 3, host: "c", report: healthapi.Node{HTTP: &healthapi.Endpoint{}}},
		{id: 4, host: "d", why: "is only a controller"},
	}}
	const want = `  - job_name: "x-moldau"
    scheme: https
    authorization: {credentials_file: "metrics-token"}
    tls_config: {ca_file: "ca.pem"}
    static_configs:
      - targets: ["a:1"]
        labels: {cluster: "x", job: moldau, host: "a"}
      - targets: ["d:1"] # the port, scheme and authentication are assumed, because node 4 is only a controller
        labels: {cluster: "x", job: moldau, host: "d"}
  - job_name: "x-moldau-2"
    static_configs:
      - targets: ["b:4"]
        labels: {cluster: "x", job: moldau, host: "b"}
  - job_name: "x-console"
    static_configs:
      - targets: ["127.0.0.1:3"] # only the host of node 1 can reach it; change the service's listeners on each node
        labels: {cluster: "x", job: console, host: "127.0.0.1"}
  - job_name: "x-sql"
    scheme: https
    basic_auth: {username: "prometheus", password_file: "password"}
    tls_config: {ca_file: "ca.pem"}
    static_configs:
      - targets: ["[2001:db8::1]:2"] # it will receive credentials, and only User:x y has announced it
        labels: {cluster: "x", job: sql, host: "2001:db8::1"}
  - job_name: "x-sql-2"
    scheme: https
    authorization: {credentials_file: "metrics-token"}
    tls_config: {ca_file: "ca.pem"}
    static_configs:
      - targets: ["a:2"]
        labels: {cluster: "x", job: sql, host: "a"}
`
	config := scrape.Config{Cluster: "x", Targets: c.targets(), CAFile: caFile}
	if _, got, _ := strings.Cut(string(config.Render()), "scrape_configs:\n"); got != want {
		t.Errorf("got:\n%s", got)
	}
	if secrets, closed := config.Secrets(), c.withoutHTTP(); len(secrets) != 2 || len(closed) != 1 || closed[0] != 3 {
		t.Errorf("secrets %v, nodes without HTTP %v", secrets, closed)
	}
}
