//go:build unix

package console

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// pageTexts holds a text that each page shows, by its path.
type pageTexts map[string]string

func (p pageTexts) with(changes pageTexts) pageTexts {
	all := maps.Clone(p)
	maps.Copy(all, changes)
	return all
}

var healthyPages = pageTexts{
	"overview": "partitions on 3 brokers", "flow": "rejects records", "topics": "payroll",
	"topics/orders": "not JSON", "topics/orders/partitions": "In-sync replicas", "groups": "payroll-export",
	"groups/billing": "Committed", "groups/payroll-export": "Committed",
	"queues": "Queues", "schemas": "No schemas yet", "connectors": "search",
	"connectors/search": "Last 30 minutes", "sql": "ORDERS", "mirrors": "Mirrors", "nodes": "active controller",
	"nodes/2": "Log size", "services": "Schema Registry", "requests": "Busiest", "profiles": "Share of the CPU time",
	"balance": "Load per broker", "backups": "Backups", "access": "billing", "tenants": "Tenants",
	"activity": "retention.ms=3600000", "manual": "Moldau manual", "jobs": "Import of a file into payroll",
}

// rawError matches the words of the libraries for a failed request.
var rawError = regexp.MustCompile(`unable to dial|dial tcp|i/o timeout|context (canceled|deadline)|shard errors|EOF`)

// securedSite is three secured nodes with all services that the console calls.
type securedSite struct {
	*testing.T
	cluster  *node.Cluster
	services map[string]*node.ServiceProcess
	api      consoleapi.Console
	client   *kgo.Client
	files    string // the directory of the sinks
}

func startSecuredSite(t *testing.T) *securedSite {
	const login = `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ` +
		`username="admin" password="secret"`
	s := &securedSite{T: t, files: t.TempDir(), services: map[string]*node.ServiceProcess{}}
	s.cluster = node.NewRacked(t, append(flowFlags(), node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN", login+` user_admin="secret" user_billing="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin;User:ANONYMOUS", "moldau.audit.topic=audit", "moldau.profiling.enable=true",
		"offsets.topic.num.partitions=2",
	)...)...)
	for id := range int32(node.Nodes) {
		s.cluster.Set(id+1, node.SetFlags("moldau.audit.file="+filepath.Join(t.TempDir(), "audit"))...)
	}
	s.must(s.cluster.Restart(1, 2, 3))
	secured := []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", login + ";", "authentication.method=BASIC",
	}
	console := append(slices.Clone(secured), "moldau.console.refresh.ms=1000")
	for name, setting := range map[string]string{
		"registry": "schema.registry.url", "connect": "connect.url",
		"sql": "moldau.console.sql.url", "balancer": "moldau.console.balancer.url",
	} {
		settings := slices.Clone(secured)
		if name == "connect" {
			settings = append(settings, "moldau.connector.paths="+s.files)
		}
		s.services[name] = node.StartService(t, name, s.cluster.Seeds(), settings...)
		console = append(console, setting+"="+s.services[name].URL)
	}
	s.api = consoleapi.Console{T: t, URL: node.Service(t, "console", s.cluster.Seeds(), console...)}
	s.client = s.connect()
	return s
}

// connect returns a client that knows only the brokers that are in service.
func (s *securedSite) connect() *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Kafka()[0]),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))
	s.must(err)
	s.Cleanup(client.Close)
	return client
}

func (s *securedSite) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *securedSite) produce(topic string, count int) {
	s.Helper()
	var records []*kgo.Record
	for range count {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte("not JSON")})
	}
	s.must(s.client.ProduceSync(s.Context(), records...).FirstErr())
}

// fill creates what the pages show. The user billing may see only the topic orders and its own group.
func (s *securedSite) fill() {
	admin := kadm.NewClient(s.client)
	for _, topic := range []string{"orders", "payroll"} {
		s.api.Expect(fmt.Sprintf(`admin POST /topics {"name":%q,"partitions":3,"replicas":3}`, topic), "200", "")
		s.produce(topic, 30)
	}
	for group, topic := range map[string]string{"billing": "orders", "payroll-export": "payroll"} {
		offsets := kadm.Offsets{}
		offsets.AddOffset(topic, 0, 1, -1)
		wait.For(s, waitTimeout, func() error { return admin.CommitAllOffsets(s.Context(), group, offsets) })
	}
	const preset = `{"principal":"billing","consume":["orders"],"groups":["billing"]}`
	s.api.Expect("admin POST /access/preset "+preset, "200", "")
	for name, tolerance := range map[string]string{"search": "all", "strict": "none"} {
		s.api.Await(fmt.Sprintf(`admin POST /connect/connectors {"name":%q,"config":{"connector.class":"file-sink",`+
			`"topics":"orders","file":%q,"errors.tolerance":%q,"errors.deadletterqueue.topic.name":"%[1]s.dlq",`+
			`"restart.max":"0"}}`, name, filepath.Join(s.files, name), tolerance), `"tasks"`)
	}
	s.api.Expect(`admin POST /sql {"ksql":"SET 'auto.offset.reset'='earliest'; `+
		`CREATE STREAM orders (total INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON'); `+
		`CREATE STREAM large AS SELECT * FROM orders;"}`, "200", "CSAS_LARGE")
	s.api.Expect("admin POST /topics/payroll/import?job=j value\nimported", "200", "")
	s.api.Await("admin GET /jobs", `"state":"done"`)
	// These changes bypass the console.
	set := func(name, value string) []kadm.AlterConfig { return []kadm.AlterConfig{{Name: name, Value: &value}} }
	_, err := admin.AlterTopicConfigs(s.Context(), set("retention.ms", "3600000"), "payroll")
	s.must(err)
	_, err = admin.AlterBrokerConfigs(s.Context(), set("ssl.key.password", "hunter2"), 1)
	s.must(err)
	s.api.Await("admin GET /activity", "retention.ms=3600000") // in partition 0
	s.api.Expect(`admin POST /topics/audit/partitions {"count":2}`, "200", "")
}

