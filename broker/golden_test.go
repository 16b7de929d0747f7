package broker_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/memfs"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// produceVersionMin is the lowest supported Produce version. ApiVersions lists lower versions for
// the sake of old clients.
const produceVersionMin = 3

// goldenNode starts a node for one golden file.
func goldenNode(t *testing.T) *node {
	return startNode(t, memfs.New(),
		config.Property{Name: "offsets.topic.num.partitions", Value: "1"},
		config.Property{Name: "transaction.state.log.num.partitions", Value: "1"},
		config.Property{Name: "share.coordinator.state.topic.num.partitions", Value: "1"},
		config.Property{Name: "moldau.log.level", Value: "error"}, // Apache Kafka's level without a logging configuration
		config.Property{Name: "group.initial.rebalance.delay.ms", Value: "0"},
		config.Property{Name: "moldau.share.isolation.level", Value: "read_uncommitted"}, // Apache Kafka's default
		config.Property{Name: "moldau.share.dead.letters.enable", Value: "false"},
		config.Property{Name: "moldau.group.share.pacing.enable", Value: "false"},
	)
}

const controllerAddr = "127.0.0.1:9093"

// Every API key and version that a listener advertises has a golden file with the strictly decoded
// requests and responses. A version without a script or golden fails the test, and so does a golden
// without a version.
func TestGoldensOfTheBrokerListener(t *testing.T) {
	testGoldens(t, "broker", brokerScripts, func(n *node) *client { return n.client() })
}

func TestGoldensOfTheControllerListener(t *testing.T) {
	testGoldens(t, "controller", controllerScripts, func(n *node) *client { return n.clientAt(controllerAddr) })
}

func testGoldens(t *testing.T, listener string, scripts map[int16]script, dial func(*node) *client) {
	n := goldenNode(t)
	ranges := advertised(dial(n))
	n.stop()
	dir := filepath.Join("testdata", "goldens", listener)
	expected := map[string]bool{}
	for _, r := range ranges {
		name := fmt.Sprintf("%02d_%s.txt", r.ApiKey, kmsg.NameForKey(r.ApiKey))
		expected[name] = true
		t.Run(name, func(t *testing.T) {
			run, ok := scripts[r.ApiKey]
			if !ok {
				t.Fatalf("key %d (%s) is advertised and has no script", r.ApiKey, kmsg.NameForKey(r.ApiKey))
			}
			n := goldenNode(t)
			defer n.stop()
			got := play(t, dial(n), n.client(), func() *client { return n.clientAt(controllerAddr) }, r, run)
			path := filepath.Join(dir, name)
			if *rewrite {
				writeGolden(t, path, got)
				return
			}
			want, err := os.ReadFile(path)
			if err != nil {
				t.Fatalf("no golden: %v (make it with -rewrite and read it)", err)
			}
			if !bytes.Equal(want, []byte(got)) {
				t.Errorf("responses differ from the golden:\n%s", differences(string(want), got))
			}
		})
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if !expected[f.Name()] {
			t.Errorf("golden %s is of a key that is not advertised", f.Name())
		}
	}
}

func writeGolden(t *testing.T, path, text string) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// advertised returns the API keys that ApiVersions lists.
func advertised(c *client) []kmsg.ApiVersionsResponseApiKey {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 4, "test", "1"
	keys := c.roundTrip(req).(*kmsg.ApiVersionsResponse).ApiKeys
	for i := range keys {
		if keys[i].ApiKey == 0 {
			keys[i].MinVersion = produceVersionMin
		}
	}
	return keys
}

// play runs the script at every version of the range and returns the golden's text.
func play(t *testing.T, c, broker *client, controller func() *client, r kmsg.ApiVersionsResponseApiKey, run script) string {
	s := &session{t: t, c: c, broker: broker, controller: controller, key: r.ApiKey}
	for v := r.MinVersion; v <= r.MaxVersion; v++ {
		s.version = v
		before := s.out.Len()
		run(v, s)
		if s.out.Len() == before {
			t.Errorf("version %d is advertised and its script records nothing", v)
		}
	}
	return normalise(s.out.String())
}

// differences lists the lines that appear in only one of the texts, with their sections.
func differences(a, b string) string {
	left, right := sections(a), sections(b)
	var out strings.Builder
	for _, key := range left.order {
		lineDiff(&out, key, left.text[key], right.text[key])
	}
	for _, key := range right.order {
		if _, ok := left.text[key]; !ok {
			lineDiff(&out, key, nil, right.text[key])
		}
	}
	return out.String()
}

type sectioned struct {
	order []string
	text  map[string][]string
}

func sections(s string) sectioned {
	out := sectioned{text: map[string][]string{}}
	key := ""
	for line := range strings.Lines(s) {
		line = strings.TrimSuffix(line, "\n")
		if strings.HasPrefix(line, "== ") {
			key = line
			out.order = append(out.order, key)
			continue
		}
		out.text[key] = append(out.text[key], line)
	}
	return out
}

func lineDiff(out *strings.Builder, key string, a, b []string) {
	if slices.Equal(a, b) {
		return
	}
	fmt.Fprintln(out, key)
	// common[i][j] is the length of the longest common subsequence of a[i:] and b[j:].
	common := make([][]int, len(a)+1)
	for i := range common {
		common[i] = make([]int, len(b)+1)
	}
	for i := len(a) - 1; i >= 0; i-- {
		for j := len(b) - 1; j >= 0; j-- {
			if common[i][j] = max(common[i+1][j], common[i][j+1]); a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	for i, j := 0, 0; i < len(a) || j < len(b); {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			i, j = i+1, j+1
		case j == len(b) || i < len(a) && common[i+1][j] >= common[i][j+1]:
			fmt.Fprintln(out, "  -", a[i])
			i++
		default:
			fmt.Fprintln(out, "  +", b[j])
			j++
		}
	}
}

// script sends the requests for one API key at one version.
type script func(v int16, s *session)

// session is a running script.
type session struct {
	t         *testing.T
	c, broker *client
	// controller dials the controller listener.
	controller func() *client
	key        int16
	version    int16
	out        strings.Builder
	ready      bool
	barriers   int // number of topics that applied has created
	vars       map[string]string
	ids        map[string]kafka.UUID
	// observe, if not nil, receives each recorded exchange.
	observe func(what string, req kmsg.Request, resp kmsg.Response)
}

// do records an exchange.
func (s *session) do(what string, req kmsg.Request) kmsg.Response {
	s.t.Helper()
	if req.Key() != s.key {
		s.t.Fatalf("script of key %d records a request of key %d", s.key, req.Key())
	}
	req.SetVersion(s.version)
	fmt.Fprintf(&s.out, "== v%d %s\n", s.version, what)
	if *peerKafka == "" {
		printMessage(&s.out, "> ", req)
	}
	resp := s.c.roundTrip(req)
	s.applied(req.Key())
	checkTags(s.t, resp)
	if s.observe != nil {
		s.observe(what, req, resp)
	}
	if *peerKafka != "" {
		s.printResponse(resp)
		return resp
	}
	printMessage(&s.out, "< ", resp)
	return resp
}

// prepare sends a request to the broker listener without recording it.
func (s *session) prepare(version int16, req kmsg.Request) kmsg.Response {
	s.t.Helper()
	req.SetVersion(version)
	resp := s.broker.roundTrip(req)
	s.applied(req.Key())
	return resp
}

// once reports whether the script is running its first version.
func (s *session) once() bool {
	first := !s.ready
	s.ready = true
	if s.ids == nil {
		s.ids, s.vars = map[string]kafka.UUID{}, map[string]string{}
	}
	return first
}
