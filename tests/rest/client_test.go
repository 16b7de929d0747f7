package rest

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const waitTimeout = time.Minute

// client sends requests to a proxy.
type client struct {
	t      *testing.T
	url    string
	user   string // the password is passwordOf(user)
	format string // of the v2 API
	// observe receives each response.
	observe func(method, uri string, status int, body string)
}

func passwordOf(user string) string { return user + "-secret-password" }

func startNode(t *testing.T, set ...string) *node.Node {
	defaults := []string{"group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=false", "offsets.topic.num.partitions=1"}
	return node.Start(t, node.Options{Flags: node.SetFlags(append(defaults, set...)...)})
}

func startProxy(t *testing.T, brokers string, set ...string) client {
	return client{t: t, url: node.Service(t, "rest", brokers, set...), format: "json"}
}

func (c client) in(format string) client {
	c.format = format
	return c
}

func (c client) as(user string) client {
	c.user = user
	return c
}

// run runs a subtest.
func (c client) run(name string, test func(*testing.T, client)) {
	c.t.Run(name, func(t *testing.T) {
		c.t = t
		test(t, c)
	})
}

// open sends a request such as "GET /topics".
func (c client) open(request string, body io.Reader) (*http.Response, error) {
	method, uri, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, c.url+uri, body)
	if err != nil {
		return nil, err
	}
	mediaType := "application/vnd.kafka." + c.format + ".v2+json"
	if strings.Contains(uri, "/v3/") {
		mediaType = "application/json"
	}
	req.Header = http.Header{"Content-Type": {mediaType}, "Accept": {mediaType}}
	if c.user != "" {
		req.SetBasicAuth(c.user, passwordOf(c.user))
	}
	return (&http.Client{Timeout: waitTimeout}).Do(req)
}

// try returns an error unless the response has the status, and contains the texts in order.
func (c client) try(request, body string, status int, texts ...string) (string, error) {
	resp, err := c.open(request, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		return "", err
	}
	got := string(content)
	if c.observe != nil {
		c.observe(resp.Request.Method, resp.Request.URL.Path, resp.StatusCode, got)
	}
	ok, unmatched := resp.StatusCode == status, got
	for i := 0; ok && i < len(texts); i++ {
		_, unmatched, ok = strings.Cut(unmatched, texts[i])
	}
	return got, wait.Expect(ok, "%s: got %d %.1500s\nwant %d %q", request, resp.StatusCode, got, status, texts)
}

func (c client) expect(request, body string, status int, texts ...string) string {
	c.t.Helper()
	got, err := c.try(request, body, status, texts...)
	if err != nil {
		c.t.Error(err)
	}
	return got
}

func (c client) eventually(request, body string, status int, texts ...string) (got string) {
	c.t.Helper()
	wait.For(c.t, waitTimeout, func() (err error) {
		got, err = c.try(request, body, status, texts...)
		return err
	})
	return got
}

// field returns the first string with a name in a JSON text.
func field(text, name string) string {
	_, value, _ := strings.Cut(text, `"`+name+`":"`)
	value, _, _ = strings.Cut(value, `"`)
	return value
}

// cluster returns the path of the cluster in the v3 API.
func (c client) cluster() string {
	return "/v3/clusters/" + field(c.expect("GET /v3/clusters", "", 200), "cluster_id")
}

// createTopic creates a topic with configs of the form name=value.
func (c client) createTopic(name string, partitions int, configs ...string) {
	c.t.Helper()
	var entries []string
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		entries = append(entries, fmt.Sprintf(`{"name":%q,"value":%q}`, key, value))
	}
	c.expect("POST "+c.cluster()+"/topics", fmt.Sprintf(`{"topic_name":%q,"partitions_count":%d,"configs":[%s]}`, name, partitions, strings.Join(entries, ",")), 201)
	c.eventually("GET /topics/"+name+"/partitions/0/offsets", "", 200)
}

func records(values ...string) string {
	return `{"records":[{"value":` + strings.Join(values, `},{"value":`) + `}]}`
}

// subscribe creates an instance that reads a topic from its start, and returns its path.
func (c client) subscribe(group, topic string, autoCommit bool) string {
	c.t.Helper()
	created := c.expect("POST /consumers/"+group, fmt.Sprintf(`{"format":%q,"auto.offset.reset":"earliest","auto.commit.enable":%v}`, c.format, autoCommit), 200)
	instance := strings.TrimPrefix(field(created, "base_uri"), c.url)
	c.expect("POST "+instance+"/subscription", `{"topics":["`+topic+`"]}`, 204)
	return instance
}

func kafkaClient(t *testing.T, brokers string, options ...kgo.Opt) *kgo.Client {
	native, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(brokers, ",")...))...)
	must(t, err)
	t.Cleanup(native.Close)
	return native
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}