// placeLeaders makes broker 3 lead the partitions of the services, so that they lose the most when it dies. The topics
// orders, payroll and audit start at broker 1, which survives. It also coordinates payroll-export, but not billing.
func (s *securedSite) placeLeaders() {
	admin := kadm.NewClient(s.client)
	wait.For(s, waitTimeout, func() error {
		topics, err := admin.ListTopicsWithInternal(kadm.WithAuthorizedOps(s.Context()))
		if err != nil {
			return err
		}
		moves := kadm.AlterPartitionAssignmentsReq{}
		topics.EachPartition(func(p kadm.PartitionDetail) {
			order := []int32{3, 2, 1}
			isSpread := slices.Contains([]string{"orders", "payroll", "audit"}, p.Topic)
			if isSpread || (p.Topic == "__consumer_offsets" && p.Partition == 0) {
				order = []int32{p.Partition%3 + 1, (p.Partition+1)%3 + 1, (p.Partition+2)%3 + 1}
			}
			if p.Leader != order[0] || !slices.Equal(p.Replicas, order) || len(p.ISR) < len(order) {
				moves.Assign(p.Topic, p.Partition, order)
			}
		})
		if len(moves) == 0 {
			return nil
		}
		_, moveErr := admin.AlterPartitionAssignments(s.Context(), moves)
		_, electErr := admin.ElectLeaders(s.Context(), kadm.ElectPreferredReplica, nil)
		return errors.Join(fmt.Errorf("still to place: %v", moves), moveErr, electErr)
	})
}

// checkRestrictedUser checks that a user sees its own topic and group, and no others.
func (s *securedSite) checkRestrictedUser() {
	s.Helper()
	for path, own := range map[string]string{
		"/topics": "orders", "/groups": "billing", "/flow": "orders", "/find?q=r": "orders", "/overview": "verdict",
		"/nodes/1/partitions": "orders", "/activity": "requires the Read permission", "/outage": "text",
	} {
		s.api.Await("billing GET "+path, own)
		text := s.api.Send("billing GET " + path)
		if strings.Contains(text, "payroll") {
			s.Errorf("%s shows a foreign topic or group: %s", path, text)
		}
	}
}

// visitAll opens each page, and waits until it has loaded and shows its text and the note about the outage.
func (b *tab) visitAll(state string, pages pageTexts, note string) {
	b.t.Helper()
	for _, path := range slices.Sorted(maps.Keys(pages)) {
		began := time.Now()
		script := fmt.Sprintf(`new Promise((done) => {
			document.querySelector('#main').replaceChildren();
			history.pushState(null, '', %q);
			dispatchEvent(new PopStateEvent('popstate'));
			const began = Date.now(), wanted = [%q, %t ? '' : %q];
			const look = () => {
				const text = document.querySelector('#main').innerText, loaded = !document.querySelector('[aria-busy]');
				if (loaded && wanted.every((part) => text.includes(part)) && !text.includes('hunter2')) done('');
				else if (Date.now() - began > %d) done(document.querySelector('#main').innerText || 'nothing');
				else setTimeout(look, 50);
			};
			look();
		})`, b.at(strings.Split(path, "/")...), pages[path],
			path == "manual", note, waitTimeout.Milliseconds()/3)
		shown, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
		b.t.Logf("%s: %s took %v", state, path, time.Since(began).Round(time.Millisecond))
		text := evaluate[string](b, "document.querySelector('#main').innerText")
		if rawError.MatchString(text) {
			b.t.Errorf("%s: %s shows a library's error: %.600q", state, path, text)
		}
		if err != nil || shown != "" {
			b.t.Errorf("%s: %s lacks %q or %q (%v): %.600q", state, path, pages[path], note, err, shown)
		}
		if note != "" || state == "healthy" || pages[path] != healthyPages[path] {
			b.pictures(state + "-" + strings.ReplaceAll(path, "/", "-"))
		}
	}
}

