package recovery

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// detectionTime is the time within which a failure must be reported.
const detectionTime = 30 * time.Second

var healthyFor = flag.Duration("healthy-for", 10*time.Minute, "duration of the load in TestHealthyUnderLoad")

// diagnosedSite returns a site whose store is a directory.
func diagnosedSite(t *testing.T, nodes int) *site {
	s := &scenario{T: t, dir: t.TempDir()}
	s.prepare()
	c := s.newSite("primary", "prod")
	c.hosts = c.hosts[:nodes]
	return c
}

// diagnose returns the report of `moldau doctor` and the verdict of the console's overview.
func (c *site) diagnose() (report health.Report, verdict api.Verdict, err error) {
	c.Helper()
	out, exit := c.spawn(c.dir, "moldau doctor --format json -b "+c.hosts[0].kafka).Wait()
	must(c.T, json.NewDecoder(strings.NewReader(out)).Decode(&report))
	if (exit != nil) != (report.Status == health.Broken) {
		c.Fatalf("the status is %s, but the exit is %v", report.Status, exit)
	}
	text, err := c.request("console", "GET", "/api/clusters/-/overview", "")
	var overview struct{ Verdict api.Verdict }
	if err == nil {
		err = json.Unmarshal([]byte(text), &overview)
	}
	return report, overview.Verdict, err
}

func (c *site) checkHealthy() error {
	report, verdict, err := c.diagnose()
	// A steady load does fill a small disk within days, so the console's forecast depends on the host.
	onlyForecast := len(verdict.Notes) > 0 && !slices.ContainsFunc(verdict.Notes, func(n api.Note) bool { return n.Check != "disk-filling" })
	good := verdict.Level == "good" || onlyForecast
	return errors.Join(err, wait.Expect(report.Status == health.Healthy && good, "doctor: %+v\noverview: %+v", report, verdict))
}

// awaitFinding waits until both views have a finding, or until neither has it.
func (c *site) awaitFinding(present bool, timeout time.Duration, check, text string) (found health.Finding) {
	c.Helper()
	must(c.T, wait.Every(timeout, time.Second, func() error {
		report, verdict, err := c.diagnose()
		i := slices.IndexFunc(report.Findings, func(f health.Finding) bool { return f.Check == check && strings.Contains(f.Cause+f.Detail, text) })
		shown := slices.ContainsFunc(verdict.Notes, func(n api.Note) bool { return n.Check == check && strings.Contains(n.Text+n.Detail, text) })
		if i >= 0 {
			found = report.Findings[i]
		}
		return errors.Join(err, wait.Expect(i >= 0 == present && shown == present, "want %s (%s): %t\ndoctor: %+v\noverview: %+v", check, text, present, report, verdict))
	}))
	return found
}

// failure is one way to break a site.
type failure struct {
	name        string
	check, text string
	// cause breaks the site. It returns the step that the remedy describes in words, or nil if the printed
	// command is the whole remedy.
	cause func() (repair func())
}

// cure causes each failure, and requires that its remedy removes its finding.
func (c *site) cure(failures ...failure) {
	c.await(c.checkHealthy)
	for _, f := range failures {
		repair := f.cause()
		began := time.Now()
		found := c.awaitFinding(true, detectionTime, f.check, f.text)
		c.Logf("%s: reported after %s: %s [%s] $ %s", f.name, time.Since(began).Round(time.Second), found.Cause, found.Detail, found.Command)
		if repair != nil {
			repair()
		}
		if repair == nil || !strings.HasPrefix(found.Command, "moldau doctor") { // that only checks again, or is the alternative to a repair
			c.paste(found.Command)
		}
		c.awaitFinding(false, waitTimeout, f.check, f.text)
	}
}

// paste runs a command line in a shell whose environment has no addresses.
func (c *site) paste(line string) {
	c.Helper()
	c.writeFile(c.hosts[0], "remedy.sh", line)
	c.await(func() error { // the cluster may still be recovering
		_, err := c.spawn(c.hosts[0].dir, `env -i "PATH=$PATH" "HOME=$HOME" bash remedy.sh`).Wait()
		return err
	})
}

func TestDoctor(t *testing.T) {
	peer.Heavy(t)
	for name, test := range map[string]func(*testing.T){
		"nodes": nodeFailures, "storage": storageFailures, "disk": fullDiskFailure, "clients": clientFailures,
		"work": workFailures, "services": serviceFailures, "mirrors": mirrorFailures,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

func TestHealthyUnderLoad(t *testing.T) {
	peer.Heavy(t)
	c := diagnosedSite(t, 3)
	c.start(startCommand, c.hosts...)
	c.awaitServices()
	c.run("moldau topic create load -p 3 -r 3 -c remote.storage.enable=true -c segment.bytes=1048576")
	c.createSink("out", "load", "file-sink", "file", c.sinkFile())
	c.run(`moldau sql -e "CREATE STREAM source (v STRING) WITH (KAFKA_TOPIC='load', VALUE_FORMAT='KAFKA'); CREATE STREAM copied AS SELECT * FROM source;"`)
	consumer := c.command("moldau consume load --group readers --output '%o\\n'")
	c.await(c.checkHealthy)
	client, rounds := c.client(), 0
	pace := time.NewTicker(time.Second)
	defer pace.Stop()
	for end := time.Now().Add(*healthyFor); time.Now().Before(end); <-pace.C {
		var records []*kgo.Record
		for i := range int32(300) {
			records = append(records, &kgo.Record{Topic: "load", Partition: i % 3, Value: fmt.Appendf(nil, "%300d", i)})
		}
		c.produce(client, records...)
		must(t, c.checkHealthy())
		rounds++
	}
	c.contains(consumer.Output(), "99\n")
	report, _, err := c.diagnose()
	must(t, err)
	t.Logf("%d checks in %s, the last: %+v", rounds, *healthyFor, report)
}
