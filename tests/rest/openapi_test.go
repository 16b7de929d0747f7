package rest

import (
	"cmp"
	"net/http"
	"net/url"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/franz-go/pkg/kadm"
	"go.yaml.in/yaml/v4"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestOpenAPI validates the responses of all v3 operations against Confluent's description. KAFKA_REST_OPENAPI
// names a copy of api/v3/openapi.yaml from the repository confluentinc/kafka-rest.
func TestOpenAPI(t *testing.T) {
	name := os.Getenv("KAFKA_REST_OPENAPI")
	if name == "" {
		peer.LeaveOut(t, "Confluent's OpenAPI description", "set KAFKA_REST_OPENAPI")
	}
	peer.Heavy(t)
	d := loadDescription(t, name)
	cluster := node.StartCluster(t, node.SetFlags(authorizer, "super.users=User:ANONYMOUS", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")...)
	c := startProxy(t, cluster.Seeds(), "schema.registry.url="+node.Service(t, "registry", cluster.Seeds()))
	c.observe = d.check
	tourV3(c)
	topics := c.cluster() + "/topics"
	c.expect("POST "+topics+"/orders/records", `{"value":{"type":"AVRO","schema":"\"int\"","data":1}}`, 200, `"schema_version":1`)

	must(t, cluster.Stop(3)) // a move to this broker stays in progress
	native := kadm.NewClient(kafkaClient(t, cluster.Node(1).Kafka))
	wait.For(t, waitTimeout, func() error {
		results, err := native.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"orders": {0: {3}}})
		return cmp.Or(err, results.Error())
	})
	for _, selection := range []string{"/-/partitions/-", "/orders/partitions/-", "/orders/partitions/0"} {
		c.eventually("GET "+topics+selection+"/reassignment", "", 200, `"adding_replicas":[3]`, `"removing_replicas":[1]`)
	}

	for template := range d.at("paths") {
		for _, method := range []string{"get", "post", "put", "patch", "delete"} {
			if d.at("paths", template, method) != nil && !d.succeeded[method+" "+template] {
				t.Errorf("%s %s never succeeded", method, template)
			}
		}
	}
	t.Logf("%d operations succeeded, and %d bodies were validated", len(d.succeeded), d.validated)
}

type description struct {
	t         *testing.T
	root      map[string]any
	compiler  *jsonschema.Compiler
	succeeded map[string]bool
	validated int
}

const descriptionURL = "urn:openapi"

func loadDescription(t *testing.T, name string) *description {
	d := &description{t: t, compiler: jsonschema.NewCompiler(), succeeded: map[string]bool{}}
	text, err := os.ReadFile(name)
	must(t, err)
	must(t, yaml.Unmarshal(text, &d.root))
	toJSONSchema(d.root)
	d.compiler.DefaultDraft(jsonschema.Draft7)
	d.compiler.AssertFormat()
	must(t, d.compiler.AddResource(descriptionURL, d.root))
	return d
}

// toJSONSchema replaces the keywords of OpenAPI.
func toJSONSchema(value any) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			toJSONSchema(element)
		}
	case map[string]any:
		delete(v, "example")
		delete(v, "examples")
		if values, ok := v["x-extensible-enum"]; ok && v["nullable"] != true {
			v["enum"] = values
		}
		if v["type"] == "int64" { // a mistake in the description
			v["type"] = "integer"
		}
		if v["nullable"] == true && v["type"] != nil {
			v["type"] = []any{v["type"], "null"}
		}
		for _, member := range v {
			toJSONSchema(member)
		}
	}
}

func (d *description) at(names ...string) map[string]any {
	current := d.root
	for _, name := range names {
		current, _ = current[name].(map[string]any)
	}
	return current
}

// template returns the most specific path of the description that matches.
func (d *description) template(uri string) (best string) {
	for template := range d.at("paths") {
		pattern := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(template, "*")
		if strings.Count(template, "/-/") != strings.Count(uri, "/-/") {
			continue // a dash is not a name
		}
		if ok, _ := path.Match(pattern, uri); ok && (best == "" || strings.Count(template, "{") < strings.Count(best, "{")) {
			best = template
		}
	}
	return best
}

func (d *description) check(method, uri string, status int, body string) {
	_, uri, isV3 := strings.Cut(uri, "/v3")
	if !isV3 {
		return
	}
	method = strings.ToLower(method)
	template := d.template(uri)
	if template == "" {
		d.t.Logf("the description has no path %s", uri)
		return
	}
	location := []string{"paths", template, method, "responses", strconv.Itoa(status)}
	if reference, ok := d.at(location...)["$ref"].(string); ok {
		location = strings.Split(reference, "/")[1:]
	}
	switch {
	case d.at(location...) != nil:
		location = append(location, "content", "application/json", "schema")
	case status == http.StatusNotFound || status == http.StatusUnprocessableEntity || status >= http.StatusInternalServerError: // Confluent's server returns these also where they are not listed
		location = []string{"components", "schemas", "Error"}
	default:
		d.t.Errorf("%s %s has no status %d", method, template, status)
		return
	}
	if status < http.StatusMultipleChoices {
		d.succeeded[method+" "+template] = true
	}
	if (d.at(location...) == nil) != (body == "") {
		d.t.Errorf("%s %s: status %d has the body %q", method, template, status, body)
		return
	}
	pointer := descriptionURL + "#"
	for _, name := range location {
		pointer += "/" + url.PathEscape(strings.ReplaceAll(name, "/", "~1"))
	}
	for line := range strings.Lines(body) {
		compiled, err := d.compiler.Compile(pointer)
		must(d.t, err)
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(line))
		must(d.t, err)
		if err := compiled.Validate(value); err != nil {
			d.t.Errorf("%s %s: %.600v\n%.300s", method, uri, err, line)
		}
		d.validated++
	}
}