// pictures saves the page in light, in dark and narrow, if MOLDAU_SCREENSHOTS names a directory.
func (b *tab) pictures(name string) {
	dir := os.Getenv("MOLDAU_SCREENSHOTS")
	if dir == "" {
		return
	}
	for _, v := range []struct {
		name, scheme string
		width        int64
	}{{"dark", "dark", 1280}, {"narrow", "light", 360}, {"light", "light", 1280}} {
		features := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: v.scheme}}
		_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: features})
		if err != nil {
			b.t.Fatal(err)
		}
		b.do(chromedp.EmulateViewport(v.width, 1000))
		picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name+"-"+v.name+".png"), picture, 0o644)
		}
		if err != nil {
			b.t.Fatal(err)
		}
	}
}

// TestEveryPageDuringOutages visits each page as a signed-in user. One node is frozen, like a host without power,
// and another is killed, so that its host refuses connections.
func TestEveryPageDuringOutages(t *testing.T) {
	peer.Heavy(t)
	s := startSecuredSite(t)
	s.fill()
	s.placeLeaders()
	b := open(t, s.api.URL)
	b.signInAs("admin")
	b.see("Refreshes automatically")
	b.visitAll("healthy", healthyPages, "")
	b.visit("flow")
	b.seeVertex("", "failed · lag 30") // the sink strict has never committed
	b.until("no dead letter topic without effect", `!document.body.innerText.includes('strict.dlq')`)
	b.visit("activity")
	b.see("ssl.key.password=(hidden)")
	b.checkChartColors()
	b.see("up to 92 messages") // with a transaction marker, and without the topics of the services
	b.checkProfileWords()
	s.checkRestrictedUser()

	addresses := s.cluster.Kafka()
	s.must(s.cluster.Node(2).Signal(syscall.SIGSTOP))
	oneDown := healthyPages.with(pageTexts{
		"overview": "on 2 of 3 brokers", "nodes": "down: does not respond", "nodes/2": "The broker does not respond",
		"topics": "under-replicated", "flow": "under-replicated", "connectors/search": "search", "profiles": "Profiles",
	})
	s.api.Await("admin GET /topics", "under-replicated")
	s.client = s.connect()
	s.produce("payroll", 300)
	b.visitAll("one-down", oneDown, "Broker 2 ("+addresses[1]+") is down.")
	b.visit("overview")
	for chart, legend := range map[string]string{"partitions": "Under-replicated", "lag": "Broker 2"} {
		b.until(legend, fmt.Sprintf(`/%s [1-9]/.test(document.querySelector('[data-chart=%s]').textContent)`,
			legend, chart))
	}
	s.checkRestrictedUser()

	s.cluster.Kill(3)
	twoDown := oneDown.with(pageTexts{
		"overview": "Broken: ", "topics": "2 partitions have no leader", "flow": "CSAS_LARGE_1", "access": "super user",
		"groups": "coordinator unavailable", "groups/billing": "The table has its last known offsets.",
		"topics/orders": "Cannot read partitions 1, 2", "topics/orders/partitions": "Reassignments are not shown",
		"nodes": "quorum is unknown", "balance": "The balance is unknown", "backups": "backups is unknown",
		"activity": "No leader responds for partition 1 of the topic audit", "jobs": "The list may be incomplete",
		"connectors/search": "The offsets are unknown: the service has not responded",
	})
	b.visitAll("two-down", twoDown, "Brokers 2 ("+addresses[1]+")")
	s.api.Expect("admin GET /balancer/moldau/status", "503", "no active controller")
	for page, text := range map[string]string{
		"activity": "retention.ms=3600000", "overview": "on 1 of 3 brokers", "topics/orders": "10 found",
	} {
		b.visit(strings.Split(page, "/")...)
		b.see(text)
	}
	b.visit("nodes")
	b.until("two red brokers", `document.querySelectorAll('[aria-label=Brokers] .dot.bad').length === 2`)
	s.checkRestrictedUser()
	for _, path := range []string{"/connect/connectors/search/config", "/registry/subjects/payroll-value/versions"} {
		s.api.Expect("billing GET "+path, "403", "")
		s.api.Expect("stranger GET "+path, "401", "")
	}

	s.must(s.cluster.Node(2).Signal(syscall.SIGCONT))
	s.must(s.cluster.Restart(3))
	s.api.Await("admin GET /outage", `"text":""`)
	pages := healthyPages.with(pageTexts{"flow": "orders", "connectors/search": "search", "profiles": "Profiles"})
	for _, stop := range []struct {
		service string
		changes pageTexts
	}{
		{"registry", pageTexts{"schemas": "Retry", "services": "Down"}},
		{"connect", pageTexts{"connectors": "Retry", "connectors/search": "Retry", "flow": "Connectors:"}},
		{"sql", pageTexts{"sql": "SQL server", "flow": "SQL queries:"}},
		{"balancer", pageTexts{"balance": "The balancer is unavailable"}},
	} {
		s.must(s.services[stop.service].Process.Kill())
		pages = pages.with(stop.changes)
		b.visitAll("no-"+stop.service, pages, "")
	}
	s.checkRestrictedUser()
	b.checkNoErrors()
}
