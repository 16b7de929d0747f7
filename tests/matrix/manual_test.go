package matrix

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pin locates the version of a client. The version directly follows prefix, which is a regular expression.
type pin struct{ file, prefix string }

func mavenPin(project, artifact string) pin {
	return pin{"tests/peers/java/" + project + "/pom.xml", ">" + artifact + `</artifactId>\s*<version>`}
}

// pins returns the pins of each row of the manual's tables. A program that the host provides has none.
func pins() map[string][]pin {
	const (
		matrix    = "tests/matrix/clients_test.go"
		confluent = "tests/confluent/confluent.go"
		registry  = "tests/confluent/registry.go"
	)
	return map[string][]pin{
		"Java (kafka-clients)":                           {mavenPin("clients", "kafka-clients")},
		"librdkafka, through confluent-kafka for Python": {{confluent, "confluent-kafka=="}},
		"franz-go":     {{"tests/go.mod", "twmb/franz-go v"}},
		"Sarama":       {{"tests/go.mod", "IBM/sarama v"}},
		"kafka-go":     {{"tests/go.mod", "segmentio/kafka-go v"}},
		"KafkaJS":      {{matrix, "kafkajs@"}},
		"kafka-python": {{matrix, "kafka-python=="}},
		"aiokafka":     {{matrix, "aiokafka=="}},

		"Kafka's command-line tools": {mavenPin("tools", "kafka-tools")},
		"Kafka Streams":              {mavenPin("streams43", "kafka-streams"), mavenPin("streams", "kafka-streams")},
		"Kafka Connect":              {mavenPin("connect", "connect-runtime")},
		"MirrorMaker 2":              {mavenPin("connect", "connect-mirror")},
		"kcat":                       nil,

		"confluent_kafka.schema_registry for Python":  {{confluent, `schemaregistry\]==`}},
		"confluent-kafka-go/v2/schemaregistry":        {{"tests/peers/go/registry/go.mod", "confluent-kafka-go/v2 v"}},
		"@confluentinc/schemaregistry for JavaScript": {{registry, "schemaregistry@"}},
		"franz-go/pkg/sr":                             {{"tests/go.mod", "franz-go/pkg/sr v"}},
		"ksqldb for Python":                           {{confluent, "ksqldb=="}},
		"ksql-python-ng":                              {{confluent, "ksql-python-ng=="}},
		"ksqldb-client for JavaScript":                {{registry, "ksqldb-client@"}},
		"pgx":                                         {{"go.mod", "jackc/pgx/v5 v"}},
		"psql":                                        nil,
		"cruise-control-client (cccli)":               {{"tests/balancer/client_test.go", "cruise-control-client=="}},
	}
}

// TestManualListsThePinnedVersions compares the table of tested clients with the files that pin their versions.
func TestManualListsThePinnedVersions(t *testing.T) {
	page := strings.ReplaceAll(readFile(t, "docs/reference/clients.md"), "`", "")
	unlisted := pins()
	for _, row := range regexp.MustCompile(`(?m)^\| (.+?) \| (.+?) \|`).FindAllStringSubmatch(page, -1) {
		name := row[1]
		listed := row[2]
		if listed == "Version" {
			continue
		}
		sources, known := unlisted[name]
		delete(unlisted, name)
		if !known {
			t.Errorf("the manual lists %s, which has no entry in pins", name)
			continue
		}
		pinned := pinnedVersions(t, sources)
		if listed != pinned {
			t.Errorf("the manual lists %s %s, but the tests run %s", name, listed, pinned)
		}
	}
	if len(unlisted) > 0 {
		t.Errorf("the manual does not list %q", slices.Sorted(maps.Keys(unlisted)))
	}
}

func pinnedVersions(t *testing.T, sources []pin) string {
	t.Helper()
	if len(sources) == 0 {
		return "As installed"
	}
	var versions []string
	for _, p := range sources {
		match := regexp.MustCompile(p.prefix + `([\d.]+)`).FindStringSubmatch(readFile(t, p.file))
		if match == nil {
			t.Fatalf("%s has no version after %s", p.file, p.prefix)
		}
		versions = append(versions, match[1])
	}
	return strings.Join(versions, ", ")
}

// readFile reads a file whose path is relative to the repository.
func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
