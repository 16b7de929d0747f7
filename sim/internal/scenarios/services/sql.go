package services

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
	"github.com/moldau/moldau/sql"
)

// SQLServers runs two SQL servers with a cluster.
func SQLServers() harness.Scenario {
	return harness.Scenario{
		Name: "sql", Libraries: true,
		About: "two SQL servers and the brokers are killed, lose power and are paused: each input is counted exactly once, pull queries on both servers return the counts, and one of two conflicting statements succeeds",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			return servicePlan(d, nodes, draws.Coordinated(d.Rand, nodes), disruptSQLServers)
		},
	}
}

const sqlPort = 8088

// countingScript writes the topics that countedInputs compares.
const countingScript = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM IF NOT EXISTS inputs (k STRING KEY, v BIGINT) WITH (KAFKA_TOPIC = 'inputs', FORMAT = 'KAFKA');
CREATE TABLE IF NOT EXISTS counted WITH (KAFKA_TOPIC = 'counted') AS
  SELECT 'mod' + CAST(v % 5 AS STRING) AS name, COUNT(*) AS n FROM inputs GROUP BY 'mod' + CAST(v % 5 AS STRING);
CREATE TABLE IF NOT EXISTS windows WITH (KAFKA_TOPIC = 'windows') AS
  SELECT k + '@' + CAST(ROWTIME - ROWTIME % 2000 AS STRING) AS name, COUNT(*) AS n FROM inputs GROUP BY k + '@' + CAST(ROWTIME - ROWTIME % 2000 AS STRING);`

// disruptSQLServers runs queries and conflicting statements, and injects faults into the servers.
func disruptSQLServers(s *harness.Stage) {
	user := &sqlUser{winners: map[string]string{}}
	user.seeds = harness.Seeds(s)
	standbys := fmt.Sprint(s.Rand.IntN(2))
	var hosts []*world.Host
	for _, name := range []string{"q1", "q2"} {
		hosts = append(hosts, s.World.AddHost(name, func(ctx context.Context, on world.Seams) error { return runSQLServer(ctx, on, user.seeds, standbys) }))
		user.urls = append(user.urls, fmt.Sprintf("http://%s:%d", name, sqlPort))
	}
	desk := s.World.AddHost("u1", user.run)
	harness.StartHosts(append(hosts, desk)...)
	for s.Next(s.Between(3*time.Second, 12*time.Second)) {
		disruptHost(s, draws.OneOf(s.Rand, hosts...))
	}
	fault.Heal(s.World) // all inputs must be counted and compared
	for _, n := range s.World.Nodes() {
		fault.Renew(s.World, n)
	}
	harness.StopHosts(s, 10*time.Minute, append([]*world.Host{desk}, hosts...)...)
	s.World.Trace("u1", fmt.Sprintf("%d inputs counted, %d types created", user.inputs, len(user.winners)))
	s.Leave(history.Leftover{What: "counts of a SQL query that are wrong", Count: user.wrong})
	s.Leave(history.Leftover{What: "SQL statements that succeeded although they conflict", Count: user.twice})
	s.Leave(history.Leftover{What: "SQL servers whose pull query or catalog is wrong", Count: int64(len(user.urls)) - user.agreeing})
	if !user.compared {
		s.Leave(history.Leftover{What: "comparisons of a SQL query's counts that did not finish", Count: 1})
	}
}

func runSQLServer(ctx context.Context, on world.Seams, seeds []string, standbys string) error {
	return hosted.RunService(ctx, on, sql.Service(), hosted.Log(on, slog.LevelError), []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(seeds, ",")}, {Name: "listeners", Value: fmt.Sprintf("http://:%d", sqlPort)},
		{Name: "ksql.streams.default.dsl.store", Value: "in_memory"}, {Name: "ksql.streams.num.standby.replicas", Value: standbys},
		{Name: "ksql.internal.topic.replicas", Value: "3"}, {Name: "ksql.query.retry.backoff.max.ms", Value: "5000"},
	})
}

// sqlUser creates the counting queries and their inputs. It also sends each server its own definition
// of the same type, at the same time.
type sqlUser struct {
	countedInputs
	urls   []string
	client *http.Client

	mu              sync.Mutex
	winners         map[string]string // the acknowledged field of each type
	twice, agreeing int64
}

func (u *sqlUser) run(ctx context.Context, on world.Seams) error {
	u.client = &http.Client{Transport: &http.Transport{DialContext: on.Net.Dial}, Timeout: longTimeout}
	defer u.client.CloseIdleConnections()
	var all sync.WaitGroup
	all.Go(func() {
		for i := 0; u.post(on, u.urls[i%len(u.urls)]+"/ksql", countingScript, nil) != nil && on.Clock.Sleep(500*time.Millisecond, on.Life.Done()); i++ {
		}
	})
	all.Go(func() { u.conflict(ctx, on) })
	err := u.countedInputs.run(ctx, on)
	all.Wait()
	for _, url := range u.urls {
		wrong := u.check(on, url)
		for attempts := 1; wrong != nil && attempts < 30 && on.Clock.Sleep(2*time.Second, on.Life.Done()); attempts++ {
			wrong = u.check(on, url)
		}
		if wrong != nil {
			on.Trace(url + ": " + wrong.Error())
		} else {
			u.agreeing++
		}
	}
	return err
}

func (u *sqlUser) conflict(ctx context.Context, on world.Seams) {
	var all sync.WaitGroup
	defer all.Wait()
	for n := 0; on.Clock.Sleep(time.Second, ctx.Done()); n++ {
		for i, url := range u.urls {
			name, field := fmt.Sprint("T", n), fmt.Sprint("F", i)
			all.Go(func() {
				if u.post(on, url+"/ksql", fmt.Sprintf("CREATE TYPE %s AS STRUCT<%s INT>;", name, field), nil) != nil {
					return
				}
				u.mu.Lock()
				defer u.mu.Unlock()
				if u.winners[name] != "" {
					u.twice++
				}
				u.winners[name] = field
			})
		}
	}
}

// check returns an error unless a server has all acknowledged types, and its tables count all inputs.
func (u *sqlUser) check(on world.Seams, url string) error {
	var shown []struct {
		Types map[string]struct{ Fields []struct{ Name string } }
	}
	if err := u.post(on, url+"/ksql", "SHOW TYPES;", &shown); err != nil {
		return err
	}
	for name, field := range u.winners { //det:ok any mismatch gives the same error
		if fields := shown[0].Types[name].Fields; len(fields) != 1 || fields[0].Name != field {
			return errors.New("an acknowledged type is missing or different")
		}
	}
	for _, table := range []string{"counted", "windows"} {
		var elements []struct{ Row struct{ Columns []int64 } }
		if err := u.post(on, url+"/query", "SELECT n FROM "+table+";", &elements); err != nil {
			return err
		}
		sum := int64(0)
		for _, e := range elements {
			for _, n := range e.Row.Columns {
				sum += n
			}
		}
		if sum != u.inputs {
			return fmt.Errorf("the table %s counts %d of %d inputs", table, sum, u.inputs)
		}
	}
	return nil
}

// post sends statements, and decodes the response into result unless that is nil.
func (u *sqlUser) post(on world.Seams, url, statements string, result any) error {
	body, _ := json.Marshal(map[string]string{"ksql": statements}) // a map of strings has a JSON form
	resp, body, err := exchange(on.Life, u.client, http.MethodPost, url, "", body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", resp.StatusCode, body)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(body, result)
}
